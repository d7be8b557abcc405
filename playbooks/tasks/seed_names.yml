---
# Checks that the given names are database hosts. Variables: seed_new (list), seed_old (list, may be empty).
- name: Check that the names are database hosts of the inventory
  ansible.builtin.assert:
    that:
      - seed_new | length > 0
      - seed_unknown | length == 0
      - seed_new | intersect(seed_old) | length == 0
    fail_msg: >-
      {{ ('No new server was given. Add -e mysql_ha_new=NAME.' if seed_new | length == 0
          else 'Not in the inventory group ' ~ lookup('lossless.mysql_ha.value', 'mysql_ha_hosts') ~ ': ' ~ (seed_unknown | join(', '))
               ~ '. Add the server to that group first.' if seed_unknown | length > 0
          else 'The old and the new server have the same name. To rebuild a server under its name, run the playbook'
               ~ ' lossless.mysql_ha.site, which seeds it and registers it again.') }}
    quiet: true
  vars:
    seed_unknown: "{{ (seed_new + seed_old) | difference(query('lossless.mysql_ha.members') | map(attribute='name')) }}"

- name: Check that seeding from a backup is possible
  ansible.builtin.assert:
    that:
      - query('lossless.mysql_ha.hosts', 'backup', optional=true) | length > 0
      - not lookup('lossless.mysql_ha.value', 'mysql_ha_donor')
    fail_msg: >-
      mysql_ha_seed=backup requires a backup host (inventory group mysql_backup) and cannot be combined with
      mysql_ha_donor, which names a member. To clone a member instead, use -e mysql_ha_seed=clone. Nothing was changed.
    quiet: true
  when: lookup('lossless.mysql_ha.value', 'mysql_ha_seed') == 'backup'
