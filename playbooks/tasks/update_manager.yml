---
- name: Whether there is anything to look at
  ansible.builtin.include_tasks: foretold.yml

- name: Whether a manager watches it here
  ansible.builtin.include_role:
    name: lossless.mysql_ha.manager
    tasks_from: watched

- name: The manager
  ansible.builtin.include_role:
    name: lossless.mysql_ha.manager
  vars:
    manager_forget_clusters: false
  when: >-
    manager_watches.ours | length > 0
    or inventory_hostname in query('lossless.mysql_ha.hosts', 'manager', optional=true, stand_in=false, skippable=true)
