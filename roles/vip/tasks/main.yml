---
- name: Run the role vip
  tags: [mysql_ha_vip]
  block:
    - name: Check the VIPs and this host
      ansible.builtin.include_tasks: preflight.yml

    - name: Install the library of the services
      ansible.builtin.include_role:
        name: lossless.mysql_ha.server
        tasks_from: library
      when: not __vip_is_prepared | default(false)

    - name: Configure and start the service
      ansible.builtin.include_tasks: service.yml

    - name: Verify the deployment
      ansible.builtin.include_tasks: verify.yml
