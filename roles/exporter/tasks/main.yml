---
- name: Run the role exporter
  tags: [mysql_ha_exporter]
  block:
    - name: Inspect the host
      lossless.mysql_ha.mysql_host_info:
        packages: "{{ lookup('lossless.mysql_ha.value', 'exporter_packages') }}"
        paths: ["{{ __exporter_directory }}"]
        contents: [/etc/lossless-mysql-ha/tls/ca.pem]
      register: __exporter_found

    - name: Install the packages
      ansible.builtin.include_tasks: install.yml
      when: __exporter_port | int > 0 and __exporter_found.missing_packages | length > 0

    - name: Configure and start the service
      ansible.builtin.include_tasks: service.yml
      when: __exporter_port | int > 0 and (__exporter_found.paths[__exporter_directory].exists or not ansible_check_mode)

    - name: Say that a new service is not checked
      ansible.builtin.debug:
        msg: "NOT CHECKED: mysqld_exporter would be installed. Check mode can show its changes only after that."
      when: __exporter_port | int > 0 and ansible_check_mode and not __exporter_found.paths[__exporter_directory].exists

    - name: Remove the service
      ansible.builtin.include_tasks: remove.yml
      when: __exporter_port | int == 0 and __exporter_found.paths[__exporter_directory].exists
