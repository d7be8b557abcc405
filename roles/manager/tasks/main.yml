---
- name: Run the role manager
  tags: [mysql_ha_manager]
  block:
    - name: Check this host
      ansible.builtin.include_tasks: preflight.yml

    - name: Look for the CA certificate
      ansible.builtin.stat:
        path: "{{ manager_ca_cert }}"
        get_checksum: false
      register: __manager_ca

    - name: Install the CA certificate
      ansible.builtin.include_role:
        name: lossless.mysql_ha.server
        tasks_from: ca_client
      when: not __manager_ca.stat.exists

    - name: Install the library of the services
      ansible.builtin.include_role:
        name: lossless.mysql_ha.server
        tasks_from: library

    - name: Configure and start the service
      ansible.builtin.include_tasks: service.yml

    - name: Verify the deployment
      ansible.builtin.include_tasks: verify.yml
