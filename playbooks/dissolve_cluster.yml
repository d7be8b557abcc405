---
# From an InnoDB Cluster back to semi-synchronous replication. Writes stop until the primary's keeper holds the lease again.
- name: Who takes part
  hosts: all
  gather_facts: false

- name: The group ends
  hosts: "{{ query('lossless.mysql_ha.hosts', 'database') }}"
  gather_facts: true
  become: true
  any_errors_fatal: true
  pre_tasks:
    - name: The inventory says which kind of cluster this is
      ansible.builtin.assert:
        that: not lookup('lossless.mysql_ha.value', 'mysql_ha_innodb_cluster')
        fail_msg: >-
          Set mysql_ha_innodb_cluster to false first. Nothing was changed.
        quiet: true
  roles:
    - role: lossless.mysql_ha.innodb_cluster
      innodb_cluster_state: absent

- name: Lossless replication between its members
  hosts: "{{ query('lossless.mysql_ha.hosts', 'control') }}"
  gather_facts: false
  any_errors_fatal: true
  roles:
    - role: lossless.mysql_ha.replication
      when: not ansible_check_mode

- name: Install the keepers
  hosts: "{{ query('lossless.mysql_ha.hosts', 'database') }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  pre_tasks:
    - name: Those from before the group start at once
      ansible.builtin.systemd_service:
        name: lossless-mysql-ha-keeper
        state: started
      when: __innodb_cluster_keeper.stat.exists | default(false)
  roles:
    - role: lossless.mysql_ha.vip
      when: not ansible_check_mode

- name: The manager
  hosts: "{{ query('lossless.mysql_ha.hosts', 'manager') }}"
  gather_facts: true
  become: true
  any_errors_fatal: true
  tasks:
    - name: It fails over again
      ansible.builtin.include_tasks: tasks/tell_manager.yml
