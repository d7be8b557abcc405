---
# The passwords and tokens of docs/variables.md, as a credential of AWX.
inputs:
  required: []
  fields:
    - {id: secret, label: mysql_ha_secret, type: string, secret: true}
    - {id: admin, label: mysql_ha_admin_password, type: string, secret: true}
    - {id: manager, label: mysql_ha_manager_password, type: string, secret: true}
    - {id: monitor, label: mysql_ha_monitor_password, type: string, secret: true}
    - {id: reconcile, label: mysql_ha_reconcile_password, type: string, secret: true}
    - {id: keeper, label: mysql_ha_keeper_password, type: string, secret: true}
    - {id: clone, label: mysql_ha_clone_password, type: string, secret: true}
    - {id: replication, label: mysql_ha_replication_password, type: string, secret: true}
    - {id: stream, label: mysql_ha_stream_password, type: string, secret: true}
    - {id: backup, label: mysql_ha_backup_password, type: string, secret: true}
    - {id: group, label: mysql_ha_group_password, type: string, secret: true}
    - {id: router, label: mysql_ha_router_password, type: string, secret: true}
    - {id: drill, label: mysql_ha_drill_password, type: string, secret: true}
    - {id: root, label: mysql_ha_root_password, type: string, secret: true}
    - {id: manager_token, label: mysql_ha_manager_token, type: string, secret: true}
    - {id: backup_token, label: mysql_ha_backup_token, type: string, secret: true}
    - {id: source, label: mysql_ha_source_password, type: string, secret: true}
injectors:
  extra_vars:
    mysql_ha_secret: "{{ secret }}"
    mysql_ha_admin_password: "{{ admin }}"
    mysql_ha_manager_password: "{{ manager }}"
    mysql_ha_monitor_password: "{{ monitor }}"
    mysql_ha_reconcile_password: "{{ reconcile }}"
    mysql_ha_keeper_password: "{{ keeper }}"
    mysql_ha_clone_password: "{{ clone }}"
    mysql_ha_replication_password: "{{ replication }}"
    mysql_ha_stream_password: "{{ stream }}"
    mysql_ha_backup_password: "{{ backup }}"
    mysql_ha_group_password: "{{ group }}"
    mysql_ha_router_password: "{{ router }}"
    mysql_ha_drill_password: "{{ drill }}"
    mysql_ha_source_password: "{{ source }}"
    mysql_ha_root_password: "{{ root }}"
    mysql_ha_manager_token: "{{ manager_token }}"
    mysql_ha_backup_token: "{{ backup_token }}"
