---
- name: Run the role replication
  tags: [mysql_ha_replication]
  block:
    - name: Validate the variables
      ansible.builtin.assert:
        that: __replication_unclear | length == 0
        fail_msg: "{{ __replication_unclear | join(' ') }}"
        quiet: true
      vars:
        __replication_unclear: "{{ query('lossless.mysql_ha.unclear', 'replication') }}"

    - name: Converge lossless replication
      lossless.mysql_ha.mysql_replication:
        cluster: "{{ replication_cluster }}"
        members: "{{ lookup('lossless.mysql_ha.value', 'replication_members') }}"
        login_user: "{{ replication_admin_user }}"
        login_password: "{{ replication_admin_password | string }}"
        ca_cert: "{{ replication_ca_cert }}"
        connect_timeout: "{{ lookup('lossless.mysql_ha.value', 'replication_connect_timeout') }}"
        primary: "{{ replication_primary }}"
        acknowledgements: "{{ replication_acknowledgements }}"
        acknowledgement: "{{ replication_acknowledgement }}"
        witness_port: "{{ replication_witness_port }}"
        witnesses: "{{ lookup('lossless.mysql_ha.value', 'replication_witnesses') }}"
        survive: "{{ lookup('lossless.mysql_ha.value', 'replication_survive') }}"
        expendable: "{{ lookup('lossless.mysql_ha.value', 'replication_expendable') }}"
        accept_data_loss: "{{ __replication_accepted_by | default('') }}"
        rebuild: "{{ __replication_rebuild | default([]) }}"
        replication_user_prefix: "{{ replication_user_prefix }}"
        replication_password: "{{ replication_password | string }}"
        replication_ca: "{{ replication_ca }}"
        clone_user: "{{ replication_clone_user }}"
        clone_password: "{{ replication_clone_password | string }}"
        heartbeat_period: "{{ lookup('lossless.mysql_ha.value', 'replication_heartbeat_period') }}"
        connect_retry: "{{ lookup('lossless.mysql_ha.value', 'replication_connect_retry') }}"
        statement_timeout: "{{ lookup('lossless.mysql_ha.value', 'replication_statement_timeout') }}"
        receiver_timeout: "{{ lookup('lossless.mysql_ha.value', 'replication_receiver_timeout') }}"
        stall_timeout: "{{ lookup('lossless.mysql_ha.value', 'replication_stall_timeout') }}"
        clone_timeout: "{{ lookup('lossless.mysql_ha.value', 'replication_clone_timeout') }}"
        restart_timeout: "{{ lookup('lossless.mysql_ha.value', 'replication_restart_timeout') }}"
      register: replication_result
      run_once: true
