---
# The defaults are in defaults/main.yml.
argument_specs:
  main:
    short_description: Lossless replication between the members
    description:
      - Configures the members as one primary with semi-sync replicas that acknowledge every commit, with one call of
        the module C(mysql_replication). Runs once, on a control host.
    options:
      replication_cluster:
        description:
          - The name of the cluster. Runs with the same name are mutually exclusive.
        type: str
      replication_members:
        description:
          - Every server of the cluster, in the format of the modules' C(members) option. The playbooks derive the
            list from the inventory.
        type: list
        elements: dict
        options:
          name:
            description:
              - The name of the server in results and messages.
            type: str
            required: true
          host:
            description:
              - The address or name at which the control host and the replicas reach the server.
            type: str
            required: true
          port:
            description:
              - The admin port.
            type: int
            default: 33062
          replication_port:
            description:
              - The port at which replicas and clients connect.
            type: int
            default: 3306
          zone:
            description:
              - The server's failure domain within its city (region).
            type: str
            default: ""
          city:
            description:
              - The server's city (region).
            type: str
            default: ""
          priority:
            description:
              - Among otherwise equal servers, the one with the highest priority becomes the first primary.
            type: int
            default: 100
          acknowledges:
            description:
              - Whether the server is a semi-sync replica, whose acknowledgement counts, while it is not the primary.
            type: bool
            default: true
          replication_delay:
            description:
              - The replication delay, in seconds. A delayed replica is not a semi-sync replica.
            type: int
            default: 0
          standby:
            description: Whether it is in the standby city of the inventory. See C(docs/standby.md).
            type: bool
            default: false
          never_promote:
            description:
              - Whether the server is excluded from elections and switchovers.
            type: bool
            default: false
      replication_admin_user:
        description:
          - The administrator account on every server, created by the role C(server).
        type: str
      replication_admin_password:
        description:
          - Its password.
        type: str
        no_log: true
      replication_ca_cert:
        description:
          - The CA file on the control host that verifies the servers' certificates.
        type: path
      replication_connect_timeout:
        description:
          - The connect timeout, in seconds.
        type: float
      replication_primary:
        description:
          - The first primary, when all servers are new. It never moves an existing primary.
        type: str
      replication_acknowledgements:
        description:
          - How many replicas must have a commit before it is acknowledged (k).
        type: int
      replication_acknowledgement:
        description:
          - The durability of an acknowledgement. V(disk) also survives a power failure of the replica; V(memory) is
            faster. With V(witness), a sidecar witness acknowledges on disk in place of each replica.
        type: str
        choices:
          - disk
          - memory
          - witness
      replication_witness_port:
        description:
          - The port of the sidecar witnesses.
        type: int
      replication_witnesses:
        description:
          - The witnesses on their own hosts, in the format of the option C(witnesses) of C(mysql_replication).
        type: list
        elements: dict
      replication_survive:
        description:
          - The failure domains whose loss must not lose data. Refused if O(replication_acknowledgements) is too small
            for them.
        type: list
        elements: str
        choices:
          - host
          - zone
          - city
      replication_expendable:
        description:
          - The servers that may be overwritten by a clone if they cannot replicate from the primary with their
            current data.
        type: list
        elements: str
      replication_user_prefix:
        description:
          - The prefix of the replication account names, which end in the server_id.
        type: str
      replication_password:
        description:
          - The password of the replicas' accounts.
        type: str
        no_log: true
      replication_ca:
        description:
          - The CA file on the database hosts.
        type: path
      replication_clone_user:
        description:
          - The account that clones an empty server from another one.
        type: str
      replication_clone_password:
        description:
          - Its password.
        type: str
        no_log: true
      replication_heartbeat_period:
        description:
          - Seconds between the replication heartbeats.
          - The default is derived from C(mysql_ha_failure_timeout).
        type: float
      replication_connect_retry:
        description:
          - Seconds between a replica's attempts to reconnect to its source.
        type: int
      replication_statement_timeout:
        description:
          - The timeout for one statement, or for reading one server's state, in seconds.
        type: float
      replication_receiver_timeout:
        description:
          - The timeout for a replica to connect to its source, in seconds.
        type: float
      replication_stall_timeout:
        description:
          - Seconds without progress after which a replica that is catching up counts as stalled.
        type: float
      replication_clone_timeout:
        description:
          - The seconds for which a clone may make no progress.
        type: float
      replication_restart_timeout:
        description:
          - The timeout for a cloned server to restart, in seconds.
        type: float
  preflight:
    short_description: Show the planned changes and anything that prevents them
    description:
      - The same call in check mode. Changes nothing; fails with all reasons when convergence would be refused.
    options:
      replication_cluster:
        description:
          - The name of the cluster. Runs with the same name are mutually exclusive.
        type: str
      replication_members:
        description:
          - Every server of the cluster, in the format of the modules' C(members) option. The playbooks derive the
            list from the inventory.
        type: list
        elements: dict
        options:
          name:
            description:
              - The name of the server in results and messages.
            type: str
            required: true
          host:
            description:
              - The address or name at which the control host and the replicas reach the server.
            type: str
            required: true
          port:
            description:
              - The admin port.
            type: int
            default: 33062
          replication_port:
            description:
              - The port at which replicas and clients connect.
            type: int
            default: 3306
          zone:
            description:
              - The server's failure domain within its city (region).
            type: str
            default: ""
          city:
            description:
              - The server's city (region).
            type: str
            default: ""
          priority:
            description:
              - Among otherwise equal servers, the one with the highest priority becomes the first primary.
            type: int
            default: 100
          acknowledges:
            description:
              - Whether the server is a semi-sync replica, whose acknowledgement counts, while it is not the primary.
            type: bool
            default: true
          replication_delay:
            description:
              - The replication delay, in seconds. A delayed replica is not a semi-sync replica.
            type: int
            default: 0
          standby:
            description: Whether it is in the standby city of the inventory. See C(docs/standby.md).
            type: bool
            default: false
          never_promote:
            description:
              - Whether the server is excluded from elections and switchovers.
            type: bool
            default: false
      replication_admin_user:
        description:
          - The administrator account on every server, created by the role C(server).
        type: str
      replication_admin_password:
        description:
          - Its password.
        type: str
        no_log: true
      replication_ca_cert:
        description:
          - The CA file on the control host that verifies the servers' certificates.
        type: path
      replication_connect_timeout:
        description:
          - The connect timeout, in seconds.
        type: float
      replication_primary:
        description:
          - The first primary, when all servers are new. It never moves an existing primary.
        type: str
      replication_acknowledgements:
        description:
          - How many replicas must have a commit before it is acknowledged (k).
        type: int
      replication_acknowledgement:
        description:
          - The durability of an acknowledgement. V(disk) also survives a power failure of the replica; V(memory) is
            faster. With V(witness), a sidecar witness acknowledges on disk in place of each replica.
        type: str
        choices:
          - disk
          - memory
          - witness
      replication_witness_port:
        description:
          - The port of the sidecar witnesses.
        type: int
      replication_witnesses:
        description:
          - The witnesses on their own hosts, in the format of the option C(witnesses) of C(mysql_replication).
        type: list
        elements: dict
      replication_survive:
        description:
          - The failure domains whose loss must not lose data. Refused if O(replication_acknowledgements) is too small
            for them.
        type: list
        elements: str
        choices:
          - host
          - zone
          - city
      replication_expendable:
        description:
          - The servers that may be overwritten by a clone if they cannot replicate from the primary with their
            current data.
        type: list
        elements: str
      replication_user_prefix:
        description:
          - The prefix of the replication account names, which end in the server_id.
        type: str
      replication_password:
        description:
          - The password of the replicas' accounts.
        type: str
        no_log: true
      replication_ca:
        description:
          - The CA file on the database hosts.
        type: path
      replication_clone_user:
        description:
          - The account that clones an empty server from another one.
        type: str
      replication_clone_password:
        description:
          - Its password.
        type: str
        no_log: true
      replication_heartbeat_period:
        description:
          - Seconds between the replication heartbeats.
          - The default is derived from C(mysql_ha_failure_timeout).
        type: float
      replication_connect_retry:
        description:
          - Seconds between a replica's attempts to reconnect to its source.
        type: int
      replication_statement_timeout:
        description:
          - The timeout for one statement, or for reading one server's state, in seconds.
        type: float
      replication_receiver_timeout:
        description:
          - The timeout for a replica to connect to its source, in seconds.
        type: float
      replication_stall_timeout:
        description:
          - Seconds without progress after which a replica that is catching up counts as stalled.
        type: float
      replication_clone_timeout:
        description:
          - The seconds for which a clone may make no progress.
        type: float
      replication_restart_timeout:
        description:
          - The timeout for a cloned server to restart, in seconds.
        type: float
