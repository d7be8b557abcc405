---
- name: Take the steps that lose no data, until the cluster is healthy
  ansible.builtin.import_playbook: lossless.mysql_ha.repair
