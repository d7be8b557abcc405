---
# Takes the old server out of service in the membership record; with replace_check, only checks that this is possible.
# Refused for the primary, and if fewer than k semi-sync replicas would remain.
- name: "Take the old server out of service: {{ lookup('lossless.mysql_ha.value', 'mysql_ha_old') ~ (' (dry run)' if replace_check else '') }}"
  lossless.mysql_ha.mysql_member:
    name: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_old') }}"
    state: out_of_service
    reason: replaced by {{ lookup('lossless.mysql_ha.value', 'mysql_ha_new') | join(', ') }}
    replication_user_prefix: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_replication_user_prefix') }}"
    replication_password: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_replication_password') }}"
    heartbeat_period: "{{ lookup('lossless.mysql_ha.derived', 'heartbeat_period') }}"
  check_mode: "{{ true if replace_check else ansible_check_mode }}"
  register: replace_taken_out
  failed_when: replace_taken_out is failed and replace_taken_out.code | default('') != 'member_not_registered'
  changed_when: not replace_check and replace_taken_out.changed
