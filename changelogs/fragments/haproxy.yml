---
minor_changes:
  - >-
    haproxy - new role and playbook. HAProxy with a writer endpoint and a reader endpoint that skips lagging, unverified
    and delayed replicas. ``site`` installs it for the group ``mysql_haproxy``; ``add_replica`` and ``replace_server``
    update it without dropping connections.
  - server - the server certificates include the names and addresses of the HAProxy hosts.
