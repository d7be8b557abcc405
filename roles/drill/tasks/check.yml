---
- name: Write the checker's configuration
  delegate_to: "{{ drill_app_host }}"
  become: true
  no_log: true
  ansible.builtin.copy:
    content: "{{ __drill_checker | to_nice_json }}"
    dest: "{{ drill_directory }}/checker.json"
    owner: root
    group: root
    mode: "0600"
  vars:
    __drill_checker: >-
      {{ {'writer_log': __drill_writer_log, 'output': drill_directory ~ '/checked.json'}
         | combine({'user': drill_user, 'password': drill_password}, __drill_tls, drill_checker,
                   {'servers': drill_checker.servers | rejectattr('name', 'in', __drill_delayed) | list}) }}
    __drill_delayed: "{{ __drill_servers | selectattr('delayed') | map(attribute='name') | list }}"

- name: Check every server for the acknowledged transactions
  delegate_to: "{{ drill_app_host }}"
  become: true
  ansible.builtin.command:
    argv: ["{{ __drill_python }}", "{{ drill_directory }}/checker.py", --config, "{{ drill_directory }}/checker.json"]
  changed_when: false
