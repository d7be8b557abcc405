---
- name: Wipe the hosts
  ansible.builtin.import_playbook: ../shared/wipe.yml
