---
# Checks, before any server is changed, that this host can serve the latest backup as clone donor. Variable: seed_new.
- name: Ping the backup host
  ansible.builtin.ping:
  become: false
  ignore_unreachable: true
  register: seed_answer

- name: Check that the backup host is reachable
  ansible.builtin.assert:
    that: seed_answer.unreachable is not defined
    fail_msg: >-
      Cannot seed from a backup: {{ inventory_hostname }} is unreachable. To clone a member instead, use -e
      mysql_ha_seed=clone. Nothing was changed.
    quiet: true

- name: Look for the backup configuration
  ansible.builtin.stat:
    path: /etc/lossless-mysql-ha/backup/stream.json
    get_checksum: false
  register: seed_kept

- name: Check that backups are configured
  ansible.builtin.assert:
    that: seed_kept.stat.exists
    fail_msg: >-
      Cannot seed from a backup: {{ inventory_hostname }} has no backups yet. Run the playbook lossless.mysql_ha.backup,
      or clone a member instead with -e mysql_ha_seed=clone. Nothing was changed.
    quiet: true

- name: Create the directory for restored copies
  ansible.builtin.include_role:
    name: lossless.mysql_ha.backup
    tasks_from: place
  vars:
    backup_copy: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_restore_into') }}"

- name: Issue the clone donor's certificate
  ansible.builtin.include_role:
    name: lossless.mysql_ha.server
    tasks_from: certificate
  vars:
    server_certificate_directory: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_restore_into') | dirname }}/tls"
    server_certificate_group: lossless-mysql-backup

- name: Check that the clone donor can be started
  ansible.builtin.include_tasks:
    file: seed_donor.yml
    apply:
      check_mode: true
  vars:
    donor_state: present
