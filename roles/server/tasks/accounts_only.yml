---
# Entry point: creates the accounts without running the rest of the role, for example when a member is added.
- name: Accounts | Load the variables
  ansible.builtin.import_tasks: variables.yml

- name: Accounts | Create the missing accounts
  ansible.builtin.import_tasks: accounts.yml
