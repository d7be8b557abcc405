---
# Entry point: checks whether this host is configured for another cluster. Changes nothing.
- name: Check | Validate the variables
  ansible.builtin.assert:
    that: __consistency_unclear | length == 0
    fail_msg: "{{ __consistency_unclear | join(' ') }}"
    quiet: true
  vars:
    __consistency_unclear: "{{ query('lossless.mysql_ha.unclear', 'consistency') }}"

- name: Check | Look for the configuration directory
  ansible.builtin.stat:
    path: "{{ __consistency_directory }}"
  register: __consistency_there

- name: Check | List the installed configurations
  ansible.builtin.find:
    paths: "{{ __consistency_directory }}"
    patterns: "*.json"
  when: __consistency_there.stat.exists
  register: __consistency_configured

# They contain passwords.
- name: Check | Read the installed configurations
  ansible.builtin.slurp:
    src: "{{ __consistency_item }}"
  loop: "{{ __consistency_configured.files | default([]) | map(attribute='path') | sort }}"
  loop_control:
    loop_var: __consistency_item
  register: __consistency_read
  no_log: true

# Files, units and reports are named after runs, so the runs of two clusters would overwrite each other. A host that
# gets no runs overwrites nothing.
- name: Check | Refuse a host that checks another cluster
  ansible.builtin.assert:
    that: __consistency_others | length == 0
    fail_msg: >-
      {{ inventory_hostname }} checks a cluster other than {{ consistency_cluster }}: {{ __consistency_directory }}
      contains {{ __consistency_others | dictsort | map('join', '.json of ') | join(', ') }}. Nothing was changed. A
      host can check only one cluster: choose another host with mysql_ha_manager_hosts. If the other cluster should no
      longer be checked here, or was renamed to {{ consistency_cluster }}, remove its runs first: run the playbook
      lossless.mysql_ha.consistency_service with -e mysql_ha_cluster={{ __consistency_others.values() | unique | join('
      or ') }} -e '{"mysql_ha_consistency_runs": []}'.
    quiet: true
  when: __consistency_runs | length > 0
