---
- name: Rotate the passwords to those in the credential
  ansible.builtin.import_playbook: lossless.mysql_ha.change_passwords
