---
# Converts an InnoDB Cluster back to semi-synchronous replication. Writes stop until the primary's keeper holds the
# lease.
- name: Load the inventory variables, and check the topology
  hosts: all
  gather_facts: false
  any_errors_fatal: true
  pre_tasks:
    - name: Check the input
      ansible.builtin.import_tasks: tasks/check_input.yml
      vars:
        checked_playbook: dissolve_cluster
  tasks:
    - name: Require semi-sync
      ansible.builtin.import_tasks: tasks/require_topology.yml
      vars:
        required_topology: semi_sync
        required_instead: >-
          To convert the group to semi-sync, set mysql_ha_innodb_cluster to false first. To keep it, run the playbook
          lossless.mysql_ha.site.

    - name: Require the password of the group account
      ansible.builtin.assert:
        that: >-
          query('ansible.builtin.varnames', '^mysql_ha_(group_password|secret)$') | length > 0
          or groups.all | map('extract', hostvars) | select('contains', 'mysql_ha_secret') | list | length > 0
          or groups.all | map('extract', hostvars) | select('contains', 'mysql_ha_group_password') | list | length > 0
        fail_msg: >-
          This playbook converts an InnoDB Cluster to semi-sync, but the inventory has no mysql_ha_group_password. If there
          is a group, put its password back into the vault. For a semi-sync cluster, run the playbook lossless.mysql_ha.site.
          Nothing was changed.
        quiet: true
      run_once: true

- name: Deploy the witnesses, where the inventory has any
  hosts: "{{ [] if ansible_check_mode else query('lossless.mysql_ha.hosts', 'database', 'witness', optional=true) }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  tasks:
    - name: Deploy the witness of this host
      ansible.builtin.import_tasks: tasks/witness.yml

- name: Dissolve the group
  hosts: "{{ query('lossless.mysql_ha.hosts', 'database') }}"
  gather_facts: true
  become: true
  any_errors_fatal: true
  roles:
    - role: lossless.mysql_ha.innodb_cluster
      innodb_cluster_state: absent

- name: Configure lossless replication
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
    - name: Start existing keepers immediately
      ansible.builtin.systemd_service:
        name: lossless-mysql-ha-keeper
        state: started
      when: __innodb_cluster_keeper.stat.exists | default(false)
  roles:
    - role: lossless.mysql_ha.vip
      when: not ansible_check_mode

- name: Reconfigure the manager
  hosts: "{{ query('lossless.mysql_ha.hosts', 'manager') }}"
  gather_facts: true
  become: true
  any_errors_fatal: true
  tasks:
    - name: Re-enable automatic failover
      ansible.builtin.include_tasks: tasks/update_manager.yml
