---
# On the database hosts: the first primary writes the first transactions of the new timeline.
- name: Begin the new term
  vars:
    restore_branched_checkpoint: "{{ restore_checkpoint | combine({'timeline': restore_timeline | int}) }}"
  block:
    - name: Write the first membership record
      lossless.mysql_ha.mysql_restore_member:
        state: registered
        checkpoint: "{{ restore_branched_checkpoint }}"
        new_members: "{{ query('lossless.mysql_ha.members') }}"
        acknowledgements: "{{ server_wait_for_replica_count }}"
        acknowledgement: "{{ server_acknowledgement }}"
        innodb_cluster: "{{ restore_is_group }}"
      module_defaults:
        lossless.mysql_ha.mysql_restore_member: "{{ restore_member_defaults }}"
      vars:
        ansible_python_interpreter: "{{ server_python }}"
      when: inventory_hostname == restore_checkpoint.primary

    - name: Record that the term has begun
      lossless.mysql_ha.mysql_restore_cluster:
        state: registered
        checkpoint: "{{ restore_branched_checkpoint }}"
      module_defaults:
        lossless.mysql_ha.mysql_restore_cluster: "{{ restore_module_defaults }}"
      run_once: true
      delegate_to: "{{ restore_source }}"
      become: true
      become_user: lossless-mysql-backup
      vars: {ansible_remote_tmp: /tmp}
