---
minor_changes:
  - mysql_replication - tables without a primary key are supported with semi-sync, with a warning from 10,000 rows.
    ``dissolve_cluster`` accepts them too.
bugfixes:
  - mysql_replication - a table in another engine than InnoDB made ``site`` and ``rejoin`` refuse a deployed cluster, even in an outage. It
    is now a warning, and prevents only a first deployment or a clone.
  - playbooks - database hosts with different values of ``mysql_ha_cluster`` were merged into one cluster. They are now refused.
  - server role - a missing or different CA silently replaced all certificates, and verifying clients could no longer connect. That now
    needs ``server_tls_replace_ca``.
  - manager - the advice for blocked commits includes ending a global read lock.
  - router role - a client without TLS could not log in with ``caching_sha2_password``, which needs an RSA key on Router. On existing
    hosts, delete ``/etc/lossless-mysql-ha/router/key.pem`` and run ``router``.
