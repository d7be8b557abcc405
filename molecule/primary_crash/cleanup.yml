---
- name: Restore the lossless cluster
  ansible.builtin.import_playbook: ../shared/cleanup.yml
