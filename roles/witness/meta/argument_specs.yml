---
# The defaults are in defaults/main.yml.
argument_specs:
  main:
    short_description: A witness, on its own host or beside a database server
    description:
      - Installs and starts the service. It follows no source until the role C(replication) registers it.
    options:
      witness_cluster:
        description:
          - The name of its cluster. A host is the witness of one cluster.
        type: str
      witness_port:
        description:
          - The port for its clients, which is also its port as a replication source.
        type: int
      witness_bind_address:
        description:
          - The address to listen on. The default is all addresses.
        type: str
      witness_directory:
        description:
          - The directory for its identity and its files. Commits wait for its disk.
        type: path
      witness_max_size:
        description:
          - The size of its files, in MiB, at which it stops acknowledging. It needs more than a few files only while
            a replica lags or is down.
        type: int
      witness_is_sidecar:
        description:
          - Whether it acknowledges in place of the database server on this host.
        type: bool
      witness_server_id:
        description:
          - Its server_id. That of a sidecar must be that of its database server.
        type: int
      witness_admin_user:
        description:
          - The administrator account.
        type: str
      witness_admin_password:
        description:
          - Its password.
        type: str
        no_log: true
      witness_manager_user:
        description:
          - The manager account.
        type: str
      witness_manager_password:
        description:
          - Its password.
        type: str
        no_log: true
      witness_keeper_user:
        description:
          - The keeper account. The witness also reads the database servers with it.
        type: str
      witness_keeper_password:
        description:
          - Its password.
        type: str
        no_log: true
      witness_monitor_user:
        description:
          - The monitoring account.
        type: str
      witness_monitor_password:
        description:
          - Its password.
        type: str
        no_log: true
      witness_reconcile_user:
        description:
          - The account of the rejoin service. It gives orders only to the sidecar on its own host.
        type: str
      witness_reconcile_password:
        description:
          - Its password.
        type: str
        no_log: true
      witness_replication_user_prefix:
        description:
          - The prefix of the replication account names, which end in the server_id.
        type: str
      witness_replication_password:
        description:
          - The password of those accounts.
        type: str
        no_log: true
      witness_discard_old_passwords:
        description:
          - Whether to stop accepting the previous password of each account.
        type: bool
        no_log: false
      witness_packages:
        description:
          - The packages to install.
        type: list
        elements: str
      witness_python:
        description:
          - The interpreter, Python 3.9 or later with PyMySQL.
        type: path
  remove:
    short_description: Remove a sidecar that is no longer used
    description:
      - Stops the service and deletes its configuration, once the role C(replication) has released it. Its files stay.
    options: {}
