---
major_changes:
  - >-
    ``mysql_ha_standby_city`` makes a city an asynchronous standby. The playbook ``move_city`` moves the primary there without
    loss, ``promote_standby`` promotes it by force, and ``rejoin_city`` reports the lost rows and rejoins the other city.
  - The playbook ``last_server`` lets any one surviving server take writes alone, until a replica has caught up.
minor_changes:
  - After an unproven promotion, ``rejoin_city`` and ``rejoin`` also report the lost rows that a witness or sidecar has.
  - The status shows the RPO of the standby city, as do ``mysql_ha_cluster_standby_rpo_seconds`` and the alert ``StandbyBehind``.
  - The keeper of a primary asks every server for its term once a second, and fences its own after a forced promotion.
