---
# Entry point: only starts mysqld and waits until it responds. For playbooks that stopped it or prepared its start.
- name: Start | Load the variables
  ansible.builtin.include_tasks: variables.yml

- name: Start | Start mysqld
  ansible.builtin.import_tasks: start_unit.yml

- name: Start | Wait for the admin port
  ansible.builtin.wait_for:
    host: "{{ server_admin_address }}"
    port: "{{ server_admin_port }}"
    timeout: "{{ lookup('lossless.mysql_ha.value', 'server_restart_timeout') }}"
