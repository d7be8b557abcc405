---
# On each backup host: ends the current timeline of its repository, if it has one, and starts the next.
- name: Look for the repository
  ansible.builtin.stat:
    path: "{{ restore_own_repository }}/repository.json"
    get_checksum: false
  register: restore_repository_file

- name: Start the timeline
  when: restore_repository_file.stat.exists
  block:
    - name: Stop the binlog archiver
      ansible.builtin.include_tasks: restore_stop_units.yml
      vars:
        restore_units: [lossless-mysql-ha-stream]

    - name: Record the timeline in the binlog index
      lossless.mysql_ha.mysql_restore_cluster:
        state: branched
        checkpoint: "{{ restore_checkpoint }}"
        directory: "{{ restore_own_repository }}"
        key_file: "{{ lookup('lossless.mysql_ha.value', 'backup_key_file') }}"
      module_defaults:
        lossless.mysql_ha.mysql_restore_cluster: "{{ restore_module_defaults }}"
      become: true
      become_user: lossless-mysql-backup
      vars: {ansible_remote_tmp: /tmp}
      register: restore_branched
