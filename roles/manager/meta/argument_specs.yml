---
# The defaults are in defaults/main.yml.
# Options that hold dictionaries have no no_log: Ansible would mask each of their values everywhere, even a one-letter
# zone.
argument_specs:
  main:
    short_description: The manager, which provides automatic failover
    description:
      - Installs the manager and its CLI, C(mysql-ha), on a host that is not a database host. The manager monitors any
        number of clusters, fails over when a primary is lost, and shows their status and history.
      - The manager validates its configuration before the old file is replaced. Managers whose files changed are
        restarted one host at a time, and never during a failover.
      - Several managers may monitor the same clusters; the cluster lock on the servers lets only one of them act.
    options:
      manager_clusters:
        description:
          - The clusters to monitor; by default the inventory's cluster. C(name) and C(members) are required. Any
            other cluster key of the manager's configuration file is allowed. Omitted keys default to
            O(manager_cluster_defaults), then to the account variables below.
        type: list
        elements: dict
      manager_cluster_defaults:
        description:
          - Default keys for all clusters, such as C(cooldown), C(hooks), C(thresholds) and C(maintenance).
        type: dict
      manager_forget_clusters:
        description:
          - Whether the manager on this host stops monitoring clusters that are not in O(manager_clusters). With
            V(false), which the playbook C(site) sets, the role fails instead and leaves the manager unchanged.
        type: bool
      manager_user:
        description:
          - The account for monitoring and failover (duty V(manager)).
        type: str
      manager_password:
        description:
          - The password of that account.
        type: str
        required: true
        no_log: true
      manager_ca_cert:
        description:
          - The CA file on the manager's host that verifies the servers' certificates.
        type: path
      manager_replication_user_prefix:
        description:
          - The prefix of the replication account names, which end in the server_id.
        type: str
      manager_replication_password:
        description:
          - The password of the replicas' accounts.
        type: str
        required: true
        no_log: true
      manager_replication_ca:
        description:
          - The CA file on the replicas that verifies their source's certificate.
        type: path
      manager_tick:
        description:
          - Seconds between polls of each member.
          - The default is derived from C(mysql_ha_failure_timeout).
        type: float
      manager_dry_run:
        description:
          - Whether the manager only reports what it would do.
        type: bool
      manager_recoveries_at_once:
        description:
          - The maximum number of concurrent failovers.
        type: int
      manager_journal_directory:
        description:
          - The directory of the failover journals. C(mysql_failover) on this host uses it too, so either can resume a
            failover that the other started. It is shared with the group C(lossless-mysql-ha); a module that does not
            run as root must run as a member of that group.
        type: path
      manager_listen_address:
        description:
          - The listen address of the HTTP service, which uses plain HTTP. For access from other hosts, prefer
            O(manager_https_address).
        type: str
      manager_listen_port:
        description:
          - The port of the HTTP service.
        type: int
      manager_token:
        description:
          - A shared token for changes. Without any token, the service is read-only over TCP. C(mysql-ha) on the
            manager's host never needs a token.
        type: str
        no_log: true
      manager_tokens:
        description:
          - Tokens for changes, by the name of their holder, which the history records. Each has at least 16 characters.
        type: dict
      manager_https_address:
        description:
          - The address on which the same service listens with TLS, such as V(0.0.0.0). If empty, it does not.
        type: str
      manager_https_port:
        description:
          - The port for TLS.
        type: int
      manager_tls_names:
        description:
          - Names and addresses for the manager's certificate, besides those of its host.
        type: list
        elements: str
      manager_packages:
        description:
          - The packages that the manager needs. The default depends on the operating system.
        type: list
        elements: str
      manager_python:
        description:
          - The Python interpreter (3.9 or later, with PyMySQL) of the service. The default depends on the operating
            system.
        type: path
      manager_start_timeout:
        description:
          - Seconds to wait for the manager's first poll after a start, and for a running failover to end before a
            restart.
        type: int
  backup_host:
    short_description: Tell a host's manager where the backup catalogue is
    description:
      - Changes no other setting, and does not start a stopped manager. A manager that is installed later uses it too.
    options: {}
  watched:
    short_description: List the clusters that a host's manager monitors
    description:
      - Sets the fact C(manager_watches). C(ours) lists the monitored clusters that are in O(manager_clusters), and
        C(others) the rest. Both are empty if no manager is installed. Changes nothing.
    options:
      manager_clusters:
        description:
          - As above.
        type: list
        elements: dict
