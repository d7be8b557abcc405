# Rejoins an old primary as a replica: finds, archives and undoes its unacknowledged transactions.
# Name the server with -e mysql_ha_returning=db1. For a witness, it only reports the lost rows that it has.
- name: Load the inventory variables, and check the topology
  hosts: all
  gather_facts: false
  any_errors_fatal: true
  pre_tasks:
    - name: Check the input
      ansible.builtin.import_tasks: tasks/check_input.yml
      vars:
        checked_playbook: rejoin
  tasks:
    - name: Require semi-sync
      ansible.builtin.import_tasks: tasks/require_topology.yml
      vars:
        required_topology: semi_sync
        required_instead: >-
          A member rejoins its group by itself. If it stays out, run the playbook lossless.mysql_ha.recover_cluster.

- name: Validate the server name
  hosts: "{{ query('lossless.mysql_ha.hosts', 'control') }}"
  gather_facts: false
  any_errors_fatal: true
  vars_files: [vars/connection.yml]
  tasks:
    - name: Accept the loss of a server that is gone
      run_once: true
      when: lookup('lossless.mysql_ha.value', 'mysql_ha_given_up') | length > 0
      module_defaults:
        group/lossless.mysql_ha.all: "{{ lookup('lossless.mysql_ha.connection') }}"
      block:
        - name: Record the loss, if the server of a withdrawn proof does not answer
          lossless.mysql_ha.mysql_member:
            name: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_returning') }}"
            state: given_up
            given_up: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_given_up') }}"
            replication_password: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_replication_password') }}"
          register: rejoin_loss

        - name: Leave out its host
          ansible.builtin.add_host:
            name: "{{ inventory_hostname }}"
            groups: [lossless_gone]
          changed_when: false
          when: rejoin_loss.gone

        - name: Say that the loss is accepted
          ansible.builtin.debug:
            msg: The loss is accepted. The server does not answer; if it returns, run the playbook lossless.mysql_ha.repair.
          when: rejoin_loss.gone

    - name: Check that the server is a member
      run_once: true
      when: groups.lossless_gone is undefined
      ansible.builtin.assert:
        that: >-
          lookup('lossless.mysql_ha.value', 'mysql_ha_returning')
          in (query('lossless.mysql_ha.members') + query('lossless.mysql_ha.members', witnesses=true)) | map(attribute='name')
        fail_msg: >-
          Name the server to rejoin with -e mysql_ha_returning=NAME, one of {{ query('lossless.mysql_ha.members') |
          map(attribute='name') | join(', ') }}.
        quiet: true

- name: Rejoin the server
  hosts: "{{ [] if groups.lossless_gone is defined else lookup('lossless.mysql_ha.value', 'mysql_ha_returning') or [] }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars_files: [vars/connection.yml]
  module_defaults:
    group/lossless.mysql_ha.all: "{{ lookup('lossless.mysql_ha.connection') }}"
  vars:
    rejoin_is_witness: "{{ inventory_hostname not in query('lossless.mysql_ha.members') | map(attribute='name') }}"
  tasks:
    - name: Read the witness
      ansible.builtin.import_tasks: tasks/witness_rows.yml
      vars:
        witness_rows_of: "{{ [inventory_hostname] }}"

    - name: Report the lost rows that the witness has
      ansible.builtin.assert:
        that: rejoin_report.complete or not rejoin_is_witness
        fail_msg: "{{ rejoin_report.lines }}"
        success_msg: "{{ rejoin_report.lines or 'The witness on ' ~ inventory_hostname ~ ' has no lost rows.' }}"
      vars:
        rejoin_report: "{{ {} | lossless.mysql_ha.lost_rows({inventory_hostname: witness_rows}) }}"
      when: rejoin_is_witness or witness_rows is not skipped

    - name: Leave a witness to the manager or to site, which re-point it
      ansible.builtin.meta: end_host
      when: rejoin_is_witness

    - name: Run the rejoin, whether mysqld is stopped or running
      ansible.builtin.include_tasks: tasks/rejoin.yml

    - name: Start mysqld and continue
      when: rejoin_result.state == 'start_needed' and not ansible_check_mode
      block:
        - name: Start mysqld
          ansible.builtin.include_role:
            name: lossless.mysql_ha.server
            tasks_from: start

        - name: Finish the rejoin
          ansible.builtin.include_tasks: tasks/rejoin.yml

    - name: Check that the server has rejoined
      ansible.builtin.assert:
        that: rejoin_result.state == 'rejoined'
        fail_msg: >-
          {{ inventory_hostname }} did not rejoin: its state is {{ rejoin_result.state }}. Run the playbook
          lossless.mysql_ha.status.
        success_msg: "{{ inventory_hostname }} replicates from {{ rejoin_result.primary }} and is registered."
      when: not ansible_check_mode
