---
- name: Inject a fault into an InnoDB Cluster under load
  ansible.builtin.import_playbook: lossless.mysql_ha.cluster_drill
