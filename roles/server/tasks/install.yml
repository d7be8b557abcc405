---
- name: Install | Install the packages
  when: __server_host.missing_packages | length > 0 or server_install_from in ['mysql_repository', 'percona_repository']
  block:
    - name: Install | Prepare the first installation
      ansible.builtin.include_tasks: install_first.yml
      when: __server_host.commands.version.rc != 0 and not __server_host.paths[__server_dictionary].exists and server_install_from != 'present'

    - name: Install | Add the repositories and the missing packages
      ansible.builtin.include_tasks: install_packages.yml

    - name: Install | Remove the temporary option file
      ansible.builtin.file:
        path: "{{ __server_initial_config }}"
        state: absent
      when: __server_initial_settings | length > 0

    - name: Install | Read the host again
      ansible.builtin.include_tasks: host.yml
      when: __server_host.missing_packages | length > 0

- name: Install | Detect the installed mysqld
  ansible.builtin.import_tasks: installed.yml

- name: Install | Check the version of PyMySQL
  ansible.builtin.assert:
    that: __server_pymysql.rc == 0 and __server_pymysql.stdout is version(__server_oldest_pymysql, '>=')
    fail_msg: >-
      {{ server_python }} on {{ inventory_hostname }} has {{ 'no PyMySQL' if __server_pymysql.rc else 'PyMySQL ' ~ __server_pymysql.stdout }},
      but {{ __server_oldest_pymysql }} or later is required. Install it for that interpreter, or set server_python to
      another one. MySQL was not changed.
    quiet: true
  vars:
    __server_pymysql: "{{ __server_host.commands.pymysql }}"
  when: not server_is_new | bool and not (ansible_check_mode and __server_host.missing_packages | length > 0)
