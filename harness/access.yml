---
# Variables: bench_access (output file), bench_ca (where to copy the CA certificate).
# Export the cluster's addresses and credentials for programs outside Ansible. Changes no server.
- name: Export the connection details of the cluster
  hosts: "{{ mysql_ha_control_hosts | default('mysql_control') }}"
  gather_facts: false
  any_errors_fatal: true
  vars_files: [../playbooks/vars/connection.yml]
  tasks:
    - name: Export from one control host
      run_once: true
      block:
        - name: Fetch the CA certificate
          ansible.builtin.fetch:
            src: "{{ mysql_ha_ca_cert | default('/etc/lossless-mysql-ha/tls/ca.pem') }}"
            dest: "{{ bench_ca }}"
            flat: true

        - name: Write the members, addresses and accounts
          delegate_to: localhost
          become: false
          no_log: true
          ansible.builtin.copy:
            dest: "{{ bench_access }}"
            mode: "0600"
            content: "{{ __bench_access | to_nice_json }}"
          vars:
            __bench_access:
              lab: "{{ lab_name | default('') }}"
              cluster: "{{ mysql_ha_cluster_name }}"
              members: "{{ query('lossless.mysql_ha.members') }}"
              addresses: "{{ mysql_ha_vip_addresses | default([]) }}"
              write_ports: >-
                {%- set ports = {} -%}
                {%- for name in query('lossless.mysql_ha.hosts', 'database') -%}
                {%- set _ = ports.update({name: lookup('lossless.mysql_ha.value', 'mysql_ha_write_port', host=name)}) -%}
                {%- endfor -%}
                {{ ports }}
              health_port: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_health_port') }}"
              haproxy: >-
                {{ query('lossless.mysql_ha.hosts', 'haproxy', optional=true) | map('extract', hostvars, 'ansible_host') | list }}
              haproxy_writer_port: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_haproxy_writer_port') }}"
              haproxy_reader_port: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_haproxy_reader_port') }}"
              k: "{{ mysql_ha_wait_for_replica_count | default(1) | int }}"
              acknowledgement: "{{ mysql_ha_acknowledgement | default('disk') }}"
              admin_user: "{{ mysql_ha_admin_user | default('lossless_admin') }}"
              admin_password: "{{ mysql_ha_admin_password }}"
              monitor_user: "{{ mysql_ha_monitor_user | default('lossless_monitor') }}"
              monitor_password: "{{ mysql_ha_monitor_password }}"
              reconcile_user: "{{ mysql_ha_reconcile_user | default('lossless_reconcile') }}"
              reconcile_password: "{{ mysql_ha_reconcile_password }}"
              replication_user_prefix: "{{ mysql_ha_replication_user_prefix | default('lossless_repl_') }}"
              replication_password: "{{ mysql_ha_replication_password }}"
              replication_ca: "{{ mysql_ha_replication_ca | default('/etc/lossless-mysql-ha/tls/ca.pem') }}"
              clone_user: "{{ mysql_ha_clone_user | default('lossless_clone') }}"
              clone_password: "{{ mysql_ha_clone_password }}"
              group_user: "{{ mysql_ha_group_user | default('lossless_group') }}"
              group_password: "{{ mysql_ha_group_password }}"
              writer_user: "{{ drill_user | default('lossless_drill') }}"
              writer_password: "{{ mysql_ha_drill_password }}"
