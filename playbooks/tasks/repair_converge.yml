---
# Converges replication as site does, or rebuilds members as rebuild does.
- name: Rebuild the members of an InnoDB Cluster
  ansible.builtin.include_role:
    name: lossless.mysql_ha.innodb_cluster
    tasks_from: cluster
    apply:
      become: true
  vars:
    __innodb_cluster_rebuild: "{{ repair_step.members }}"
    __innodb_cluster_only_ask: false
  when: cluster_is_group

- name: Converge a semi-sync cluster
  when: not cluster_is_group
  block:
    - name: Converge replication
      ansible.builtin.include_role:
        name: lossless.mysql_ha.replication
      vars:
        __replication_rebuild: "{{ repair_step.members }}"
        replication_expendable: []
        replication_acknowledgements: "{{ repair_step.variables['mysql_ha_wait_for_replica_count'] | default(repair_question.acknowledgements) | int }}"
        replication_survive: "{{ (repair_step.variables['mysql_ha_survive'] | default(repair_question.survive | join(','))).split(',') | select | list }}"
  rescue:
    - name: Stop, unless only the primary's blocked commits are in the way
      ansible.builtin.fail:
        msg: "{{ ansible_failed_result.msg }}"
      when: ansible_failed_result.code | default('') != 'primary_must_restart'

    - name: Choose the primary for a restart, so that it can be the donor in the next round
      ansible.builtin.set_fact:
        repair_step: "{{ repair_step | combine({'action': 'restart', 'unit': 'mysql', 'members': [repair_topology.primary]}) }}"

    - name: Restart it
      ansible.builtin.include_tasks: repair_start.yml
