---
- name: Install | Install the packages
  when: __server_host.missing_packages | length > 0 or server_install_from in ['mysql_repository', 'percona_repository']
  block:
    - name: Install | Add the repositories and the missing packages
      ansible.builtin.include_tasks: install_packages.yml

    - name: Install | Read the host again
      ansible.builtin.include_tasks: host.yml
      when: __server_host.missing_packages | length > 0

- name: Install | Detect the installed mysqld
  ansible.builtin.import_tasks: installed.yml
