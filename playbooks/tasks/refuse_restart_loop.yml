---
# Follows a wait for the members that also ends at a restart loop. Variable: waited_topology, its result.
- name: Report a mysqld that fails at every start
  ansible.builtin.fail:
    msg: "{{ waited_topology.restart_loops | join(' ') }} Fix that error on its host, and run the playbook again."
  when: waited_topology.restart_loops | default([]) | length > 0
