---
- name: Check that the nightly timer is active
  hosts: mysql_control
  gather_facts: false
  become: true
  tasks:
    - name: Read the state of the timer
      ansible.builtin.command:
        argv: [systemctl, show, "--property=ActiveState,UnitFileState", --value, lossless-mysql-ha-consistency@whole.timer]
      register: timer
      changed_when: false
      failed_when: timer.stdout_lines | select | sort != ['active', 'enabled']

- name: Check that identical data passes
  ansible.builtin.import_playbook: compare.yml
  vars:
    expected_verdict: pass
    expected_keys: []

- name: Change a row on the last replica, bypassing replication
  ansible.builtin.import_playbook: change.yml
  vars:
    change: UPDATE molecule_bank.account SET cents = 201 WHERE id = 2

- name: Check that the difference is reported and the unit fails
  ansible.builtin.import_playbook: compare.yml
  vars:
    expected_verdict: different
    expected_keys: [{id: "2"}]

- name: Revert the row
  ansible.builtin.import_playbook: change.yml
  vars:
    change: UPDATE molecule_bank.account SET cents = 200 WHERE id = 2

- name: Check that the data passes again
  ansible.builtin.import_playbook: compare.yml
  vars:
    expected_verdict: pass
    expected_keys: []

- name: Check that a second cluster is refused and that metrics exist
  hosts: mysql_control
  gather_facts: false
  become: true
  tasks:
    - name: Expect a refusal
      block:
        - name: Configure a check of another cluster on this host
          ansible.builtin.include_role:
            name: lossless.mysql_ha.consistency
            tasks_from: check
          vars:
            consistency_cluster: other

        - name: Fail because the role did not refuse
          ansible.builtin.fail:
            msg: Another cluster's runs would have been replaced
      rescue:
        - name: Check that the error explains the fix
          ansible.builtin.assert:
            that:
              - ansible_failed_result.msg is search('whole.json of ' ~ mysql_ha_cluster)
              - ansible_failed_result.msg is search('mysql_ha_consistency_runs')
            fail_msg: "{{ ansible_failed_result.msg }}"
            quiet: true

    - name: Check that the run wrote metrics
      ansible.builtin.stat:
        path: /var/lib/molecule-metrics/mysql_ha_consistency-{{ mysql_ha_cluster }}-whole.prom
      register: metrics
      failed_when: not metrics.stat.exists

- name: Disable the metrics
  ansible.builtin.import_playbook: lossless.mysql_ha.consistency_service
  vars:
    mysql_ha_consistency_runs:
      - name: whole
        modes: [whole]
        include: [molecule_bank.*]
        on_calendar: "*-*-* 02:30:00"

- name: Check that no stale metrics remain
  hosts: mysql_control
  gather_facts: false
  become: true
  tasks:
    - name: List the metrics files
      ansible.builtin.find:
        paths: /var/lib/molecule-metrics
      register: metrics
      failed_when: metrics.matched != 0

- name: Remove all scheduled runs
  ansible.builtin.import_playbook: lossless.mysql_ha.consistency_service
  vars:
    mysql_ha_consistency_runs: []

- name: Check that no run is scheduled
  hosts: mysql_control
  gather_facts: false
  become: true
  tasks:
    - name: List the configuration files and timers
      ansible.builtin.find:
        paths: [/etc/lossless-mysql-ha/consistency, /etc/systemd/system]
        patterns: ["*.json", lossless-mysql-ha-consistency@*.timer]
      register: runs
      failed_when: runs.matched != 0

    - name: Read the state of the timer
      ansible.builtin.command:
        argv: [systemctl, is-active, lossless-mysql-ha-consistency@whole.timer]
      register: timer
      changed_when: false
      failed_when: timer.stdout != 'inactive'
