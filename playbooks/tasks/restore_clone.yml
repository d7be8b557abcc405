---
# One round of cloning. Variable: restore_round, the donor of each recipient; empty for the backup host.
- name: Clone this round's members
  when: inventory_hostname in restore_round
  block:
    - name: Clone the restored data
      lossless.mysql_ha.mysql_restore_member:
        state: cloned
        checkpoint: "{{ restore_donor.checkpoint }}"
        donor:
          name: "{{ restore_member or 'the backup on ' ~ restore_source }}"
          host: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_address', host=restore_member or restore_source) }}"
          port: >-
            {{ lookup('lossless.mysql_ha.value', 'mysql_ha_port', host=restore_member) if restore_member
               else lookup('lossless.mysql_ha.value', 'mysql_ha_seed_port') }}
        clone_user: "{{ server_clone_user }}"
        clone_password: "{{ server_clone_password | string }}"
        replication_ca: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_replication_ca') }}"
        data_bandwidth: "{{ query('lossless.mysql_ha.value', 'mysql_ha_clone_bandwidth') | reject('none') | first | default(omit) }}"
      module_defaults:
        lossless.mysql_ha.mysql_restore_member: "{{ restore_member_defaults }}"
      vars:
        ansible_python_interpreter: "{{ server_python }}"
        restore_member: "{{ restore_round[inventory_hostname] }}"
      register: restore_cloned

    - name: Record the new server
      ansible.builtin.set_fact:
        restore_new_state: "{{ restore_cloned.host }}"
