---
- name: Upgrade to the latest release of the MySQL series
  ansible.builtin.import_playbook: lossless.mysql_ha.upgrade
