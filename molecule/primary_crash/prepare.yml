---
- name: Deploy a lossless cluster
  ansible.builtin.import_playbook: lossless.mysql_ha.site
