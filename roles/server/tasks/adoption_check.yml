---
# Before a first deployment changes a running server: reports all that would be refused after the restarts.
- name: Adoption | Read the running server
  ansible.builtin.command:
    argv: "{{ __server_adoption_command + ['survey'] }}"
    stdin: "{{ server_root_password }}\n"
  register: __server_survey
  changed_when: false
  failed_when: false
  check_mode: false
  no_log: true

- name: Adoption | Fail if it cannot be read
  ansible.builtin.fail:
    msg: "Cannot check MySQL on {{ inventory_hostname }}: {{ __server_survey.stderr }} No server was changed."
  when: __server_survey.rc != 0
  any_errors_fatal: true

- name: Adoption | Find the obstacles
  ansible.builtin.command:
    argv: "{{ __server_adoption_command + ['judge'] }}"
    stdin: >-
      {{ {'surveys': dict(ansible_play_batch | zip(ansible_play_batch | map('extract', hostvars)
                                                   | map(attribute='__server_survey.stdout', default='{}'))),
          'members': query('lossless.mysql_ha.members', hosts=__server_host_names),
          'witnesses': query('lossless.mysql_ha.members', witnesses=true),
          'k': server_wait_for_replica_count | int,
          'acknowledgement': server_acknowledgement,
          'survive': lookup('lossless.mysql_ha.value',
                            query('ansible.builtin.varnames', '^replication_survive$') | first | default('mysql_ha_survive')),
          'primary': lookup('lossless.mysql_ha.value', 'mysql_ha_first_primary'),
          'expendable': lookup('lossless.mysql_ha.value',
                               query('ansible.builtin.varnames', '^replication_expendable$') | first | default('mysql_ha_expendable')),
          'is_group': lookup('lossless.mysql_ha.value', 'mysql_ha_innodb_cluster'),
          'mode': lookup('lossless.mysql_ha.value', 'mysql_ha_group_mode'),
          'migrate': lookup('lossless.mysql_ha.value', 'mysql_ha_migrate')} | to_json }}
  register: __server_adoption
  changed_when: false
  check_mode: false
  run_once: true

- name: Adoption | Refuse servers that cannot become a cluster
  ansible.builtin.fail:
    msg: "{{ ['Cannot adopt the running servers. No server was changed.'] + (__server_adoption.stdout | from_json).obstacles }}"
  when: (__server_adoption.stdout | from_json).obstacles | length > 0
  run_once: true
