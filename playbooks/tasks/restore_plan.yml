---
# On the host with the repository: plans the restore, and records its start. Changes no database host.
# The backup host of another cluster is left as it is.
- name: Install the software, and download the backups if they are only off-site
  ansible.builtin.include_role:
    name: lossless.mysql_ha.backup
    tasks_from: prepare_restore
  vars:
    backup_restore_from_cluster: "{{ restore_source_cluster if restore_is_copy and not restore_is_migration else '' }}"
    __backup_downloads: "{{ not restore_is_migration }}"
  when: inventory_hostname in restore_own_backup_hosts

- name: Record where the repository is
  ansible.builtin.set_fact:
    restore_repository: >-
      {{ restore_into ~ '.repository' if restore_is_migration
         else backup_restore_from_directory | default('', true) or backup_directory | default('', true)
         or lookup('lossless.mysql_ha.value', 'mysql_ha_backup_directory') }}
    restore_key_file: "{{ lookup('lossless.mysql_ha.value', 'backup_key_file') }}"

- name: Plan the restore
  when: backup_restore_prepared | default(true)
  block:
    - name: Create the directory for restored copies
      ansible.builtin.include_role:
        name: lossless.mysql_ha.backup
        tasks_from: place
      vars:
        backup_copy: "{{ restore_into }}"

    - name: Copy the source of a migration
      ansible.builtin.include_tasks: migration_copy.yml
      when: restore_is_migration

    - name: Find the end of the archive
      when: not restore_is_copy
      lossless.mysql_ha.mysql_restore_cluster:
        state: surveyed
        hosts: "{{ restore_inspections }}"
        again: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_restore_again') }}"
      module_defaults:
        lossless.mysql_ha.mysql_restore_cluster: "{{ restore_module_defaults }}"
      become: true
      become_user: lossless-mysql-backup
      vars: {ansible_remote_tmp: /tmp}
      register: restore_surveyed

    - name: Look for later transactions on witnesses and stopped servers
      ansible.builtin.include_tasks: restore_scan.yml
      vars:
        restore_archive_end: "{{ restore_surveyed.archive_end }}"
        restore_stopped_servers: "{{ restore_surveyed.stopped_servers }}"
        restore_needs_witnesses: "{{ restore_surveyed.needs_witnesses }}"
      when: restore_surveyed.archive_end is defined

    - name: Choose the backup, and check that the hosts may be overwritten
      lossless.mysql_ha.mysql_restore_cluster:
        state: planned
        hosts: "{{ restore_inspections }}"
        archive_end: "{{ restore_surveyed.archive_end | default(omit) }}"
        logs: "{{ restore_logs }}"
        elapsed: "{{ now().timestamp() - hostvars[restore_hosts | first].restore_began | float }}"
        left_out: "{{ restore_left_out | default([]) }}"
        confirm: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_restore_confirm') }}"
        again: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_restore_again') }}"
      module_defaults:
        lossless.mysql_ha.mysql_restore_cluster: "{{ restore_module_defaults }}"
      become: true
      become_user: lossless-mysql-backup
      # This user's home directory is the backup repository, which only the services may write to.
      vars: {ansible_remote_tmp: /tmp}
      register: restore_planned

    - name: Show the plan
      ansible.builtin.debug:
        msg: "{{ restore_planned.plan }}"
      when: not ansible_check_mode

- name: Issue the clone donor's certificate
  ansible.builtin.include_role:
    name: lossless.mysql_ha.server
    tasks_from: certificate
  vars:
    server_certificate_directory: "{{ restore_into }}.tls"
    server_certificate_group: lossless-mysql-backup
  when: not ansible_check_mode and restore_seeds
