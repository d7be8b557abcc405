---
# On the database hosts: deploys the servers, and gives them the restored data unless they have it.
- name: Load the server variables
  ansible.builtin.include_role:
    name: lossless.mysql_ha.server
    tasks_from: variables
    public: true

- name: Fence the old servers, restore the backup, and wipe the hosts
  ansible.builtin.include_tasks: restore_wipe.yml
  when: restore_seeds

- name: Deploy the MySQL servers
  ansible.builtin.include_role:
    name: lossless.mysql_ha.server
  vars:
    server_awaits_clone: "{{ restore_seeds }}"
    # The clone donor has a certificate of the current CA. The report says if that one is new.
    __server_follows_ca: "{{ restore_seeds }}"

- name: Clone the restored backup
  ansible.builtin.include_tasks: restore_seed.yml
  when: restore_seeds
