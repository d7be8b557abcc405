---
# Entry point: upgrades a replica to the latest release of its series and restores its replication state.
- name: Upgrade | Check for a new release
  ansible.builtin.include_tasks: upgrade_look.yml

- name: Upgrade | Upgrade this server
  when: server_upgrade_due | bool
  block:
    - name: Upgrade | Read the status before the upgrade
      ansible.builtin.include_tasks: status.yml

    - name: Upgrade | Check that the server takes no writes
      ansible.builtin.assert:
        that: __server_status.role != 'primary' or not __server_status.serving
        fail_msg: >-
          Cannot upgrade {{ inventory_hostname }}: it has become the primary. It was not changed. Run the playbook
          lossless.mysql_ha.upgrade again; it resumes where it stopped.
        quiet: true

    - name: Upgrade | Record the status before the upgrade
      ansible.builtin.set_fact:
        __server_before: "{{ __server_status }}"

    # The packages stop the server through its unit, and start it again.
    - name: Upgrade | Upgrade the packages on Debian and Ubuntu
      ansible.builtin.apt:
        name: "{{ lookup('lossless.mysql_ha.value', 'server_packages') }}"
        state: latest
        only_upgrade: true
        install_recommends: false
      when: ansible_facts.os_family == 'Debian' and not server_upgrade_tasks

    # Ansible's module is not used; see packages_missing.yml. dnf skips packages that are up to date.
    - name: Upgrade | Upgrade the packages on the RHEL family
      ansible.builtin.command:
        argv: "{{ ['dnf', '--assumeyes', 'upgrade'] + lookup('lossless.mysql_ha.value', 'server_packages') }}"
      changed_when: true
      when: ansible_facts.os_family == 'RedHat' and not server_upgrade_tasks

    - name: Upgrade | Run the custom upgrade tasks
      ansible.builtin.include_tasks: "{{ server_upgrade_tasks }}"
      when: server_upgrade_tasks | length > 0

    - name: Upgrade | Read the host again
      ansible.builtin.include_tasks: host.yml

    - name: Upgrade | Detect the newly installed release
      ansible.builtin.include_tasks: installed.yml

    - name: Upgrade | Start mysqld
      ansible.builtin.systemd_service:
        name: "{{ __server_unit }}"
        state: started

    - name: Upgrade | Read the running version
      ansible.builtin.include_tasks: status.yml

    - name: Upgrade | Restart through the guarded stop if the old release is still running
      ansible.builtin.systemd_service:
        name: "{{ __server_unit }}"
        state: restarted
      when: not __server_status.version is match(__server_version | regex_escape) and not ansible_check_mode

    - name: Upgrade | Resume replication before upgrading the next server
      ansible.builtin.command:
        argv: >-
          {{ [server_python, '-m', __server_package ~ '.server.local', 'resume', '--socket', server_socket,
              '--within', server_restart_timeout | string]
             + (['--acknowledge'] if __server_before.acknowledging else []) }}
      environment:
        PYTHONPATH: "{{ __server_library }}"
      changed_when: false
      when: __server_before.role == 'replica' and __server_before.replicating

    - name: Upgrade | Read the status after the upgrade
      ansible.builtin.include_tasks: status.yml

    - name: Upgrade | Check that the new release is running
      ansible.builtin.assert:
        that: __server_status.version is match(__server_version | regex_escape)
        fail_msg: >-
          mysqld on {{ inventory_hostname }} is running {{ __server_status.version }}, but {{ __server_version }} is
          installed. See journalctl -u {{ __server_unit }}.
        quiet: true
      when: not ansible_check_mode
