---
minor_changes:
  - Semi-sync replicas, witnesses and clones connect to the admin port, so that clients which fill ``max_connections`` cannot block
    a failover, a rejoin or a backup. ``site`` grants ``SERVICE_CONNECTION_ADMIN`` to their accounts, and re-points the replicas. Check
    firewall and traffic rules that identify replication by port 3306.
  - server role - if members have host names, the new service ``lossless-mysql-ha-names`` keeps their addresses in ``/etc/hosts``, so
    that a failover does not depend on DNS. Set ``server_pin_addresses`` to false to turn it off.
security_fixes:
  - Any MySQL account could block a failover, or fake a keeper's signal, by taking a named lock. A run now kills such sessions. Run
    ``site`` to give the accounts of the manager and the keeper the read access that this needs.
bugfixes:
  - A failover that was killed while a replica fetched its backlog was refused with ``unsafe_settings`` when it was run again.
  - manager - the first poll could report members as unreachable whose login had not finished yet.
