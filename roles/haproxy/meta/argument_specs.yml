---
argument_specs:
  main:
    short_description: HAProxy with a writer and a reader endpoint for a semi-sync cluster
    description:
      - Runs one HAProxy instance for the cluster, with its own configuration and unit. An existing HAProxy service and its
        configuration are not touched.
      - The writer endpoint leads to the primary's write port. The reader endpoint leads to the replicas that are current,
        or else to the primary's write port.
      - A changed configuration is validated, then loaded without dropping connections. The role ends when both endpoints
        lead to a MySQL server.
    options: &options
      haproxy_state:
        description:
          - With V(absent), the cluster's instance is stopped and removed. The package stays.
        type: str
        choices: [present, absent]
      haproxy_cluster:
        description:
          - The name of the cluster and of the instance. The default is C(mysql_ha_cluster).
        type: str
      haproxy_members:
        description:
          - The database hosts, as the lookup C(lossless.mysql_ha.members) returns them.
        type: list
        elements: dict
      haproxy_listen_addresses:
        description:
          - The IPv4 and IPv6 addresses of both endpoints. V(0.0.0.0) and V(::) mean all addresses of that family.
          - When empty, loopback on an application host, and loopback plus C(mysql_ha_address) on any other host.
          - Set it in the inventory, from where the role C(server) adds these addresses to the server certificates.
        type: list
        elements: str
      haproxy_writer_port:
        description:
          - The port of the writer endpoint. The default is C(mysql_ha_haproxy_writer_port).
        type: int
      haproxy_reader_port:
        description:
          - The port of the reader endpoint. The default is C(mysql_ha_haproxy_reader_port).
        type: int
      haproxy_max_connections:
        description:
          - The maximum number of client connections of both endpoints together. Further clients wait.
        type: int
      haproxy_report_port:
        description:
          - The port of the read-only report from which the managers learn which members this host can reach.
          - V(-1) means the writer port plus 3310, which is 8310 by default. V(0) turns the report off.
        type: int
      haproxy_report_address:
        description:
          - The IP address of the report. When empty, it listens on all addresses, and the managers use C(mysql_ha_address).
        type: str
      haproxy_check_interval:
        description:
          - Seconds between health checks of the primary. Also the connect timeout of a check, so it must be well above the
            round-trip time to the database hosts.
          - The default is derived from C(mysql_ha_failure_timeout).
        type: float
      haproxy_check_failures:
        description:
          - Failed checks in a row after which the primary is marked down and its connections are closed.
          - The default is derived from C(mysql_ha_failure_timeout).
        type: int
      haproxy_max_replica_lag:
        description:
          - Seconds of replication lag above which a replica gets no new connections.
        type: float
      haproxy_dead_peer_timeout:
        description:
          - Seconds after which a connection to a database host that no longer responds is closed, where no health check
            closes it sooner.
        type: int
      haproxy_wait_for_primary:
        description:
          - About how many seconds a new connection waits while there is no primary. With V(0), it is closed at once.
        type: float
      haproxy_packages:
        description:
          - The packages of HAProxy and Python. With an empty list nothing is installed, and the user C(haproxy) must exist.
        type: list
        elements: str
      haproxy_program:
        description:
          - The path of C(haproxy), version 2.4 or later with systemd support.
        type: path
      haproxy_python:
        description:
          - The path of Python 3.9 or later, for the command C(mysql-ha-haproxy).
        type: path
      haproxy_verify_timeout:
        description:
          - Seconds to wait for both endpoints to work.
        type: int
  check:
    short_description: Only check that the instance can be deployed
    description:
      - Refuses invalid values, a port in use, members without a write port or health port, and an InnoDB Cluster. Changes
        nothing.
    options: *options
  verify:
    short_description: Only check that the deployed endpoints work
    description:
      - Connects through both endpoints, and to every member. Changes nothing.
    options: *options
  register:
    short_description: Only tell the managers where the proxies report
    description:
      - Writes the list of the inventory's HAProxy hosts to every manager host. Run it on any one host.
    options: *options
