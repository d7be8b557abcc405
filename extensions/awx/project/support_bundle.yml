---
- name: Collect the status, settings and logs of all hosts
  ansible.builtin.import_playbook: lossless.mysql_ha.support_bundle
