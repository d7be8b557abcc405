---
# Resets the database hosts to their state before deployment: no running service of the collection, no data.
- name: Wipe the database hosts
  hosts: mysql
  gather_facts: true
  become: true
  tasks:
    - name: List the services
      ansible.builtin.service_facts:

    - name: Stop the manager, so that it does not treat the wipe as a failure
      ansible.builtin.include_tasks: tasks/manager.yml
      vars:
        manager_state: stopped

    - name: Stop the keeper and mysqld
      ansible.builtin.systemd_service:
        name: "{{ item }}"
        state: stopped
      loop: "{{ ['lossless-mysql-ha-keeper.service', 'mysql.service'] | select('in', ansible_facts.services) }}"

    - name: List the contents of the data directory
      ansible.builtin.find:
        paths: /var/lib/mysql
        file_type: any
        hidden: true
        excludes: [lost+found]
      register: found

    - name: Empty the data directory
      ansible.builtin.file:
        path: "{{ item.path }}"
        state: absent
      loop: "{{ found.files }}"
      loop_control:
        label: "{{ item.path }}"

    - name: Start the manager again
      ansible.builtin.include_tasks: tasks/manager.yml
      vars:
        manager_state: started
