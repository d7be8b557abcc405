---
# Moves the data of a server outside the inventory into the cluster (docs/migrate-in.md). Safe to run again.
#   -e mysql_ha_source_host=HOST        seed the members, let them replicate from it read-only, and compare all rows
#   ... -e mysql_ha_cut_over=true       also make the source read-only, and open the cluster
- name: Seed the members with a copy of the source
  ansible.builtin.import_playbook: restore_cluster.yml
  vars:
    restore_migrates: true
    restore_opens: false

- name: Prepare the hosts that connect to the servers, so that the cutover is short
  hosts: "{{ [] if ansible_check_mode else query('lossless.mysql_ha.hosts', 'control') }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  tasks:
    - name: Install the CA certificate and PyMySQL
      ansible.builtin.include_tasks: tasks/prepare_clients.yml

- name: Replicate from the source, and cut over if requested
  hosts: "{{ [] if ansible_check_mode else query('lossless.mysql_ha.hosts', 'database') }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars_files: [vars/connection.yml, vars/restore_cluster.yml]
  vars:
    restore_migrates: true
    migration_is_cut_over: "{{ restore_checkpoint.restored.cut_over | default(false) }}"
  tasks:
    - name: Replicate and compare
      ansible.builtin.include_tasks: tasks/migration_step.yml
      vars:
        migration_state: replicating
      when: not migration_is_cut_over

    - name: Deploy the keepers, which get no lease before the cutover
      ansible.builtin.include_role:
        name: lossless.mysql_ha.vip
      when: not migration_is_cut_over and not restore_is_group

    - name: Show the result of the comparison
      ansible.builtin.debug:
        msg:
          - "{{ migration_step.comparison }}"
          - The members replicate from the source, and are read-only. To take over, add -e mysql_ha_cut_over=true.
      run_once: true
      when: not migration_is_cut_over

    - name: Make the source read-only, and wait for its last transactions
      when:
        - migration_is_cut_over or lookup('lossless.mysql_ha.value', 'mysql_ha_cut_over')
        - restore_checkpoint.phase == 'seeded'
      block:
        - name: Cut over
          ansible.builtin.include_tasks: tasks/migration_step.yml
          vars:
            migration_state: cut_over

        - name: Record the source's final GTID set
          ansible.builtin.set_fact:
            migration_checkpoint: "{{ migration_step.checkpoint }}"

    - name: Record whether the cluster is to be opened
      ansible.builtin.set_fact:
        migration_opens: "{{ migration_is_cut_over }}"

- name: Open the cluster
  ansible.builtin.import_playbook: restore_cluster.yml
  vars:
    restore_migrates: true
    restore_prepares: false
    restore_opens: "{{ hostvars[query('lossless.mysql_ha.hosts', 'database') | first].migration_opens | default(false) }}"
