---
- name: Alternative | Find the my.cnf that includes the collection's option file
  ansible.builtin.command:
    argv: "{{ __server_run_module + [__server_package ~ '.startup.alternative', __server_first_config, __server_config] }}"
  register: __server_alternative
  changed_when: false
  check_mode: false
  # In check mode, the library of an earlier version may still be installed.
  failed_when: __server_alternative.rc != 0 and not ansible_check_mode

- name: Alternative | Pin the link
  when: __server_alternative.stdout | default('') != ''
  block:
    - name: Alternative | Select that file in manual mode
      ansible.builtin.command:
        argv: [update-alternatives, --set, my.cnf, "{{ __server_alternative.stdout }}"]
      changed_when: true

    - name: Alternative | Read the options that the link had hidden
      ansible.builtin.include_tasks: host.yml
      when: __server_host.paths[__server_config].exists and not __server_is_included | bool
