---
# Injects or heals one fault of the scenario. Variables: drill_step, drill_fault_action.
- name: "Run the fault step: {{ drill_fault_action ~ ' ' ~ drill_step.name ~ ' (' ~ drill_step.host ~ ')' }}"
  ansible.builtin.include_role:
    name: lossless.mysql_ha.drill
    tasks_from: fault
  vars:
    __drill_target: "{{ drill_old if drill_step.host == 'primary' else drill_first_replica }}"
    drill_fault: >-
      {{ {'name': drill_step.name, 'host': __drill_target}
         | combine({'command': drill_fault_command | map('replace', '{fault}', drill_step.name) | map('replace', '{host}', __drill_target) | list,
                    'heal_command': drill_heal_command | map('replace', '{fault}', drill_step.name) | map('replace', '{host}', __drill_target) | list}
                   if drill_step.controller | default(false) else {}) }}
