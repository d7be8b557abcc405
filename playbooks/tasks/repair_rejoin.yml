---
# Rejoins a running server, as the playbook rejoin does.
- name: Rejoin the server on its host
  ansible.builtin.include_tasks:
    file: tasks/rejoin.yml
    apply:
      delegate_to: "{{ rejoin_name }}"
      become: true
  vars:
    rejoin_name: "{{ repair_step.members[0] }}"
