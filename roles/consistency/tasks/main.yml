---
- name: Run the role consistency
  tags: [mysql_ha_consistency]
  block:
    - name: Check the installed configurations
      ansible.builtin.include_tasks: check.yml

    - name: Install the scheduled runs
      when: __consistency_runs | length > 0
      block:
        - name: Check this host
          ansible.builtin.include_tasks: preflight.yml

        - name: Look for the CA certificate
          ansible.builtin.stat:
            path: "{{ consistency_ca_cert }}"
            get_checksum: false
          register: __consistency_ca

        - name: Install the CA certificate
          ansible.builtin.include_role:
            name: lossless.mysql_ha.server
            tasks_from: ca_client
          when: not __consistency_ca.stat.exists

        - name: Install the library of the services
          ansible.builtin.include_role:
            name: lossless.mysql_ha.server
            tasks_from: library

        - name: Configure the service and timers
          ansible.builtin.include_tasks: service.yml

    - name: Remove obsolete runs
      ansible.builtin.include_tasks: remove.yml
