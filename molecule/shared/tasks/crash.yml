---
# Kills mysqld on the primary and prevents systemd from restarting it. Runs on hosts: mysql.
- name: Find the primary
  ansible.builtin.include_tasks: primary.yml

- name: Stop the manager, which would fail over before the playbook under test
  ansible.builtin.include_tasks: manager.yml
  vars:
    manager_state: stopped

- name: Kill the primary
  when: inventory_hostname == molecule_primary
  block:
    - name: Create the drop-in directory
      ansible.builtin.file:
        path: /run/systemd/system/mysql.service.d
        state: directory
        mode: "0755"

    - name: Disable automatic restarts
      ansible.builtin.copy:
        content: "[Service]\nRestart=no\n"
        dest: /run/systemd/system/mysql.service.d/zz-molecule.conf
        mode: "0644"

    - name: Reload systemd
      ansible.builtin.systemd_service:
        daemon_reload: true

    - name: Send SIGKILL to mysqld
      ansible.builtin.command:
        argv: [systemctl, kill, --signal=KILL, mysql.service]
      changed_when: true

    - name: Wait for the unit to fail
      ansible.builtin.command:
        argv: [systemctl, is-failed, mysql.service]
      register: failed_state
      changed_when: false
      failed_when: failed_state.rc not in [0, 1]
      until: failed_state.stdout == 'failed'
      retries: 20
      delay: 1
