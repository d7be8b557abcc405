---
# Runs the updates and the operator's tasks on one host. Only meanwhile are its MySQL packages released.
- name: Update the host
  block:
    - name: Release the MySQL packages, unless the update would change their series
      ansible.builtin.include_role:
        name: lossless.mysql_ha.server
        tasks_from: hold
      vars:
        server_hold_released: true
        server_hold_same_series: true
      when: inventory_hostname in query('lossless.mysql_ha.hosts', 'database')

    - name: Install the package updates on Debian and Ubuntu
      ansible.builtin.apt:
        upgrade: safe
        update_cache: true
      when: lookup('lossless.mysql_ha.value', 'mysql_ha_system_updates') and ansible_facts.os_family == 'Debian'

    - name: Install the package updates on the RHEL family
      ansible.builtin.dnf:
        name: "*"
        state: latest
        update_only: true
      when: lookup('lossless.mysql_ha.value', 'mysql_ha_system_updates') and ansible_facts.os_family == 'RedHat'

    - name: Run the operator's tasks
      ansible.builtin.include_tasks: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_restart_tasks') }}"
      when: lookup('lossless.mysql_ha.value', 'mysql_ha_restart_tasks') != ''
  always:
    - name: Hold the MySQL packages again
      ansible.builtin.include_role:
        name: lossless.mysql_ha.server
        tasks_from: hold
      when: inventory_hostname in query('lossless.mysql_ha.hosts', 'database')
