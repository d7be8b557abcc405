---
# Entry point: upgrade_look for a database host, with the compatibility checks.
- name: Upgrade | Check the compatibility with the new series
  when: __server_upgrade_series != ''
  block:
    - name: Upgrade | Load the variables
      ansible.builtin.include_tasks: variables.yml

    - name: Upgrade | Read the option files
      ansible.builtin.include_tasks: host.yml

    - name: Upgrade | Require the options of mysqld
      ansible.builtin.assert:
        that: __server_print_defaults.rc == 0
        fail_msg: >-
          Cannot check the option files of {{ inventory_hostname }}: {{ __server_print_defaults.stderr }}. Put
          my_print_defaults on the PATH of root. No server was changed.
        quiet: true

    - name: Upgrade | Check options, plugins, accounts and definitions
      lossless.mysql_ha.mysql_upgrade_info:
        series: "{{ __server_upgrade_series }}"
        # Other values are left out, because they may be secret.
        options: >-
          {{ __server_print_defaults.stdout.splitlines()
             | map('regex_replace', '^(--(?![a-z_-]*(native.password|authentication.policy|restrict.fk|cipher))[^=]*)=.*', '\1') | list }}
        accept: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_upgrade_accept') }}"
        socket: "{{ server_socket }}"
      register: __server_compatible
      vars:
        ansible_python_interpreter: "{{ server_python }}"

- name: Upgrade | Look for the new release
  ansible.builtin.include_tasks: upgrade_look.yml

- name: Upgrade | Check the changes within the series
  lossless.mysql_ha.mysql_upgrade_info:
    release: "{{ '' if server_upgrade_tasks else server_upgrade_release }}"
    accept: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_upgrade_accept') }}"
    socket: "{{ server_socket }}"
  vars:
    ansible_python_interpreter: "{{ server_python }}"
  when: __server_upgrade_series == '' and server_upgrade_due | bool

- name: Upgrade | Check that the packages can be released
  when: server_upgrade_due | bool and not server_upgrade_tasks
  block:
    - name: Upgrade | Read the holds
      lossless.mysql_ha.mysql_host_holds:
        state: released
      check_mode: true
      changed_when: false
      register: __server_held

    - name: Upgrade | Refuse to override the operator's hold
      ansible.builtin.fail:
        msg: >-
          Cannot upgrade {{ inventory_hostname }}: its packages have a hold that this collection has not set. Run
          "{{ __server_held.release_command }} {{ __server_held.foreign | join(' ') }}" there, and then the playbook again.
      when: __server_held.foreign | length > 0
