---
# Runs one switchover of an InnoDB Cluster, and writes its report. Variable: group_move, switchover (default) or failover.
- name: Switch over and report the outcome
  block:
    - name: Switch over
      ansible.builtin.include_tasks: group_set_primary.yml

  always:
    # A failure here does not change the outcome of the switchover.
    - name: Read the topology afterwards
      lossless.mysql_ha.mysql_topology_info:
        advice: "{{ lookup('lossless.mysql_ha.derived', 'advice') }}"
      register: mysql_ha_topology
      failed_when: false

    - name: Show the steps and the topology
      ansible.builtin.debug:
        msg: "{{ group_switched.plan | default([]) + mysql_ha_topology.summary | default([mysql_ha_topology.msg]) }}"

    - name: Write the report
      ansible.builtin.include_tasks: artifact.yml
      when: mysql_ha_topology.summary is defined and group_switched is defined
      vars:
        artifact_name: "{{ group_move | default('switchover') }}"
        artifact_title: "{{ 'Emergency failover' if artifact_name == 'failover' else 'Planned switchover' }}"
        artifact_good: "{{ group_switched.plan is defined }}"
        artifact: >-
          {{ {'kind': artifact_name, 'at': mysql_ha_topology.observed_at,
              'verdict': group_switched.primary ~ ' is primary' if artifact_good
                         else 'not done: ' ~ group_switched.code | default('failed'),
              'summary': mysql_ha_topology.summary, 'topology': mysql_ha_topology, artifact_name: group_switched,
              'phases': group_switched.phases | default([]), 'reasons': [] if artifact_good else [group_switched.msg]} }}
