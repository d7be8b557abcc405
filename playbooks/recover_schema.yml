---
# Restores a whole schema to a point in time, into a staging schema on the primary, and compares it with the live schema.
#   -e mysql_ha_restore_schema=hr -e mysql_ha_restore_before=<uuid:number>     or _until, _through, as point_in_time
# Any further action needs a second run that names it:
#   -e mysql_ha_restore_schema=hr -e mysql_ha_recover_action=swap              makes its tables, routines, views and events live
#                                                         ...=merge, export, discard
- name: Recover whole schemas
  ansible.builtin.import_playbook: recover_table.yml
  vars:
    recover_whole_schemas: true
