---
# Entry point: tells this host's manager, or one that is installed later, where the cluster's backup catalogue is.
# Changes no other setting, so it needs no password and leaves the manager's other clusters alone.
- name: Backup host | Create the configuration directory
  ansible.builtin.file:
    path: "{{ __manager_config | dirname }}"
    state: directory
    owner: root
    group: root
    mode: "0755"

- name: Backup host | Register the backup host
  ansible.builtin.include_tasks: register_backup_host.yml

- name: Backup host | Look for the manager's unit
  ansible.builtin.stat:
    path: /etc/systemd/system/{{ __manager_unit }}.service
    get_checksum: false
  register: __manager_installed

- name: Backup host | Update the installed manager
  when: __manager_installed.stat.exists
  block:
    - name: Backup host | Set the owner of the registrations
      ansible.builtin.include_tasks: own_backup_hosts.yml

    # A manager of an earlier release does not read registrations.
    - name: Backup host | Install the library of the services
      ansible.builtin.include_role:
        name: lossless.mysql_ha.server
        tasks_from: library

    - name: Backup host | Restart the manager if it is running and its files changed
      ansible.builtin.include_tasks: restart.yml
      vars:
        __manager_starts: false

    - name: Backup host | Wait until the manager responds again
      ansible.builtin.uri:
        url: http://localhost/health
        unix_socket: "{{ __manager_socket }}"
        status_code: [200, 503]
      register: __manager_back
      until: __manager_back is succeeded
      retries: "{{ lookup('lossless.mysql_ha.value', 'manager_start_timeout') | int }}"
      delay: 1
      when: not ansible_check_mode and __manager_said.status | default(-1) != -1
