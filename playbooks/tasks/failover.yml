---
# Runs one failover and writes its report. Variables: failover_mode.
- name: Check write access to the failover journal
  ansible.builtin.include_tasks: as_root.yml
  vars:
    as_root_for: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_journal_directory') }}"

- name: Fail over and report the outcome
  block:
    - name: "Fail over ({{ failover_mode }})"
      become: "{{ as_root }}"
      lossless.mysql_ha.mysql_failover:
        mode: "{{ failover_mode }}"
        primary: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_survivor' if failover_mode == 'last_server' else 'mysql_ha_primary') }}"
        accept_data_loss: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_accept_data_loss') }}"
        lower_k: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_lower_k') }}"
        replace_primary: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_replace_primary') if failover_mode == 'emergency' else '' }}"
        city: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_continue_in' if failover_mode == 'continue_alone' else 'mysql_ha_to_city') }}"
        acknowledgements: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_wait_for_replica_count') }}"
        decided_by: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_decided_by') }}"
        switchover_timeout: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_switchover_timeout') }}"
        block_budget: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_block_budget') }}"
        long_writers: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_long_writers') }}"
        warm_up_timeout: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_warm_up_timeout') }}"
        lease_wait: "{{ lookup('lossless.mysql_ha.derived', 'detection').lease_wait }}"
        # A manager that is refused keeps retrying. Wait for the lock, so that the operator's run goes next.
        lock_wait: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_lock_wait') }}"
        replication_password: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_replication_password') }}"
        heartbeat_period: "{{ lookup('lossless.mysql_ha.derived', 'heartbeat_period') }}"
        journal_directory: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_journal_directory') }}"
      register: mysql_ha_failover

    - name: Show the notes
      ansible.builtin.debug:
        msg: "{{ mysql_ha_failover.notes }}"
      when: mysql_ha_failover.notes | length > 0

  always:
    # A failure here does not change the outcome of the failover.
    - name: Read the topology afterwards
      lossless.mysql_ha.mysql_topology_info:
        advice: "{{ lookup('lossless.mysql_ha.derived', 'advice') }}"
      register: mysql_ha_topology
      failed_when: false

    - name: Show the topology
      ansible.builtin.debug:
        msg: "{{ mysql_ha_topology.summary | default(mysql_ha_topology.msg) }}"

    - name: Write the report
      ansible.builtin.include_tasks: artifact.yml
      when: mysql_ha_topology.summary is defined
      vars:
        artifact_name: "{{ {'planned': 'switchover', 'emergency': 'failover'}.get(failover_mode, failover_mode) }}"
        artifact_title: >-
          {{ {'planned': 'Planned switchover', 'emergency': 'Emergency failover', 'continue_alone': 'One city alone',
              'move_city': 'Planned move', 'promote_standby': 'Forced promotion', 'last_server': 'The last server'}[failover_mode] }}
        artifact_good: "{{ mysql_ha_failover is succeeded }}"
        artifact: >-
          {{ {'kind': 'failover', 'at': mysql_ha_topology.observed_at,
              'verdict': 'not done: ' ~ (mysql_ha_failover.code | default('failed')) if mysql_ha_failover is failed
                         else (mysql_ha_failover.new_primary ~ ' is primary; zero loss ' ~ mysql_ha_failover.zero_loss),
              'summary': mysql_ha_topology.summary, 'topology': mysql_ha_topology, 'failover': mysql_ha_failover,
              'phases': mysql_ha_failover.phases | default((mysql_ha_failover.evidence | default({})).phases | default([])),
              'reasons': (mysql_ha_failover.evidence | default({})).reasons
                         | default([{'message': mysql_ha_failover.msg, 'next_step': mysql_ha_failover.next_step | default('')}]
                                   if mysql_ha_failover is failed else [])} }}
