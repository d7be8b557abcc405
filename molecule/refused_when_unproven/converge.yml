---
- name: Check that the failover is refused
  hosts: mysql_control
  gather_facts: false
  become: true
  module_defaults:
    group/lossless.mysql_ha.all: "{{ lookup('lossless.mysql_ha.connection') }}"
  tasks:
    - name: Expect a refusal
      block:
        - name: Fail over
          lossless.mysql_ha.mysql_failover:
            replication_password: "{{ mysql_ha_replication_password }}"
            mode: emergency
          register: failover

        - name: Fail because the failover was not refused
          ansible.builtin.fail:
            msg: "Promoted without a proof: {{ failover }}"
      rescue:
        - name: Check the refusal code and the next step
          ansible.builtin.assert:
            that:
              - failover is failed
              - failover.evidence.reasons | map(attribute='code') | select('equalto', 'semi_sync_was_off') | length == 1
              - failover.next_step | length > 0
