---
# Runs a forced promotion, after tasks/force_hosts.yml. Variable: failover_mode.
- name: Take what the backup hosts have
  when: force_archives | length > 0
  vars:
    force_archives: >-
      {{ query('lossless.mysql_ha.hosts', 'backup', optional=true, skippable=true)
         if lookup('lossless.mysql_ha.value', 'mysql_ha_use_archives') else [] }}
  block:
    - name: Bring the future primary up to date with the surviving members
      become: true
      lossless.mysql_ha.mysql_failover:
        mode: "{{ failover_mode }}"
        prepare_only: true
        city: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_to_city') }}"
        primary: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_survivor') }}"
        decided_by: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_decided_by') }}"
        replication_password: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_replication_password') }}"
        journal_directory: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_journal_directory') }}"
      register: force_prepared

    - name: Read each archive
      ansible.builtin.include_tasks: force_archive.yml
      loop: "{{ force_archives if force_prepared.last_transaction else [] }}"
      loop_control:
        loop_var: force_archive

- name: Promote
  ansible.builtin.include_tasks: failover.yml

- name: Show where the surviving history ends
  ansible.builtin.debug:
    msg: >-
      {{ mysql_ha_failover.new_primary }} {{ 'would be' if ansible_check_mode else 'is' }} the primary, unproven, with
      k={{ mysql_ha_failover.k }}.
      {{ 'The last transaction that survives is ' ~ force_last.gtid ~ ', committed at ' ~ force_last.committed_at ~ '.'
         if force_last else 'It keeps all of its transactions.' }}
  vars:
    force_last: "{{ force_from_archives | default([]) | sort(attribute='committed_at') | last | default(mysql_ha_failover.last_transaction) }}"
