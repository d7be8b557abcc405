---
- name: Restart the crashed server
  hosts: mysql
  gather_facts: false
  become: true
  tasks:
    - name: Re-enable automatic restarts
      ansible.builtin.file:
        path: /run/systemd/system/mysql.service.d/zz-molecule.conf
        state: absent

    - name: Start mysqld
      ansible.builtin.systemd_service:
        name: mysql.service
        state: started
        daemon_reload: true

- name: Rejoin the crashed server
  hosts: mysql_control
  gather_facts: false
  become: true
  vars_files: [../../playbooks/vars/connection.yml]
  module_defaults:
    group/lossless.mysql_ha.all: "{{ lookup('lossless.mysql_ha.connection') }}"
  tasks:
    - name: Rejoin the old primary
      ansible.builtin.include_tasks: ../../playbooks/tasks/bring_back.yml
      vars:
        bring_back_since: "{{ now().timestamp() }}"

    - name: Start the manager again
      ansible.builtin.include_tasks: tasks/manager.yml
      vars:
        manager_state: started
