---
# The defaults are in defaults/main.yml, next to where they come from.
argument_specs:
  main:
    short_description: A MySQL server that loses nothing it acknowledged
    description:
      - Installs MySQL, makes certificates, writes the configuration, guards the stop, restarts replicas one after the
        other when that is needed, and makes the accounts.
    options:
      server_install_from:
        description:
          - Where MySQL comes from. V(present) installs nothing and takes what is there.
        type: str
        choices:
          - distribution
          - mysql_repository
          - percona_repository
          - present
      server_packages:
        description:
          - The packages of the server. The default goes by the operating system and O(server_install_from).
        type: list
        elements: str
      server_python:
        description:
          - The Python (3.9 or later) of the services on the host. The default goes by the operating system.
        type: path
      server_python_packages:
        description:
          - Packages that bring Python, PyMySQL and openssl.
        type: list
        elements: str
      server_mysql_series:
        description:
          - The series to take from the repository of MySQL or Percona.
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
          - Repository for Debian and Ubuntu of C(percona-telemetry-agent), which Percona's server needs to be installed. The
            agent itself is kept from running.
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
          - The names of all database hosts of the cluster, those outside the run too.
        type: list
        elements: str
      server_id:
        description:
          - >-
            The number of this server. The default comes from its IPv4 address; C(mysql_ha_server_id) on the host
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
          - The addresses that the client port listens on. The virtual address has to be among them.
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
          - The data directory. On a server that has data, give the one it has; nothing is moved.
        type: path
      server_socket:
        description:
          - The Unix socket.
        type: path
      server_memory_fraction:
        description:
          - The part of the memory that the buffer pool gets.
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
          - How many client connections there may be.
        type: int
      server_binlog_basename:
        description:
          - The base name of the binary log files. On a server that has data, give the name it has.
        type: str
      server_relay_log_basename:
        description:
          - The base name of the relay log files. On a server that replicates already, give the name it has.
        type: str
      server_binlog_retention:
        description:
          - Seconds that the binary log is kept. At least the promise of point-in-time recovery.
        type: int
      server_replica_parallel_workers:
        description:
          - How many threads of a replica execute transactions.
        type: int
      server_settings:
        description:
          - Further options for the section C([mysqld]). Those that a promise rests on are refused by name.
        type: dict
      server_acknowledgement:
        description:
          - >-
            What an acknowledgement means. V(disk) survives the power loss of the replica too, V(memory) does not
            and is faster.
        type: str
        choices:
          - disk
          - memory
      server_wait_for_replica_count:
        description:
          - The number of acknowledgements in the file. Replication sets the number in force at run time.
        type: int
      server_require_secure_transport:
        description:
          - Whether every account, not only those of the collection, has to use TLS.
        type: bool
      server_restart_primary:
        description:
          - Whether a server that applications write on may be restarted. It comes back read-only.
        type: bool
      server_restart_timeout:
        description:
          - Seconds that a restarted replica may take until it replicates again.
        type: float
      server_stop_patience:
        description:
          - Seconds that a stop waits for acknowledgements before it ends the sessions of applications.
        type: float
      server_stop_budget:
        description:
          - Seconds after which a stop kills mysqld when commits still wait.
        type: float
      server_stop_timeout:
        description:
          - Seconds that the clean shutdown after that may take until systemd kills mysqld.
        type: int
      server_cluster:
        description:
          - Name of the cluster; it stands in the archives' manifests, and in the name of the cluster's lock.
        type: str
      server_gate_patience:
        description:
          - Seconds for which a start after a crash waits for its peers' answers before it starts without them.
        type: float
      server_gate_settle:
        description:
          - >-
            Seconds that a start after a crash waits for a failover to show itself when no other server is primary yet.
            Longer than a manager takes to notice a crash and to promote.
        type: float
      server_archive_directory:
        description:
          - Where transactions that only this server has are archived before they are undone.
        type: path
      server_tls_ca_host:
        description:
          - The host that holds the authority and its key.
        type: str
      server_tls_ca_days:
        description:
          - Days that the authority is valid.
        type: int
      server_tls_ca_subject:
        description:
          - The name of the authority.
        type: str
      server_tls_ca_cert:
        description:
          - The certificate of an authority that is given, as text or as a path on the control node.
        type: str
      server_tls_cert:
        description:
          - The certificate of this server, given likewise.
        type: str
      server_tls_key:
        description:
          - The key of this server, given likewise.
        type: str
        no_log: true
      server_tls_days:
        description:
          - Days that a server certificate is valid.
        type: int
      server_tls_renew_before:
        description:
          - A certificate that ends within so many days is renewed, without a restart.
        type: int
      server_tls_names:
        description:
          - Further names and addresses for the certificate.
        type: list
        elements: str
      server_tls_virtual_addresses:
        description:
          - The virtual addresses, which clients verify the certificate by.
        type: list
        elements: str
      server_root_password:
        description:
          - The password of the server's own root, where a server that was there before has one. It is used once, to make an
            account that lets the host's root in through the socket, and not changed. C(~/.my.cnf) of the host's root does as well.
        type: str
        no_log: true
      server_discard_old_passwords:
        description:
          - Whether the passwords before the present ones stop working. Until then an account whose password was changed has
            both, so that nobody is logged out.
        type: bool
        no_log: false
      server_account_host:
        description:
          - From where the accounts may connect.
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
          - The account for the duty stream, which receives the binary log for backups.
        type: str
      server_stream_password:
        description:
          - Its password. Without one there is no such account.
        type: str
        no_log: true
      server_backup_user:
        description:
          - The account for the duty backup, which takes full backups.
        type: str
      server_backup_password:
        description:
          - Its password. Without one there is no such account.
        type: str
        no_log: true
      server_innodb_cluster:
        description:
          - Whether the accounts of an InnoDB Cluster are made, too.
        type: bool
      server_group_user:
        description:
          - The account for the duty group, which makes and mends an InnoDB Cluster.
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
          - Its password. Without one there is no such account.
        type: str
        no_log: true
      server_replication_user_prefix:
        description:
          - Each replica's account is called by this and its server number.
        type: str
      server_replication_password:
        description:
          - The password of the replicas' accounts.
        type: str
        required: true
        no_log: true
  preflight:
    short_description: Whether a host can be served
    description:
      - Refuses by name what cannot work, and changes nothing.
    options:
      server_install_from:
        description:
          - Where MySQL comes from. V(present) installs nothing and takes what is there.
        type: str
        choices:
          - distribution
          - mysql_repository
          - percona_repository
          - present
      server_hosts:
        description:
          - The names of all database hosts of the cluster, those outside the run too.
        type: list
        elements: str
      server_id:
        description:
          - >-
            The number of this server. The default comes from its IPv4 address; C(mysql_ha_server_id) on the host
            overrides it.
        type: int
      server_settings:
        description:
          - Further options for the section C([mysqld]). Those that a promise rests on are refused by name.
        type: dict
      server_tls_ca_cert:
        description:
          - The certificate of an authority that is given, as text or as a path on the control node.
        type: str
      server_tls_cert:
        description:
          - The certificate of this server, given likewise.
        type: str
      server_tls_key:
        description:
          - The key of this server, given likewise.
        type: str
        no_log: true
  ca_client:
    short_description: The authority's certificate on a host that connects to the servers
    description:
      - Puts the certificate of the authority that signs the servers' certificates at the same path as on the servers.
    options:
      server_tls_ca_host:
        description:
          - The host that holds the authority and its key.
        type: str
      server_tls_ca_cert:
        description:
          - The certificate of an authority that is given, as text or as a path on the control node.
        type: str
  certificate:
    short_description: A certificate for another server on this host
    description:
      - Makes, or puts there, a certificate as the servers have theirs, without the names of the virtual addresses. For a
        restored backup that others copy.
    options:
      server_certificate_directory:
        description:
          - Where C(cert.pem), C(key.pem) and C(ca.pem) go.
        type: path
        required: true
      server_certificate_group:
        description:
          - The group that may read the key.
        type: str
        required: true
      server_tls_ca_cert:
        description:
          - The certificate of an authority that is given, as text or as a path on the control node.
        type: str
      server_tls_cert:
        description:
          - The certificate of this host, given likewise.
        type: str
      server_tls_key:
        description:
          - The key of this host, given likewise.
        type: str
        no_log: true
  update_certificate:
    short_description: Only the certificate of a running server
    description:
      - Reissues the certificate if its names have changed or it expires soon, and loads it without a restart.
    options: {}
  library:
    short_description: Install the library of the services
    description:
      - Puts the collection's C(module_utils) where the services on this host import them. For the collection's own
        roles.
    options: {}
  packages:
    short_description: Install packages
    description:
      - Installs packages on any system that the collection serves. For the collection's own roles.
    options:
      server_install:
        description:
          - The names of the packages.
        type: list
        elements: str
        required: true
  programs:
    short_description: MySQL's programs on a host that runs no server
    description:
      - Installs packages from where the servers have theirs. A service that comes with them stays off. For the collection's
        own roles.
    options:
      server_packages:
        description:
          - The names of the packages.
        type: list
        elements: str
        required: true
  accounts_only:
    short_description: Only the accounts
    description:
      - Makes the accounts that are missing on a server that runs already, those of new members among them. Configures,
        installs and restarts nothing.
    options: {}
  variables:
    short_description: Only the names and paths of this family of operating systems
    description:
      - For whoever works on a server that runs already. Changes nothing.
    options: {}
  upgrade_look:
    short_description: Which release is installed, and which would come
    description:
      - Refuses another series. Sets C(server_upgrade_due) and C(server_upgrade_release). Installs nothing.
    options: &upgrade
      server_upgrade_tasks:
        description:
          - >-
            Full path of a file of tasks that installs the new release on the host, where it does not come from a
            repository. mysqld may run meanwhile or be stopped by them; it is restarted where the old release still runs.
        type: path
      server_packages:
        description:
          - The packages of the server. The default goes by the operating system and C(server_install_from).
        type: list
        elements: str
  upgrade:
    short_description: The newest release of the series on a server that nobody writes on
    description:
      - Installs it, sees that it runs, and waits until replication is back. Refuses a serving primary.
    options: *upgrade
  start:
    short_description: Only the start
    description:
      - Starts mysqld, and returns when it answers on its admin port. Configures and installs nothing.
    options: {}
