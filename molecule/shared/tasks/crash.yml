---
# Kill mysqld on the primary, and see to it that systemd does not start it again. Runs on hosts: mysql.
- name: Who is primary
  ansible.builtin.include_tasks: primary.yml

- name: Stop the manager, which would fail over before the playbook under test
  ansible.builtin.include_tasks: manager.yml
  vars:
    manager_state: stopped

- name: Kill it
  when: inventory_hostname == molecule_primary
  block:
    - name: Directory of the drop-in
      ansible.builtin.file:
        path: /run/systemd/system/mysql.service.d
        state: directory
        mode: "0755"

    - name: No automatic restart
      ansible.builtin.copy:
        content: "[Service]\nRestart=no\n"
        dest: /run/systemd/system/mysql.service.d/zz-molecule.conf
        mode: "0644"

    - name: Tell systemd
      ansible.builtin.systemd_service:
        daemon_reload: true

    - name: SIGKILL
      ansible.builtin.command:
        argv: [systemctl, kill, --signal=KILL, mysql.service]
      changed_when: true

    - name: It is dead
      ansible.builtin.command:
        argv: [systemctl, is-failed, mysql.service]
      register: failed_state
      changed_when: false
      failed_when: failed_state.rc not in [0, 1]
      until: failed_state.stdout == 'failed'
      retries: 20
      delay: 1
