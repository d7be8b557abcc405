---
# Waits while a host or another run is at work, for up to an hour in one round. A finding is only given a few seconds.
- name: Give the finding time to pass
  ansible.builtin.wait_for:
    timeout: 4
  when: not repair_step.automatic

- name: Wait until the advice changes
  become: "{{ as_root }}"
  lossless.mysql_ha.mysql_topology_info:
    advice: "{{ repair_question }}"
  register: repair_waited
  until: repair_waited.advice.steps[0].action | default('') != 'wait'
  retries: 1200
  delay: 3
  when: repair_step.automatic
