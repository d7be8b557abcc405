---
# The defaults are in defaults/main.yml.
argument_specs:
  main:
    short_description: A MySQL server configured to lose no acknowledged transaction
    description:
      - Installs MySQL, issues certificates, writes the configuration, installs the guarded stop, performs a rolling
        restart of the replicas when needed, and creates the accounts.
    options:
      server_install_from:
        description:
          - The package source of MySQL. V(present) installs nothing and uses the existing installation.
        type: str
        choices:
          - distribution
          - mysql_repository
          - percona_repository
          - present
      server_packages:
        description:
          - The server packages. The default depends on the operating system and O(server_install_from).
        type: list
        elements: str
      server_python:
        description:
          - The Python interpreter (3.9 or later) of the services on the host. The default depends on the operating
            system.
        type: path
      server_python_packages:
        description:
          - The packages that provide Python, PyMySQL and openssl.
        type: list
        elements: str
      server_keyring:
        description:
          - V(file) configures C(component_keyring_file), for encrypted tablespaces. V(present) leaves the server's own
            keyring, if it has one.
        type: str
      server_keyring_file:
        description:
          - The file with the master keys. Put it into a directory of its own, on another disk than the data.
        type: path
      server_mysql_series:
        description:
          - The release series to install from the MySQL or Percona repository.
        type: str
      server_mysql_apt_uri:
        description:
          - Repository of MySQL for Debian and Ubuntu.
        type: str
      server_mysql_apt_suite:
        description:
          - Suite in that repository.
        type: str
      server_mysql_apt_component:
        description:
          - Component in that repository.
        type: str
      server_mysql_yum_baseurl:
        description:
          - Repository of MySQL for the RHEL family.
        type: str
      server_mysql_tools_yum_baseurl:
        description:
          - Repository of MySQL Router for the RHEL family. By default, it is next to the server's.
        type: str
      server_mysql_key:
        description:
          - URL or path of the key that signs the repository of MySQL.
        type: str
        no_log: false
      server_percona_product:
        description:
          - The product name in the repository of Percona.
        type: str
      server_percona_apt_uri:
        description:
          - Repository of Percona for Debian and Ubuntu.
        type: str
      server_percona_apt_suite:
        description:
          - Suite in that repository.
        type: str
      server_percona_yum_baseurl:
        description:
          - Repository of Percona for the RHEL family.
        type: str
      server_percona_telemetry_apt_uri:
        description:
          - Repository for Debian and Ubuntu of C(percona-telemetry-agent), a dependency of Percona Server. The
            agent's service is masked.
        type: str
      server_percona_telemetry_yum_baseurl:
        description:
          - The same for the RHEL family.
        type: str
      server_percona_key:
        description:
          - URL or path of the key that signs the repository of Percona.
        type: str
        no_log: false
      server_hosts:
        description:
          - The names of all database hosts of the cluster, including those outside this run.
        type: list
        elements: str
      server_id:
        description:
          - The C(server_id). The default is derived from the IPv4 address; the host variable C(mysql_ha_server_id)
            overrides it.
        type: int
      server_address:
        description:
          - The address at which replicas and the collection reach this server.
        type: str
      server_port:
        description:
          - The port for clients and replicas.
        type: int
      server_bind_address:
        description:
          - The addresses that the client port listens on. They must include the VIPs.
        type: str
      server_admin_port:
        description:
          - The admin port.
        type: int
      server_admin_address:
        description:
          - The one address that the admin port listens on.
        type: str
      server_datadir:
        description:
          - The data directory. For a server with existing data, set its current directory; the role moves nothing.
        type: path
      server_socket:
        description:
          - The Unix socket.
        type: path
      server_memory_fraction:
        description:
          - The fraction of the host's memory used for the buffer pool.
        type: float
      server_innodb_buffer_pool_size:
        description:
          - The size of the buffer pool.
        type: str
      server_innodb_redo_log_capacity:
        description:
          - The size of the redo log (8.0.30 and later).
        type: str
      server_max_connections:
        description:
          - The maximum number of client connections.
        type: int
      server_binlog_basename:
        description:
          - The base name of the binlog files. For a server with existing data, set its current name.
        type: str
      server_relay_log_basename:
        description:
          - The base name of the relay log files. For an existing replica, set its current name.
        type: str
      server_binlog_retention:
        description:
          - The binlog retention period, in seconds. It should cover at least the point-in-time recovery (PITR) window.
        type: int
      server_replica_parallel_workers:
        description:
          - The number of applier worker threads on a replica. By default four for each CPU, from 32 to 64.
          - A change restarts the applier, not mysqld.
        type: int
      server_settings:
        description:
          - Additional options for the section C([mysqld]). Options that a guarantee depends on are refused.
        type: dict
      server_acknowledgement:
        description:
          - The durability of an acknowledgement. V(disk) also survives a power failure of the replica; V(memory) does
            not, and is faster.
        type: str
        choices:
          - disk
          - memory
          - witness
      server_wait_for_replica_count:
        description:
          - The number of required acknowledgements (k) in the option file. The role C(replication) sets the effective
            value at run time.
        type: int
      server_require_secure_transport:
        description:
          - Whether every account, not only those of the collection, has to use TLS.
        type: bool
      server_restart_primary:
        description:
          - Whether a server that takes application writes may be restarted. It restarts read-only.
        type: bool
      server_restart_timeout:
        description:
          - The timeout for a restarted replica to resume replication, in seconds.
        type: float
      server_stop_patience:
        description:
          - Seconds that the guarded stop waits for acknowledgements before it kills application sessions.
        type: float
      server_stop_budget:
        description:
          - The time limit of the guarded stop, in seconds. If commits are still waiting then, it kills mysqld.
        type: float
      server_stop_timeout:
        description:
          - Seconds allowed for the clean shutdown that follows, before systemd kills mysqld.
        type: int
      server_cluster:
        description:
          - The name of the cluster, used in the manifests of rejoin archives and in the name of the cluster lock.
        type: str
      server_gate_patience:
        description:
          - The timeout of the pre-start check (gate), in seconds. After a crash it waits this long for the other
            servers to respond, then lets mysqld start without them. Time in which a failover is running does not count.
        type: float
      server_gate_settle:
        description:
          - Seconds that the pre-start check waits for a failover to become visible, when no other server is primary
            yet. Must exceed the time that a manager needs to detect a crash and promote a replica.
        type: float
      server_automatic_clone:
        description:
          - Whether an old primary or a semi-sync replica that has committed unacknowledged transactions archives them and is
            cloned without an operator. The clone account's password is then stored on the database hosts.
        type: bool
      server_pin_addresses:
        description:
          - Whether a service keeps the last known addresses of members with host names in C(/etc/hosts), so that a
            failover needs no name server.
        type: bool
      server_archive_directory:
        description:
          - The directory of the rejoin archives, where this server's unacknowledged transactions are saved before
            they are undone.
        type: path
      server_tls_ca_host:
        description:
          - The host that holds the certificate authority (CA) and its key.
        type: str
      server_tls_ca_days:
        description:
          - The validity of the CA certificate, in days.
        type: int
      server_tls_replace_ca:
        description:
          - Reissue the servers' certificates although their CA is missing on the CA host, or another one is there.
        type: bool
      server_tls_ca_subject:
        description:
          - The subject of the CA certificate.
        type: str
      server_tls_ca_cert:
        description:
          - The certificate of your own CA, as PEM text or as a path on the control node.
        type: str
      server_tls_cert:
        description:
          - Your own certificate for this server, as PEM text or as a path on the control node.
        type: str
      server_tls_key:
        description:
          - The key of that certificate, as PEM text or as a path on the control node.
        type: str
        no_log: true
      server_tls_days:
        description:
          - The validity of a server certificate, in days.
        type: int
      server_tls_renew_before:
        description:
          - A certificate that expires within this many days is renewed, without a restart.
        type: int
      server_tls_names:
        description:
          - Additional DNS names and IP addresses for the certificate.
        type: list
        elements: str
      server_tls_virtual_addresses:
        description:
          - The VIPs, which the certificate must name so that clients can verify it.
        type: list
        elements: str
      server_root_password:
        description:
          - The MySQL root password of an existing server, if it has one. It is used once, to create a
            socket-authenticated account for the host's root user, and is not changed. The host root user's
            C(~/.my.cnf) works too.
        type: str
        no_log: true
      server_discard_old_passwords:
        description:
          - Whether to discard the previous passwords. Until then, an account whose password was changed accepts both,
            so that no client is locked out.
        type: bool
        no_log: false
      server_account_host:
        description:
          - The host pattern from which the accounts may connect.
        type: str
      server_admin_user:
        description:
          - The account for the duty admin.
        type: str
      server_admin_password:
        description:
          - Its password.
        type: str
        required: true
        no_log: true
      server_manager_user:
        description:
          - The account for the duty manager.
        type: str
      server_manager_password:
        description:
          - Its password.
        type: str
        required: true
        no_log: true
      server_monitor_user:
        description:
          - The account for the duty monitor.
        type: str
      server_monitor_password:
        description:
          - Its password.
        type: str
        required: true
        no_log: true
      server_reconcile_user:
        description:
          - The account for the duty reconcile.
        type: str
      server_reconcile_password:
        description:
          - Its password.
        type: str
        required: true
        no_log: true
      server_keeper_user:
        description:
          - The account for the duty keeper.
        type: str
      server_keeper_password:
        description:
          - Its password.
        type: str
        required: true
        no_log: true
      server_clone_user:
        description:
          - The account for the duty clone.
        type: str
      server_clone_password:
        description:
          - Its password.
        type: str
        required: true
        no_log: true
      server_stream_user:
        description:
          - The account for the duty stream, used by the binlog archiver.
        type: str
      server_stream_password:
        description:
          - Its password. If empty, the account is not created.
        type: str
        no_log: true
      server_backup_user:
        description:
          - The account for the duty backup, which takes full backups.
        type: str
      server_backup_password:
        description:
          - Its password. If empty, the account is not created.
        type: str
        no_log: true
      server_innodb_cluster:
        description:
          - Whether to also create the InnoDB Cluster accounts.
        type: bool
      server_group_user:
        description:
          - The account for the duty group, which creates and repairs an InnoDB Cluster.
        type: str
      server_group_password:
        description:
          - Its password.
        type: str
        no_log: true
      server_router_user:
        description:
          - The account for the duty router.
        type: str
      server_router_password:
        description:
          - Its password. If empty, the account is not created.
        type: str
        no_log: true
      server_replication_user_prefix:
        description:
          - The prefix of the replication account names, which end in the server_id.
        type: str
      server_replication_password:
        description:
          - The password of the replicas' accounts.
        type: str
        required: true
        no_log: true
  preflight:
    short_description: Check that a host meets the requirements
    description:
      - Fails with the reason if the host or the variables are unsuitable. Changes nothing.
    options:
      server_install_from:
        description:
          - The package source of MySQL. V(present) installs nothing and uses the existing installation.
        type: str
        choices:
          - distribution
          - mysql_repository
          - percona_repository
          - present
      server_hosts:
        description:
          - The names of all database hosts of the cluster, including those outside this run.
        type: list
        elements: str
      server_id:
        description:
          - The C(server_id). The default is derived from the IPv4 address; the host variable C(mysql_ha_server_id)
            overrides it.
        type: int
      server_settings:
        description:
          - Additional options for the section C([mysqld]). Options that a guarantee depends on are refused.
        type: dict
      server_tls_ca_cert:
        description:
          - The certificate of your own CA, as PEM text or as a path on the control node.
        type: str
      server_tls_cert:
        description:
          - Your own certificate for this server, as PEM text or as a path on the control node.
        type: str
      server_tls_key:
        description:
          - The key of that certificate, as PEM text or as a path on the control node.
        type: str
        no_log: true
  applications:
    short_description: Create the applications' databases and users on the primary
    description:
      - Applies C(mysql_ha_databases) and C(mysql_ha_users). Needs the collection ansible.mysql or community.mysql.
    options: {}
  ca_step:
    short_description: Take one step of a CA rollover on the CA host
    description:
      - Used by the playbook C(rotate_ca), which deploys the result.
    options:
      server_ca_step:
        description:
          - V(trust), V(switch) or V(finish); or V(deployed), once every host has the result.
        type: str
        required: true
  ca_client:
    short_description: Install the CA certificate on a host that connects to the servers
    description:
      - Installs the certificate of the CA that signs the servers' certificates, at the same path as on the servers.
    options:
      server_tls_ca_host:
        description:
          - The host that holds the certificate authority (CA) and its key.
        type: str
      server_tls_ca_cert:
        description:
          - The certificate of your own CA, as PEM text or as a path on the control node.
        type: str
  certificate:
    short_description: Issue a certificate for an additional server on this host
    description:
      - Issues or installs a certificate in the same way as for the database servers, but without the VIPs. Used for a
        restored backup that serves as clone donor.
    options:
      server_certificate_directory:
        description:
          - The directory for C(cert.pem), C(key.pem) and C(ca.pem).
        type: path
        required: true
      server_certificate_group:
        description:
          - The group that may read the key.
        type: str
        required: true
      server_tls_ca_cert:
        description:
          - The certificate of your own CA, as PEM text or as a path on the control node.
        type: str
      server_tls_cert:
        description:
          - Your own certificate for this host, as PEM text or as a path on the control node.
        type: str
      server_tls_key:
        description:
          - The key of that certificate, as PEM text or as a path on the control node.
        type: str
        no_log: true
  update_certificate:
    short_description: Update only the certificate of a running server
    description:
      - Reissues the certificate if its names have changed or it expires soon, and loads it without a restart.
    options: {}
  library:
    short_description: Install the library of the services
    description:
      - Installs the collection's C(module_utils) where the services on this host import them. For the collection's
        own roles.
    options: {}
  names:
    short_description: Pin the addresses of the members on a host that connects to them
    description:
      - Installs the service C(lossless-mysql-ha-names). Does nothing if all members have IP addresses.
    options:
      server_pin_addresses:
        description:
          - Whether a service keeps the last known addresses of members with host names in C(/etc/hosts), so that a
            failover needs no name server.
        type: bool
  pymysql:
    short_description: Install PyMySQL on a host that connects to the servers
    description:
      - Installs PyMySQL for the system's Python on Debian and Ubuntu, if it is missing. Does nothing on other systems.
    options: {}

  packages:
    short_description: Install packages
    description:
      - Installs packages on any supported operating system. For the collection's own roles.
    options:
      server_install:
        description:
          - The names of the packages.
        type: list
        elements: str
        required: true
  programs:
    short_description: Install MySQL programs on a host that runs no server
    description:
      - Installs packages from the same source as the servers. A service that they bring along is disabled. For the
        collection's own roles.
    options:
      server_packages:
        description:
          - The names of the packages.
        type: list
        elements: str
        required: true
  accounts_only:
    short_description: Create only the accounts
    description:
      - Creates missing accounts on a running server, including those of new members. Configures, installs and
        restarts nothing.
    options: {}
  require_online:
    short_description: Fail unless the server is ONLINE in its replication group
    description:
      - Logs in through the socket, so it works while the inventory has passwords that the servers do not know yet.
    options: {}
  drain:
    short_description: Let the readers of a semi-sync replica finish before its restart
    description:
      - The replica fails its health check until mysqld has restarted. Waits for at most C(mysql_ha_drain_timeout).
    options: {}
  variables:
    short_description: Load only the names and paths of the operating system family
    description:
      - For tasks that work on a running server. Changes nothing.
    options: {}
  hold:
    short_description: Hold the packages of the server, or release them for an update
    description:
      - With C(mysql_ha_hold_packages=false), it removes the holds that it has set.
    options:
      server_hold_released:
        description: Release the packages until the next call.
        type: bool
      server_hold_same_series:
        description: Release them only if no repository offers another release series.
        type: bool
  upgrade_look:
    short_description: Report the installed and the available release
    description:
      - Refuses a different release series. Sets C(server_upgrade_due) and C(server_upgrade_release). Installs nothing.
    options: &upgrade
      server_upgrade_tasks:
        description:
          - The absolute path of a task file that installs the new release, for hosts that do not use a package
            repository. The tasks may stop mysqld or leave it running; it is restarted if the old release is still
            running afterwards.
        type: path
      server_packages:
        description:
          - The server packages. The default depends on the operating system and C(server_install_from).
        type: list
        elements: str
  upgrade_check:
    short_description: As upgrade_look, after the compatibility checks if a series is named
    description:
      - For a database host. Changes no server.
    options: *upgrade
  upgrade_install:
    short_description: Install the release that upgrade_look found
    description:
      - Does not check whether the server takes writes; C(upgrade) does.
    options: *upgrade
  upgrade:
    short_description: Upgrade a server that takes no writes to the latest release of its series
    description:
      - Installs the release, ensures that it is running, and waits until replication has resumed. Refuses a primary
        that takes writes.
    options: *upgrade
  start:
    short_description: Only start mysqld
    description:
      - Starts mysqld, and returns when it answers on its admin port. Configures and installs nothing.
    options: {}
