---
- name: Install or update HAProxy
  ansible.builtin.import_playbook: lossless.mysql_ha.haproxy
