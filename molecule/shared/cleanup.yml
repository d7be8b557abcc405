---
- name: The dead server may start again
  hosts: mysql
  gather_facts: false
  become: true
  tasks:
    - name: Automatic restarts again
      ansible.builtin.file:
        path: /run/systemd/system/mysql.service.d/zz-molecule.conf
        state: absent

    - name: Start it
      ansible.builtin.systemd_service:
        name: mysql.service
        state: started
        daemon_reload: true

- name: It comes back
  hosts: mysql_control
  gather_facts: false
  become: true
  vars_files: [../../playbooks/vars/connection.yml]
  module_defaults:
    group/lossless.mysql_ha.all: "{{ lookup('lossless.mysql_ha.connection') }}"
  tasks:
    - name: Bring it back
      ansible.builtin.include_tasks: ../../playbooks/tasks/bring_back.yml
      vars:
        bring_back_since: "{{ now().timestamp() }}"

    - name: Start the manager again
      ansible.builtin.include_tasks: tasks/manager.yml
      vars:
        manager_state: started
