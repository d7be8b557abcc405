---
- name: Run the role vip
  tags: [mysql_ha_vip]
  block:
    - name: Check the VIPs and this host
      ansible.builtin.import_tasks: preflight.yml

    - name: Install the library of the services
      ansible.builtin.include_role:
        name: lossless.mysql_ha.server
        tasks_from: library
      when: not __vip_is_prepared | default(false)

    - name: Configure and start the service
      ansible.builtin.import_tasks: service.yml

    - name: Verify the deployment
      ansible.builtin.import_tasks: verify.yml
