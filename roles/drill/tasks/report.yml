---
- name: Check the servers for lost transactions
  ansible.builtin.include_tasks: check.yml

- name: Write the report's input document
  delegate_to: "{{ drill_app_host }}"
  become: true
  ansible.builtin.copy:
    content: "{{ __drill_document | to_nice_json }}"
    dest: "{{ drill_directory }}/document.json"
    owner: root
    group: root
    mode: "0600"
  vars:
    __drill_document: >-
      {{ drill_document | combine({'checker_file': drill_directory ~ '/checked.json',
         'observer_file': __drill_observer_log, 'address_lease_ms': drill_address_lease_ms | int,
         'endpoint': {'kind': __drill_kind, 'addresses': __drill_endpoint_names},
         'notes': drill_document.notes | default([]) + __drill_unchecked}) }}
    __drill_unchecked: >-
      {{ __drill_servers | selectattr('delayed') | map(attribute='name')
         | map('regex_replace', '$', ' is a delayed replica and was not checked.') | list }}

- name: Write the report's configuration
  delegate_to: "{{ drill_app_host }}"
  become: true
  ansible.builtin.copy:
    content: >-
      {{ {'input': drill_directory ~ '/document.json', 'output_directory': drill_directory,
          'minimum_acknowledgements': drill_acknowledgements_before | int} | to_nice_json }}
    dest: "{{ drill_directory }}/report.conf.json"
    owner: root
    group: root
    mode: "0600"

- name: Evaluate the drill and write the report
  delegate_to: "{{ drill_app_host }}"
  become: true
  ansible.builtin.command:
    argv: ["{{ __drill_python }}", "{{ drill_directory }}/report.py", --config, "{{ drill_directory }}/report.conf.json"]
  changed_when: false

- name: Create the report directory
  delegate_to: localhost
  become: false
  ansible.builtin.file:
    path: "{{ drill_report_directory }}"
    state: directory
    mode: "0755"

- name: Fetch the report
  delegate_to: "{{ drill_app_host }}"
  become: true
  ansible.builtin.fetch:
    src: "{{ drill_directory }}/{{ __drill_file }}"
    dest: "{{ drill_report_directory }}/"
    flat: true
  loop: [report.json, report.html]
  loop_control:
    loop_var: __drill_file
