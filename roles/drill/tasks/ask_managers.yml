---
# One step of manager_client.py on each manager's host. Sets drill_manager_answers.
- name: "Query the managers: {{ drill_manager_step }}"
  delegate_to: "{{ __drill_baseline.host }}"
  become: true
  ansible.builtin.command:
    argv:
      - "{{ hostvars[__drill_baseline.host].ansible_python_interpreter | default('/usr/bin/python3') }}"
      - "{{ drill_directory }}/manager_client.py"
      - "{{ drill_manager_step }}"
      - "{{ __drill_request | combine(drill_manager_request) | to_json }}"
  vars:
    __drill_request: >-
      {{ {'host': __drill_baseline.host,
          'cluster': lookup('lossless.mysql_ha.value', 'mysql_ha_cluster'),
          'config': __drill_manager_config,
          'timeout': lookup('lossless.mysql_ha.value', 'drill_patience') | int,
          'baseline': __drill_baseline} }}
  loop: "{{ drill_manager_baselines }}"
  loop_control:
    loop_var: __drill_baseline
    label: "{{ __drill_baseline.host }}"
  register: __drill_asked
  changed_when: __drill_asked.rc == 0 and (__drill_asked.stdout | from_json).acknowledged | default([]) | length > 0

- name: Record the managers' answers
  ansible.builtin.set_fact:
    drill_manager_answers: "{{ __drill_asked.results | map(attribute='stdout') | map('from_json') | list }}"
