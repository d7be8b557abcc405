---
breaking_changes:
  - >-
    The role ``haproxy`` requires HAProxy 2.4 or later, because an older one cannot compare the members' terms. On RHEL 8, install a
    newer HAProxy before you run ``site`` or ``haproxy``.
bugfixes:
  - >-
    After ``last_server``, an HAProxy that reached both sides sent the writes to the old primary, and they were lost. HAProxy and
    layer-2 VIPs now follow the newest term in every layout. Run ``site`` for this.
  - >-
    From 50 idle connections on, the keeper failed to reset the connections of the write port, and the sessions stayed on the server.
    The package ``conntrack`` is no longer needed.
  - A client that offers ECN got no reset from a VIP that was moving.
  - With SELinux, log directories outside the default paths were not labelled.
