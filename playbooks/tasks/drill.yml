---
- name: Check the scenario name
  ansible.builtin.assert:
    that: drill_scenario in drill_scenarios
    fail_msg: Unknown drill_scenario {{ drill_scenario }}. Use one of {{ drill_scenarios | sort | join(', ') }}.
    quiet: true

- name: Check that the controller's fault commands are lists
  ansible.builtin.assert:
    that:
      - drill_fault_command | default([]) is not string
      - drill_heal_command | default([]) is not string
    fail_msg: >-
      drill_fault_command and drill_heal_command must be lists: a program and its arguments. With -e, write JSON: -e
      '{"drill_fault_command": ["program", "{fault}", "{host}"]}'.
    quiet: true

- name: Read the topology before the fault
  lossless.mysql_ha.mysql_topology_info:
  register: drill_before

- name: Check that the cluster is lossless before the drill
  ansible.builtin.assert:
    that: drill_before.verdict == 'lossless'
    fail_msg: "{{ drill_before.summary }} Run the playbook lossless.mysql_ha.site first."
    success_msg: "{{ drill_before.summary }}"

- name: Record the primary, the first semi-sync replica and the scenario
  ansible.builtin.set_fact:
    drill_old: "{{ drill_before.primary }}"
    drill_old_uuid: "{{ drill_before.primary_uuid }}"
    drill_first_replica: >-
      {{ drill_before.term.members | selectattr('acknowledges') | map(attribute='name')
         | reject('equalto', drill_before.primary) | sort | first }}
    drill_plan: "{{ drill_scenarios[drill_scenario] }}"
    drill_began: "{{ now().timestamp() }}"

- name: Check write access to the failover journal
  ansible.builtin.include_tasks: as_root.yml
  vars:
    as_root_for: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_journal_directory') }}"

- name: Install the drill programs
  ansible.builtin.include_role:
    name: lossless.mysql_ha.drill

- name: Find the managers
  ansible.builtin.include_role:
    name: lossless.mysql_ha.drill
    tasks_from: find_managers
  vars:
    drill_primary_uuid: "{{ drill_old_uuid }}"

- name: Start the load
  block:
    - name: Start the writer and the observer
      ansible.builtin.include_role:
        name: lossless.mysql_ha.drill
        tasks_from: start
      vars:
        drill_primary: "{{ drill_old }}"
        drill_primary_uuid: "{{ drill_old_uuid }}"

    # Whatever a manager did before this point is a real event, not the drill's.
    - name: Record the managers' state just before the fault
      ansible.builtin.include_role:
        name: lossless.mysql_ha.drill
        tasks_from: ask_managers
      vars:
        drill_manager_step: inspect
        drill_manager_baselines: "{{ drill_managers }}"
        drill_manager_request: {primary_uuid: "{{ drill_old_uuid }}", healthy: false, timeout: 0}
  rescue:
    - name: Stop the load
      ansible.builtin.include_role:
        name: lossless.mysql_ha.drill
        tasks_from: stop

    - name: End the drill before the fault
      ansible.builtin.fail:
        msg: >-
          The drill ended before it injected a fault, at the task "{{ ansible_failed_task.name }}" above. If the writer
          could not write, `journalctl -u lossless-drill-writer` on the application host says why.

- name: Decide who fails over
  ansible.builtin.set_fact:
    drill_watching: "{{ drill_manager_answers | selectattr('watches') | list }}"
    drill_automatic: "{{ drill_plan.mode == 'emergency' and drill_manager_answers | selectattr('acts') | list | length > 0 }}"
    drill_notes: "{{ drill_manager_answers | map(attribute='notes') | flatten }}"

- name: Show who fails over
  ansible.builtin.debug:
    msg: >-
      {{ drill_notes + ['The manager on ' ~ drill_watching | selectattr('acts') | map(attribute='host') | join(' or ') ~ ' fails over.'
                        if drill_automatic else 'The playbook runs the ' ~ drill_plan.mode ~ ' failover.'] }}

