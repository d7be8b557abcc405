---
# Updates and restarts one host that takes no writes, then waits until it is back in the cluster.
- name: Check that this host may go down
  ansible.builtin.import_tasks: restart_guard.yml

- name: Take it out of the load balancers
  ansible.builtin.import_tasks: restart_drain.yml

- name: Install the updates, and run the operator's tasks
  ansible.builtin.include_tasks: restart_updates.yml
  when: query('lossless.mysql_ha.value', 'mysql_ha_system_updates', 'mysql_ha_restart_tasks') is any

# An update may have restarted mysqld, which ends a drain.
- name: Drain and check again after those changes
  ansible.builtin.include_tasks: restart_drain.yml
  when: query('lossless.mysql_ha.value', 'mysql_ha_system_updates', 'mysql_ha_restart_tasks') is any

- name: Reboot the host
  ansible.builtin.reboot:
    reboot_timeout: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_reboot_timeout') }}"
    reboot_command: systemctl reboot
    # Unlike the kernel's boot ID, this also changes in a system container.
    boot_time_command: systemctl show --property=InvocationID basic.target
  when: lookup('lossless.mysql_ha.value', 'mysql_ha_reboot')

- name: Restart mysqld through the guarded stop
  ansible.builtin.include_role:
    name: lossless.mysql_ha.server
    tasks_from: start
  vars:
    __server_start_state: restarted
  when: not lookup('lossless.mysql_ha.value', 'mysql_ha_reboot') and inventory_hostname in query('lossless.mysql_ha.hosts', 'database')

- name: Wait until the host is back in the cluster
  ansible.builtin.import_tasks: rolling_wait.yml
