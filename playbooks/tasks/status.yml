---
# Shows the cluster status and writes it as a report. Variables: status_name, status_title.
- name: Read the topology
  lossless.mysql_ha.mysql_topology_info:
    advice: "{{ lookup('lossless.mysql_ha.derived', 'advice') }}"
  register: mysql_ha_topology

- name: Show the topology
  ansible.builtin.debug:
    msg: "{{ mysql_ha_topology.summary }}"

- name: Write the report
  ansible.builtin.include_tasks: artifact.yml
  vars:
    artifact_name: "{{ status_name }}"
    artifact_title: "{{ status_title }}"
    artifact_good: "{{ mysql_ha_topology.health.healthy }}"
    artifact: >-
      {{ {'kind': status_name, 'verdict': mysql_ha_topology.verdict, 'at': mysql_ha_topology.observed_at,
          'summary': mysql_ha_topology.summary, 'reasons': mysql_ha_topology.reasons, 'topology': mysql_ha_topology} }}
