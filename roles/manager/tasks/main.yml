---
- name: Run the role manager
  tags: [mysql_ha_manager]
  block:
    - name: Check this host
      ansible.builtin.import_tasks: preflight.yml

    - name: Install the CA certificate
      ansible.builtin.include_role:
        name: lossless.mysql_ha.server
        tasks_from: ca_client
      when: not __manager_host.paths[manager_ca_cert].exists

    - name: Install the library of the services
      lossless.mysql_ha.mysql_host_library:
        path: "{{ __manager_library }}"
        archive: "{{ lookup('lossless.mysql_ha.library_archive', inline=true) }}"
      when: __manager_host.library != lookup('lossless.mysql_ha.library_archive', digest=true)

    - name: Provide the certificate for HTTPS
      ansible.builtin.include_tasks: certificate.yml
      when: manager_https_address != ''

    - name: Configure and start the service
      ansible.builtin.import_tasks: service.yml

    - name: Verify the deployment
      ansible.builtin.import_tasks: verify.yml
