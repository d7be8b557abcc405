---
- name: Drain the readers
  ansible.builtin.include_role:
    name: lossless.mysql_ha.server
    tasks_from: drain

- name: Check again that this host may go down
  ansible.builtin.import_tasks: restart_guard.yml
