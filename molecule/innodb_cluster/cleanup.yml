---
- name: Convert back to semi-sync for the other scenarios
  ansible.builtin.import_playbook: lossless.mysql_ha.dissolve_cluster
