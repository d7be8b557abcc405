---
- name: Migrate a server outside the inventory into the cluster
  ansible.builtin.import_playbook: lossless.mysql_ha.migrate_in
