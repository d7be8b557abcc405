---
- name: Run the role haproxy
  tags: [mysql_ha_haproxy]
  block:
    - name: Check the variables and the host
      ansible.builtin.include_tasks: check.yml

    - name: Deploy the instance
      when: haproxy_state == 'present'
      block:
        - name: Install HAProxy
          ansible.builtin.include_tasks: install.yml

        # In check mode on a new host there is no program yet that could validate a configuration.
        - name: Configure and start the instance
          ansible.builtin.include_tasks: service.yml
          when: __haproxy_program_before.stat.exists or not ansible_check_mode

        - name: Verify the endpoints
          ansible.builtin.include_tasks: verify.yml
          when: not ansible_check_mode

    - name: Remove the instance
      ansible.builtin.include_tasks: remove.yml
      when: haproxy_state == 'absent'

    - name: Register the proxies with the managers
      ansible.builtin.include_tasks: register.yml
      when: inventory_hostname == ansible_play_batch[0]
