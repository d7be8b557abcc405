---
- name: Run the role backup
  tags: [mysql_ha_backup]
  block:
    - name: Check the variables and the host
      ansible.builtin.include_tasks: preflight.yml

    - name: Install the packages and the library
      ansible.builtin.include_tasks: install.yml

    - name: Create the users and directories
      ansible.builtin.include_tasks: users.yml

    - name: Report what check mode cannot predict
      ansible.builtin.debug:
        msg: "NOT CHECKED: {{ inventory_hostname }} is not a backup host yet: the backup users, services and timers would be created."
      when: ansible_check_mode and __backup_users_made is changed

    - name: Install the encryption keys
      ansible.builtin.include_tasks: key.yml
      when: not (ansible_check_mode and __backup_users_made is changed)

    - name: Configure off-site copies, and download the repository if requested
      ansible.builtin.include_tasks: offsite.yml
      when: backup_offsite_remote != '' and not (ansible_check_mode and __backup_users_made is changed)

    - name: Check the encryption keys against the downloaded repository
      ansible.builtin.include_tasks: key.yml
      when: backup_offsite_remote != '' and backup_offsite_bring_back != '' and not ansible_check_mode

    - name: Configure the services and timers
      ansible.builtin.include_tasks: service.yml
      when: not (ansible_check_mode and __backup_users_made is changed)

    - name: Switch the binlog archiver to a rotated key
      ansible.builtin.include_tasks: key_restart.yml
      when:
        - not ansible_check_mode and __backup_keys.restart_archiver
        - __backup_changed | intersect(['stream.service', 'stream']) | length == 0

    - name: Enable or disable scheduled restore verification
      ansible.builtin.include_tasks: "verification{{ '' if __backup_is_verified else '_stop' }}.yml"
      when: not ansible_check_mode

    - name: Enable or disable scheduled off-site copies
      ansible.builtin.include_tasks: "{{ 'offsite_service' if backup_offsite_remote else 'offsite_stop' }}.yml"
      when: not ansible_check_mode

    - name: Remove obsolete full backup schedules
      ansible.builtin.include_tasks: remove.yml
