---
- name: Count acknowledgements in the writer's log
  delegate_to: "{{ drill_app_host }}"
  become: true
  ansible.builtin.command:
    argv:
      - grep
      - --count
      - --extended-regexp
      - '"outcome": ?"acknowledged".*"server_uuid": ?"{{ drill_wait_uuid }}"'
      - "{{ __drill_writer_log }}"
  register: __drill_acknowledged
  changed_when: false
  failed_when: __drill_acknowledged.rc not in [0, 1]
  until: (__drill_acknowledged.stdout | default('0', true) | int) >= (drill_wait_count | int)
  retries: "{{ lookup('lossless.mysql_ha.value', 'drill_patience') | int }}"
  delay: 1
