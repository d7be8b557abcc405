---
bugfixes:
  - >-
    With ``mysql_ha_wait_for_replica_count`` of 3 or more, the proof counted on copies that MySQL does not guarantee.
    Such a k now counts as 2: a failover stops n-1 receivers, and a host, zone or city with three or more servers is no
    longer reported as survivable. If ``mysql_ha_survive`` names such a level, ``site`` now refuses until you move a server or
    remove the level.
