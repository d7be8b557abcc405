---
- name: Take one step of a CA rollover
  ansible.builtin.import_playbook: lossless.mysql_ha.rotate_ca
