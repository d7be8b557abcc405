---
- name: Run the role witness
  tags: [mysql_ha_witness]
  block:
    - name: Check this host
      ansible.builtin.import_tasks: preflight.yml

    - name: Report what check mode cannot predict
      ansible.builtin.debug:
        msg: "NOT CHECKED: The witness on {{ inventory_hostname }} would be installed and started."
      changed_when: true
      when: ansible_check_mode and not __witness_host.paths[__witness_config].exists

    - name: Install and start the service
      ansible.builtin.include_tasks: {file: service.yml, apply: {tags: [mysql_ha_witness]}}
      when: not ansible_check_mode or __witness_host.paths[__witness_config].exists
