---
bugfixes:
  - >-
    server role - a running server with its own configuration can be adopted. Reloading the certificate of its missing
    admin interface failed with error 3888.
  - >-
    server role - replicas are restarted before the primary. With ``mysql_ha_restart_primary``, servers were restarted
    in inventory order.
  - >-
    server role - a server with the deprecated plugins ``rpl_semi_sync_master`` or ``rpl_semi_sync_slave`` is refused
    before any change. It was restarted and failed to start.
  - >-
    server and haproxy roles - check mode no longer fails on a host without a package index.
