---
# The defaults are in defaults/main.yml.
argument_specs:
  main:
    short_description: The keeper (fencing agent), which routes clients to the primary by a VIP, a write port or a hook
    description:
      - Installs the keeper on a database host. On the primary it writes the heartbeat that a failover's proof needs.
        While that heartbeat is acknowledged, it holds the VIPs and keeps the write port open. It fences a primary
        that was replaced.
      - Installs the HTTP health checks for load balancers.
      - Checks first that the ports are free, that the VIPs belong to the interface's subnet and are not in use, and
        that the durations are consistent.
      - Run it on all database hosts of a cluster in one play. Keepers that have to be restarted are restarted one
        after the other, the primary's last.
    options:
      vip_addresses:
        description:
          - The VIPs, IPv4 and IPv6, alone or with a prefix length. All stay with the primary. May be empty.
        type: list
        elements: str
      vip_mode:
        description:
          - C(layer2) moves the VIPs by ARP and neighbour discovery. C(routed) puts them on a dummy interface, from
            which a routing daemon announces them.
        type: str
      vip_write_port:
        description:
          - The TCP port that leads to mysqld only while this host holds the lease; 0 for none.
        type: int
      vip_health_port:
        description:
          - The port of the HTTP health checks; 0 for none.
        type: int
      vip_health_address:
        description:
          - The address on which the health checks listen. Empty for all addresses.
        type: str
      vip_hook:
        description:
          - A program (absolute path) and its arguments, run on the host that has taken the lease, to update DNS or a
            cloud API. It is retried until it succeeds. Keep secrets in files, not in the arguments.
        type: list
        elements: str
      vip_hook_timeout:
        description:
          - Seconds after which a run of the hook is killed and counts as failed.
        type: float
      vip_hook_interval:
        description:
          - Seconds between repetitions of a hook that has succeeded; 0 for no repetition.
        type: float
      vip_mysql_client_port:
        description:
          - The client port of the local server, to which the write port leads.
        type: int
      vip_interface:
        description:
          - The interface for the VIPs. If empty, the one whose subnet contains each VIP; for routed VIPs, C(mysqlha0).
        type: str
      vip_mysql_host:
        description:
          - The address at which the local server listens on its admin port; its certificate must name it.
        type: str
      vip_mysql_port:
        description:
          - The admin port of the local server.
        type: int
      vip_keeper_user:
        description:
          - The keeper's account.
        type: str
      vip_keeper_password:
        description:
          - The password of that account.
        type: str
        required: true
        no_log: true
      vip_ca_cert:
        description:
          - The CA file on this host that verifies the server's certificate.
        type: path
      vip_self_fence:
        description:
          - Whether the keeper kills application sessions while the primary has no lease, and takes a demoted primary
            offline. Otherwise it only releases the VIPs.
        type: bool
      vip_restart_deposed:
        description:
          - Whether the keeper restarts mysqld on a demoted (deposed) primary, ten seconds after taking it offline, so
            that it rejoins as a replica. Applies only if the unit has the pre-start check of the role C(server).
        type: bool
      vip_spared_users:
        description:
          - Accounts whose sessions are never killed, in addition to those of the keeper and the replicas.
        type: list
        elements: str
      vip_replication_user_prefix:
        description:
          - The prefix of the replication account names. Their sessions are never killed.
        type: str
      vip_tick:
        description:
          - Seconds between the keeper's polls of the local server during a change of role, or while a heartbeat is late.
        type: float
      vip_heartbeat_interval:
        description:
          - Seconds between two heartbeats of the primary.
          - The default is derived from C(mysql_ha_failure_timeout).
        type: float
      vip_lease:
        description:
          - Seconds for which an acknowledged heartbeat entitles the host to hold the VIPs, counted from before it was
            sent.
          - The default is derived from C(mysql_ha_failure_timeout).
        type: float
      vip_probe_wait:
        description:
          - Seconds to wait for a reply to the address probe before a VIP is taken.
        type: float
      vip_failover_notice:
        description:
          - The minimum time, in seconds, that a primary must be unreachable before any failover may start. Must
            exceed C(vip_lease + vip_tick).
          - The default is derived from C(mysql_ha_failure_timeout).
        type: float
      vip_watchdog:
        description:
          - The systemd watchdog timeout of the keeper, in seconds.
          - The default is derived from C(mysql_ha_failure_timeout).
        type: int
      vip_packages:
        description:
          - The packages that the keeper needs. The default depends on the operating system.
        type: list
        elements: str
      vip_python:
        description:
          - The Python interpreter (3.9 or later, with PyMySQL) of the service. The default depends on the operating
            system.
        type: path
      vip_verify_timeout:
        description:
          - The timeout for the keeper to write its status after a start, in seconds.
        type: int
  check:
    short_description: Check the ports, the VIPs and the hook
    description:
      - Fails if this host could not run the keeper as configured. Installs the tools that the checks need, and
        changes nothing else. Takes the variables of C(main).
