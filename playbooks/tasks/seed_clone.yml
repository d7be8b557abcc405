---
# Clones new servers from the best donor, one at a time, and starts replication. They are not registered yet.
# Variables: seed_new (list), seed_members (list of members), seed_restored (a restored backup as donor instead of a
# member), seed_looks (dry run), seed_minds (the only refusal codes that fail the task).
# The loop items are names and the module hides its passwords, so the progress and the result can be shown.
- name: Clone the server and start replication # noqa: no-log-password
  lossless.mysql_ha.mysql_clone:
    recipient: "{{ seed_name }}"
    members: "{{ seed_members }}"
    donor: "{{ (lookup('lossless.mysql_ha.value', 'mysql_ha_donor') or omit) if seed_restored is not defined else omit }}"
    restored: "{{ seed_restored | default(omit) }}"
    expendable: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_expendable') }}"
    replicate: true
    data_bandwidth: "{{ query('lossless.mysql_ha.value', 'mysql_ha_clone_bandwidth') | reject('none') | first | default(omit) }}"
    free_bytes: "{{ hostvars[seed_name].seed_free_bytes | default(omit) }}"
    clone_user: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_clone_user') }}"
    clone_password: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_clone_password') }}"
    replication_user_prefix: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_replication_user_prefix') }}"
    replication_password: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_replication_password') }}"
    heartbeat_period: "{{ lookup('lossless.mysql_ha.derived', 'heartbeat_period') }}"
    replication_ca: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_replication_ca') }}"
  loop: "{{ seed_new }}"
  loop_control:
    loop_var: seed_name
  register: seed_cloned
  changed_when: seed_cloned is changed and seed_looks is not defined
  failed_when:
    - seed_cloned is failed
    - seed_minds is not defined
      or seed_cloned.evidence.reasons | default([]) | map(attribute='code') | intersect(seed_minds) | length > 0

- name: Show the steps taken
  ansible.builtin.debug:
    msg: "{{ seed_each.plan or seed_each.why }}"
  loop: "{{ seed_cloned.results }}"
  loop_control:
    loop_var: seed_each
    label: "{{ seed_each.seed_name }}"
  when: seed_each is not skipped and seed_looks is not defined
