---
- name: Install | Install the packages
  ansible.builtin.include_tasks: install_packages.yml

- name: Install | Detect the installed mysqld
  ansible.builtin.include_tasks: installed.yml
