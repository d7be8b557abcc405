---
- name: Check write access to the failover journal
  ansible.builtin.include_tasks: as_root.yml
  vars:
    as_root_for: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_journal_directory') }}"

- name: Restore quorum and the primary, and rejoin every member that can join
  become: "{{ as_root }}"
  lossless.mysql_ha.mysql_cluster:
    state: recovered
    accept_data_loss: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_accept_data_loss') }}"
    expendable: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_expendable') }}"
    recovery_password: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_replication_password') }}"
    replication_ca: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_replication_ca') }}"
    journal_directory: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_journal_directory') }}"
  register: cluster_recovered

- name: Show the steps taken
  ansible.builtin.debug:
    msg: "{{ cluster_recovered.plan + (['zero loss ' ~ cluster_recovered.zero_loss] if cluster_recovered.zero_loss else []) }}"
