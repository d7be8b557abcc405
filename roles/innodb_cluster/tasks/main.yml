---
- name: The role innodb_cluster
  tags: [mysql_ha_innodb_cluster]
  block:
    - name: Every value can be meant
      ansible.builtin.assert:
        that: __innodb_cluster_unclear | length == 0
        fail_msg: "{{ __innodb_cluster_unclear | join(' ') }}"
        quiet: true
      vars:
        __innodb_cluster_unclear: "{{ query('lossless.mysql_ha.unclear', 'innodb_cluster') }}"

    - name: Names and paths of the server
      ansible.builtin.include_role:
        name: lossless.mysql_ha.server
        tasks_from: variables
        public: true

    - name: What would be done, and whether it would be refused
      ansible.builtin.include_tasks: cluster.yml
      vars:
        __innodb_cluster_only_ask: true

    - name: This host as a member
      ansible.builtin.include_tasks: member.yml
      when: __innodb_cluster_stays

    - name: Stop the keeper, and place the VIPs
      ansible.builtin.include_tasks: address.yml

    - name: The cluster
      ansible.builtin.include_tasks: cluster.yml
      vars:
        __innodb_cluster_only_ask: "{{ ansible_check_mode }}"
      when: innodb_cluster_result.plan | length > 0

    # Without it the group's service does not start, and those of semi-sync do.
    - name: This host is no member any more
      ansible.builtin.file:
        path: "{{ __innodb_cluster_config }}"
        state: absent
      when: not __innodb_cluster_stays
