---
# Finds the primary with the mysql client. Sets molecule_primary on every host.
- name: Read read_only
  ansible.builtin.command:
    argv: [mysql, --batch, --skip-column-names, --execute, "SELECT @@read_only"]
  register: read_only
  changed_when: false

- name: Record the primary
  ansible.builtin.set_fact:
    molecule_primary: >-
      {{ ansible_play_hosts_all | map('extract', hostvars) | selectattr('read_only.stdout', 'equalto', '0')
         | map(attribute='inventory_hostname') | first }}
