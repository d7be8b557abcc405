---
# Clones new servers from the latest backup. They then replicate the binlog since that backup from the primary.
# Variables: as in seed_clone.yml. seed_backup_host.yml has already checked the backup host.
- name: Seed from the latest backup
  vars:
    seed_host: "{{ query('lossless.mysql_ha.hosts', 'backup') | first }}"
    seed_restored:
      name: "the backup on {{ seed_host }}"
      host: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_address', host=seed_host) }}"
      port: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_seed_port') }}"
      # The backup host can capture the password of any login, and has this one anyway.
      login_user: >-
        {{ hostvars[seed_host].backup_full_user | default('') or lookup('lossless.mysql_ha.value', 'mysql_ha_backup_user', host=seed_host) }}
      login_password: >-
        {{ hostvars[seed_host].backup_full_password | default('', true) | string
           or lookup('lossless.mysql_ha.value', 'mysql_ha_backup_password', host=seed_host) }}
      foretold: "{{ hostvars[seed_host].seed_donor.donor }}"
  block:
    - name: Check which servers need data and whether the backup suits them
      ansible.builtin.include_tasks:
        file: seed_clone.yml
        apply:
          check_mode: true
      vars:
        seed_looks: true

    - name: Start the latest backup as clone donor
      ansible.builtin.include_tasks: seed_donor.yml
      vars:
        donor_state: present
      when: seed_cloned.results | map(attribute='donor') | select | length > 0

    - name: Clone from the restored backup
      ansible.builtin.include_tasks: seed_clone.yml
  always:
    - name: Remove the clone donor
      ansible.builtin.include_tasks: seed_donor.yml
      vars:
        donor_state: absent
