---
- name: Skip what check mode cannot predict
  ansible.builtin.include_tasks: end_check_mode_on_new_hosts.yml

- name: Check whether a manager on this host monitors the cluster
  ansible.builtin.include_role:
    name: lossless.mysql_ha.manager
    tasks_from: watched

- name: Reconfigure the manager
  ansible.builtin.include_role:
    name: lossless.mysql_ha.manager
  vars:
    manager_forget_clusters: false
  when: >-
    manager_watches.ours | length > 0
    or inventory_hostname in query('lossless.mysql_ha.hosts', 'manager', optional=true, stand_in=false, skippable=true)
