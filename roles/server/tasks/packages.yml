---
# Entry point: installs packages, for all roles. Variable: server_install.
- name: Packages | Look for missing packages
  lossless.mysql_ha.mysql_host_info:
    packages: "{{ server_install }}"
  register: __server_packages_found

# The mirror is contacted only if something is missing.
- name: Packages | Install the missing packages
  ansible.builtin.include_tasks: packages_missing.yml
  when: __server_packages_found.missing_packages | length > 0
