---
major_changes:
  - >-
    switchover - changed default - the old primary is drained. New connections wait, and sessions end between their transactions.
    Readers no longer cause a refusal, and ``mysql_ha_long_writers`` waits for long writers or ends them. The keeper's account
    gets ``FLUSH_TABLES``, and hosts with a VIP get the package ``nftables``.
  - >-
    haproxy and vip roles - changed default - new connections wait for about 15 s while there is no primary.
    ``haproxy_wait_for_primary=0`` restores the old behaviour of HAProxy.
  - >-
    vip role - changed default - when the lease lapses, connections are suspended for up to 1 s before they are reset, and the VIP
    stays on its interface meanwhile. A restart of the keeper keeps them. The update to this release still resets them once.
minor_changes:
  - switchover - changed default - the target warms its buffer pool first, for at most ``mysql_ha_warm_up_timeout`` (30 s).
  - >-
    rolling_restart, upgrade and site - changed default - a semi-sync replica lets its readers finish before its restart, for at most
    ``mysql_ha_drain_timeout`` (5 minutes). ``mysql-ha-drain`` does the same by hand.
  - mysql-ha - changed default - it waits 10 minutes instead of 5 for a switchover, a failover or a member operation.
  - router role - ``mysql_ha_connection_sharing`` shares server connections. With semi-sync it deploys Router, and idle connections survive.
  - monitoring - a new playbook that writes a Prometheus scrape configuration, and deploys mysqld_exporter (``mysql_ha_exporter_port``).
bugfixes:
  - vip role - a client that reconnected just as the VIP was released could wait for a reply until its own timeout.
