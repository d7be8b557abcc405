---
# New servers become copies of the best donor and follow the primary, one after the other; nobody counts on them yet.
# Variables: seed_new (list), seed_members (list of members); seed_restored (instead of a member), seed_looks (only look),
# seed_minds (the codes of those refusals that count already).
# The loop's items are names, and the module keeps its passwords to itself, so its lines and its result can be shown.
- name: Clone, and let it follow # noqa: no-log-password
  lossless.mysql_ha.mysql_clone:
    recipient: "{{ seed_name }}"
    members: "{{ seed_members }}"
    donor: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_donor') if seed_restored is not defined else omit }}"
    restored: "{{ seed_restored | default(omit) }}"
    expendable: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_expendable') }}"
    replicate: true
    data_bandwidth: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_clone_bandwidth') }}"
    free_bytes: "{{ hostvars[seed_name].seed_free_bytes | default(omit) }}"
    clone_user: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_clone_user') }}"
    clone_password: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_clone_password') }}"
    replication_user_prefix: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_replication_user_prefix') }}"
    replication_password: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_replication_password') }}"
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

- name: What was done
  ansible.builtin.debug:
    msg: "{{ seed_each.plan or seed_each.why }}"
  loop: "{{ seed_cloned.results }}"
  loop_control:
    loop_var: seed_each
    label: "{{ seed_each.seed_name }}"
  when: seed_each is not skipped and seed_looks is not defined
