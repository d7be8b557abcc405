---
# Name the new primary instead of using auto, so that the second run finds the desired state and changes nothing.
- name: Promote a replica
  ansible.builtin.import_playbook: lossless.mysql_ha.failover
  vars:
    molecule_old_primary_file: "{{ lookup('ansible.builtin.env', 'MOLECULE_EPHEMERAL_DIRECTORY') }}/old_primary"
    mysql_ha_primary: >-
      {{ groups.mysql | reject('eq', lookup('ansible.builtin.file', molecule_old_primary_file)) | first }}
