---
# One round of the playbook repair: reads the advice into repair_topology, takes its first step, and begins again.
# A step is tried twice in one state. It sets repair_tried, repair_log, and repair_lost: the members that cannot be started.
- name: Take the next step
  vars:
    repair_question: "{{ lookup('lossless.mysql_ha.derived', 'advice') | combine({'lost': repair_lost | default([])}) }}"
    repair_next: "{{ repair_topology.advice.steps[0] | default({'action': '', 'automatic': false}) }}"
  block:
    - name: Read the advice
      become: "{{ as_root }}"
      lossless.mysql_ha.mysql_topology_info:
        advice: "{{ repair_question }}"
      register: repair_topology

    - name: Show the plan
      ansible.builtin.debug:
        msg: "{{ repair_topology.advice.steps | map(attribute='text') | list or 'There is nothing to repair.' }}"

    - name: Note the step and the state
      ansible.builtin.set_fact:
        repair_step: "{{ repair_next }}"
        repair_attempt: "{{ 1 + repair_tried | default([]) | select('eq', repair_state) | list | length }}"
        repair_tried: "{{ repair_tried | default([]) + [repair_state] }}"
      vars:
        repair_state: >-
          {{ [repair_next.action, repair_next.members | default([]), repair_next.unit | default(''), repair_topology.verdict,
              repair_topology.primary, (repair_topology.term or {}).revision | default(0)] }}

    - name: Take the step, or end
      ansible.builtin.include_tasks: "repair_{{ 'end' if repair_ends else 'step' }}.yml"
      vars:
        # A finding that needs an operator is read twice, because it may pass within seconds.
        repair_ends: >-
          {{ ansible_check_mode or not repair_step.action or repair_tried | length > 40
             or repair_attempt > (1 if not repair_step.automatic else 40 if repair_step.action in ['start', 'wait'] else 2)
             or (repair_step.action == 'deploy' and groups.lossless_to_deploy is undefined) }}
