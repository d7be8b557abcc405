---
- name: Run the role innodb_cluster
  tags: [mysql_ha_innodb_cluster]
  block:
    - name: Validate the variables
      ansible.builtin.assert:
        that: __innodb_cluster_unclear | length == 0
        fail_msg: "{{ __innodb_cluster_unclear | join(' ') }}"
        quiet: true
      vars:
        __innodb_cluster_unclear: "{{ query('lossless.mysql_ha.unclear', 'innodb_cluster') }}"

    - name: Load the server variables
      ansible.builtin.include_role:
        name: lossless.mysql_ha.server
        tasks_from: variables
        public: true

    - name: Plan the changes and run the preflight checks
      ansible.builtin.include_tasks: cluster.yml
      vars:
        __innodb_cluster_only_ask: true

    - name: Configure this host as a member
      ansible.builtin.include_tasks: member.yml
      when: __innodb_cluster_stays

    - name: Stop the keeper, and place the VIPs
      ansible.builtin.include_tasks: vip.yml

    - name: Apply the plan
      ansible.builtin.include_tasks: cluster.yml
      vars:
        __innodb_cluster_only_ask: "{{ ansible_check_mode }}"
      when: innodb_cluster_result.plan | length > 0

    # Without this file the group service does not start, and the semi-sync services do.
    - name: Remove the group configuration from a former member
      ansible.builtin.file:
        path: "{{ __innodb_cluster_config }}"
        state: absent
      when: not __innodb_cluster_stays
