---
# The defaults are in defaults/main.yml, next to where they come from.
argument_specs:
  main:
    short_description: Lossless replication between the members
    description:
      - Makes the members one primary with replicas that acknowledge every commit, by one call of the module
        C(mysql_replication). Runs once, on a control host.
    options:
      replication_cluster:
        description:
          - The name of the cluster. Runs on the same name exclude each other.
        type: str
      replication_members:
        description:
          - Every server of the cluster, as the modules take them. The playbooks compute the list from the inventory.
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
              - The failure domain inside its city that the server stands in.
            type: str
            default: ""
          city:
            description:
              - The city that the server stands in.
            type: str
            default: ""
          priority:
            description:
              - Among equals the server with the highest priority becomes the first primary.
            type: int
            default: 100
          acknowledges:
            description:
              - Whether the server's acknowledgement counts while it is a replica.
            type: bool
            default: true
          replication_delay:
            description:
              - Seconds by which the server applies transactions late. A delayed replica does not acknowledge.
            type: int
            default: 0
          never_promote:
            description:
              - Whether the server is excluded from elections and switchovers.
            type: bool
            default: false
      replication_admin_user:
        description:
          - The administrator's account on every server, made by the role server.
        type: str
      replication_admin_password:
        description:
          - Its password.
        type: str
        no_log: true
      replication_ca_cert:
        description:
          - The file on the control host with the certificate of the authority that signed the servers' certificates.
        type: path
      replication_connect_timeout:
        description:
          - Seconds for connecting to a server.
        type: float
      replication_primary:
        description:
          - The server to be primary when all servers are new. It never moves a primary.
        type: str
      replication_acknowledgements:
        description:
          - How many replicas must have a commit before it is acknowledged (k).
        type: int
      replication_acknowledgement:
        description:
          - What an acknowledgement means. V(disk) survives the power loss of the replica too, V(memory) is faster.
        type: str
        choices:
          - disk
          - memory
      replication_survive:
        description:
          - What must be survivable without loss; refused when O(replication_acknowledgements) is too small for it.
        type: list
        elements: str
        choices:
          - host
          - zone
          - city
      replication_expendable:
        description:
          - Names of servers whose data may be wiped and replaced by a clone if they cannot follow as they are.
        type: list
        elements: str
      replication_user_prefix:
        description:
          - The replicas' accounts are named by this and their server_id.
        type: str
      replication_password:
        description:
          - The password of the replicas' accounts.
        type: str
        no_log: true
      replication_ca:
        description:
          - The file with the authority's certificate on the database hosts.
        type: path
      replication_clone_user:
        description:
          - The account by which an empty server is seeded from another one.
        type: str
      replication_clone_password:
        description:
          - Its password.
        type: str
        no_log: true
      replication_heartbeat_period:
        description:
          - Seconds between the replication heartbeats.
        type: float
      replication_connect_retry:
        description:
          - Seconds after which a replica tries again to reach its source.
        type: int
      replication_statement_timeout:
        description:
          - Seconds for one statement, or for looking at one server.
        type: float
      replication_receiver_timeout:
        description:
          - Seconds for a replica to connect to its source.
        type: float
      replication_stall_timeout:
        description:
          - Seconds without any progress after which a replica that should catch up counts as stuck.
        type: float
      replication_clone_timeout:
        description:
          - Seconds for copying one server.
        type: float
      replication_restart_timeout:
        description:
          - Seconds for a cloned server to come back.
        type: float
  preflight:
    short_description: What would be done, and what would keep it from being done
    description:
      - The same call in check mode. Changes nothing; fails with all reasons when convergence would be refused.
    options:
      replication_cluster:
        description:
          - The name of the cluster. Runs on the same name exclude each other.
        type: str
      replication_members:
        description:
          - Every server of the cluster, as the modules take them. The playbooks compute the list from the inventory.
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
              - The failure domain inside its city that the server stands in.
            type: str
            default: ""
          city:
            description:
              - The city that the server stands in.
            type: str
            default: ""
          priority:
            description:
              - Among equals the server with the highest priority becomes the first primary.
            type: int
            default: 100
          acknowledges:
            description:
              - Whether the server's acknowledgement counts while it is a replica.
            type: bool
            default: true
          replication_delay:
            description:
              - Seconds by which the server applies transactions late. A delayed replica does not acknowledge.
            type: int
            default: 0
          never_promote:
            description:
              - Whether the server is excluded from elections and switchovers.
            type: bool
            default: false
      replication_admin_user:
        description:
          - The administrator's account on every server, made by the role server.
        type: str
      replication_admin_password:
        description:
          - Its password.
        type: str
        no_log: true
      replication_ca_cert:
        description:
          - The file on the control host with the certificate of the authority that signed the servers' certificates.
        type: path
      replication_connect_timeout:
        description:
          - Seconds for connecting to a server.
        type: float
      replication_primary:
        description:
          - The server to be primary when all servers are new. It never moves a primary.
        type: str
      replication_acknowledgements:
        description:
          - How many replicas must have a commit before it is acknowledged (k).
        type: int
      replication_acknowledgement:
        description:
          - What an acknowledgement means. V(disk) survives the power loss of the replica too, V(memory) is faster.
        type: str
        choices:
          - disk
          - memory
      replication_survive:
        description:
          - What must be survivable without loss; refused when O(replication_acknowledgements) is too small for it.
        type: list
        elements: str
        choices:
          - host
          - zone
          - city
      replication_expendable:
        description:
          - Names of servers whose data may be wiped and replaced by a clone if they cannot follow as they are.
        type: list
        elements: str
      replication_user_prefix:
        description:
          - The replicas' accounts are named by this and their server_id.
        type: str
      replication_password:
        description:
          - The password of the replicas' accounts.
        type: str
        no_log: true
      replication_ca:
        description:
          - The file with the authority's certificate on the database hosts.
        type: path
      replication_clone_user:
        description:
          - The account by which an empty server is seeded from another one.
        type: str
      replication_clone_password:
        description:
          - Its password.
        type: str
        no_log: true
      replication_heartbeat_period:
        description:
          - Seconds between the replication heartbeats.
        type: float
      replication_connect_retry:
        description:
          - Seconds after which a replica tries again to reach its source.
        type: int
      replication_statement_timeout:
        description:
          - Seconds for one statement, or for looking at one server.
        type: float
      replication_receiver_timeout:
        description:
          - Seconds for a replica to connect to its source.
        type: float
      replication_stall_timeout:
        description:
          - Seconds without any progress after which a replica that should catch up counts as stuck.
        type: float
      replication_clone_timeout:
        description:
          - Seconds for copying one server.
        type: float
      replication_restart_timeout:
        description:
          - Seconds for a cloned server to come back.
        type: float