- name: Inject the faults, fail over and recover
  block:
    - name: Inject the faults
      ansible.builtin.include_tasks: drill_fault.yml
      loop: "{{ drill_plan.faults }}"
      loop_control:
        loop_var: drill_step
      vars:
        drill_fault_action: inject

    - name: Record the time of the last fault
      ansible.builtin.set_fact:
        drill_fault_at: "{{ drill_fault_made_at | default(0) | float }}"

    - name: Fail over, unless a manager does
      when: not drill_automatic
      block:
        - name: Fail over
          become: "{{ as_root }}"
          lossless.mysql_ha.mysql_failover:
            mode: "{{ drill_plan.mode }}"
            replication_password: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_replication_password') }}"
            heartbeat_period: "{{ lookup('lossless.mysql_ha.derived', 'heartbeat_period') }}"
            accept_data_loss: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_accept_data_loss') }}"
            journal_directory: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_journal_directory') }}"
          register: drill_failover
          # Retry as an operator would, until the writer's large transaction has been committed and applied.
          until: drill_failover.code | default('') not in ['long_transactions', 'not_lossless_lossless_uncertain', 'target_behind']
          retries: 60
          delay: 2
      rescue:
        - name: Show why the failover did not run; the report decides whether that was correct
          ansible.builtin.debug:
            msg: "{{ drill_failover.msg }}"

    - name: Determine the result of the failover
      ansible.builtin.include_tasks: drill_result.yml

    - name: Read the topology after the failover
      lossless.mysql_ha.mysql_topology_info:
      register: drill_after

    - name: Wait for the new primary to acknowledge writes
      when: drill_result.new_primary_uuid is not none
      ansible.builtin.include_role:
        name: lossless.mysql_ha.drill
        tasks_from: wait
      vars:
        drill_wait_uuid: "{{ drill_result.new_primary_uuid }}"
        drill_wait_count: "{{ drill_acknowledgements_after }}"

  always:
    - name: Stop the writer
      ansible.builtin.include_role:
        name: lossless.mysql_ha.drill
        tasks_from: stop
      vars:
        drill_stop: [writer]

    - name: Fence the old primary before it becomes reachable again
      ansible.builtin.include_tasks: drill_fault.yml
      loop: "{{ drill_plan.fence | default([]) }}"
      loop_control:
        loop_var: drill_step
      vars:
        drill_fault_action: inject

    - name: Undo the faults
      ansible.builtin.include_tasks: drill_fault.yml
      loop: "{{ drill_plan.faults | reverse | list + drill_plan.fence | default([]) }}"
      loop_control:
        loop_var: drill_step
      vars:
        drill_fault_action: heal

    - name: Restore the cluster while the observer watches
      block:
        - name: Rejoin the old primary
          ansible.builtin.include_tasks: bring_back.yml
          vars:
            bring_back_since: "{{ drill_began }}"
      always:
        - name: Stop the observer
          ansible.builtin.include_role:
            name: lossless.mysql_ha.drill
            tasks_from: stop

- name: Wait until the managers are ready, and acknowledge the drill's own recoveries
  ansible.builtin.include_role:
    name: lossless.mysql_ha.drill
    tasks_from: ask_managers
  vars:
    drill_manager_step: finish
    drill_manager_baselines: "{{ drill_watching }}"
    drill_manager_request: >-
      {{ {'primary_uuid': bring_back_topology.primary_uuid,
          'n': bring_back_topology.term.n,
          'recovery': drill_performed_by.recovery} }}

- name: Check and report
  ansible.builtin.include_role:
    name: lossless.mysql_ha.drill
    tasks_from: report
  vars:
    drill_checker: >-
      {% set servers = [] -%}
      {% for m in query('lossless.mysql_ha.members') -%}
      {% set _ = servers.append({'name': m.name, 'address': m.host, 'port': m.replication_port,
        'role': 'primary' if m.name == bring_back_topology.primary else 'replica'}) -%}
      {% endfor -%}
      {{ {'servers': servers, 'old_primary_uuid': drill_old_uuid, 'new_primary_uuid': drill_result.new_primary_uuid,
          'fault_at': drill_fault_at | float or none, 'promoted_at': drill_result.promoted_at | default(none)} }}
    drill_document: >-
      {{ {'scenario': drill_scenario, 'description': drill_plan.description, 'expectation': drill_plan.expectation,
          'server_version': drill_before.servers[drill_old].version,
          'fault': {'description': drill_plan.faults | map(attribute='name') | join(', ') or drill_plan.mode, 'at': drill_fault_at | float or none},
          'topology': {'before': drill_before, 'after': drill_after, 'final': bring_back_topology},
          'performed_by': drill_performed_by, 'managers': drill_manager_answers,
          'notes': drill_notes + drill_manager_answers | map(attribute='notes') | flatten,
          'failover': drill_result, 'rejoin': bring_back_result[drill_old] | default({'how': 'auto-position', 'errant': '', 'archive': none})} }}

- name: Read the drill report
  ansible.builtin.set_fact:
    drill_report: "{{ lookup('ansible.builtin.file', mysql_ha_drill_report ~ '/report.json') | from_json }}"
  vars:
    mysql_ha_drill_report: >-
      {{ lookup('lossless.mysql_ha.value', 'mysql_ha_drill_report_directory')
         or lookup('ansible.builtin.env', 'PWD') ~ '/build/drill' }}

- name: Publish the result for the next workflow job
  ansible.builtin.set_stats:
    aggregate: false
    data:
      lossless_drill: >-
        {{ drill_report | dict2items | selectattr('key', 'in', ['verdict', 'acknowledged', 'lost', 'zero_loss', 'write_outage_ms',
                                                              'endpoint', 'performed_by']) | items2dict }}

- name: Show the drill's notes
  when: drill_report.notes | length > 0
  ansible.builtin.debug:
    msg: "{{ drill_report.notes }}"

- name: Check the verdict
  ansible.builtin.assert:
    that: drill_report.verdict == 'pass'
    fail_msg: "{{ drill_scenario }}: {{ drill_report.verdict }}; zero loss {{ drill_report.zero_loss }}; {{ drill_report.reasons | join('; ') }}"
    success_msg: >-
      {{ drill_scenario }}: pass; {{ drill_report.acknowledged }} acknowledged, {{ drill_report.lost }} lost, zero loss
      {{ drill_report.zero_loss }}, {{ 'no server was promoted, as expected' if drill_report.write_outage_ms is none
      else 'writes interrupted for ' ~ drill_report.write_outage_ms ~ ' ms' }};
      {{ 'refused' if drill_report.refusal.refused else 'switchover' if drill_plan.mode == 'planned' else 'failover' }}
      by the {{ drill_performed_by.kind }} on {{ drill_performed_by.host }}, endpoint {{ drill_report.endpoint.kind }}
