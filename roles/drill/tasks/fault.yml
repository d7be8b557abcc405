---
- name: Record the time of the fault
  when: drill_fault_action == 'inject'
  ansible.builtin.set_fact:
    drill_fault_made_at: "{{ now().timestamp() }}"

- name: "Run the fault command on the controller: {{ drill_fault_action ~ ' ' ~ drill_fault.name }}"
  when: drill_fault.command is defined
  delegate_to: localhost
  become: false
  ansible.builtin.command:
    argv: "{{ drill_fault.command if drill_fault_action == 'inject' else drill_fault.heal_command }}"
  register: __drill_fault_command
  changed_when: true

- name: Inject or heal the fault on the host
  when: drill_fault.command is not defined
  delegate_to: "{{ drill_fault.host }}"
  become: true
  block:
    - name: Create the directory of the fault program
      ansible.builtin.file:
        path: "{{ drill_directory }}"
        state: directory
        owner: root
        group: root
        mode: "0700"

    - name: Install the fault program
      ansible.builtin.copy:
        src: fault.py
        dest: "{{ drill_directory }}/fault.py"
        owner: root
        group: root
        mode: "0644"

    - name: "Run the fault program: {{ drill_fault_action ~ ' ' ~ drill_fault.name ~ ' on ' ~ drill_fault.host }}"
      ansible.builtin.command:
        argv:
          - "{{ hostvars[drill_fault.host].ansible_python_interpreter | default('/usr/bin/python3') }}"
          - "{{ drill_directory }}/fault.py"
          - --config
          - /dev/stdin
        stdin: "{{ {'fault': drill_fault.name, 'action': drill_fault_action, 'unit': drill_unit, 'socket': drill_socket} | to_json }}"
      register: __drill_fault_result
      changed_when: true

    - name: Record the time of the fault by the host's clock
      when: drill_fault_action == 'inject'
      ansible.builtin.set_fact:
        drill_fault_made_at: "{{ (__drill_fault_result.stdout | from_json).at }}"
