---
# The defaults are in defaults/main.yml.
# Options that hold dictionaries have no no_log: Ansible would mask each of their values everywhere, even a one-letter
# zone.
argument_specs:
  main:
    short_description: Binlog archiving, full backups and the backup catalogue on a backup host
    description:
      - Installs, on a host that is not a database host, the binlog archiver (C(lossless-mysql-ha-stream.service)), a
        timer for each full backup in O(backup_fulls) (C(lossless-mysql-ha-full@NAME.timer)), the retention timer, and
        the catalogue service, which reports to managers what can be restored.
      - The database hosts hold no credentials for this host. Three system users share the repository. One writes but
        cannot change or delete finished files, one reads, and one deletes but has neither database credentials nor
        the key.
      - A host backs up one cluster. If it is configured for another cluster, the role fails before it changes anything.
    options:
      backup_cluster:
        description:
          - The name of the cluster.
        type: str
      backup_members:
        description:
          - The servers, in the format of the modules' C(members) option.
        type: list
        elements: dict
      backup_stream_user:
        description:
          - The account of the binlog archiver (duty V(stream)).
        type: str
      backup_stream_password:
        description:
          - The password of that account.
        type: str
        required: true
        no_log: true
      backup_stream_engine:
        description:
          - The program that receives the binlog. V(native) is the archiver's built-in client. V(mysqlbinlog) is
            MySQL's own client, for policies that require it and for authentication methods that PyMySQL does not
            support. The role installs its packages.
        type: str
        choices: [native, mysqlbinlog]
      backup_fulls:
        description:
          - The full backup schedules. Each has C(name) (lowercase letters, digits and underscores, starting with a
            letter) and C(on_calendar) (a C(systemd.time) calendar expression). C(method) is V(clone) (the default),
            V(mydumper) or V(mysqldump); the role installs its program.
          - C(source), C(program), C(compress), C(checksums), C(threads), C(workers), C(data_bandwidth) and C(network_bandwidth)
            are as in M(lossless.mysql_ha.mysql_backup). C(tries) is the number of attempts, ten minutes apart, before
            the backup fails.
          - The default is one clone every night. With an empty list no full backup is taken, so nothing can be
            restored unless you take them in another way.
        type: list
        elements: dict
      backup_full_user:
        description:
          - The account that takes full backups (duty V(backup)).
        type: str
      backup_full_password:
        description:
          - The password of that account. Required unless O(backup_fulls) is empty.
        type: str
        no_log: true
      backup_ca_cert:
        description:
          - The CA file on this host that verifies the servers' certificates.
        type: path
      backup_directory:
        description:
          - The backup repository. Put it on a dedicated disk. Only the services' users can read it.
        type: path
      backup_compress:
        description:
          - Whether to compress completed binlog files, and full backups whose schedule does not set C(compress).
        type: bool
      backup_key_file:
        description:
          - The encryption key file (32 bytes as base64, mode 0600, owned by C(lossless-mysql-backup)). Keep a copy
            apart from the backups. A key is required if the servers use C(binlog_encryption), because the binlog
            arrives decrypted.
          - If this is empty, C(mysql_ha_backup_key) is installed as C(/etc/lossless-mysql-ha/backup.key). If both are
            empty, nothing is encrypted.
        type: str
      backup_promise_days:
        description:
          - The point-in-time recovery (PITR) window, in days. Every second in it must be restorable.
        type: float
      backup_keep_days:
        description:
          - The retention period, in days. Everything needed to restore to a point in it is kept.
        type: float
      backup_keep_fulls:
        description:
          - The minimum number of recent full backups to keep.
        type: int
      backup_keep_weekly:
        description:
          - The number of weeks whose first full backup is kept, without the binlog after it.
        type: int
      backup_keep_monthly:
        description:
          - The number of months whose first full backup is kept, without the binlog after it.
        type: int
      backup_keep_yearly:
        description:
          - The number of years whose first full backup is kept, without the binlog after it.
        type: int
      backup_retention_on_calendar:
        description:
          - When retention deletes expired backups, as a C(systemd.time) calendar expression.
        type: str
      backup_verification_on_calendar:
        description:
          - When a full backup is restored and compared with the live cluster. Needs C(mysqld) on this host, which the
            method V(clone) installs, and disk space for all data.
          - V(after_backup) verifies each scheduled backup when it is complete, and the next in rotation at 03:40 if the
            last day had none. Any other value is a C(systemd.time) calendar expression.
          - Empty disables verification, as does an empty O(backup_fulls).
        type: str
      backup_verification_compare_with:
        description:
          - The server whose rows are read, V(primary), V(replica) for any healthy replica, or the name of a member.
        type: str
      backup_verification_limits:
        description:
          - The limits of the comparison, as in docs/consistency.md. C(max_threads_running) and C(max_latency) throttle
            it. C(within) is its time budget in seconds, after which the next run continues.
        type: dict
      backup_verification_into:
        description:
          - The directory of the temporary restored copy, which is removed afterwards. Reports go to the sibling
            directory C(reports).
        type: path
      backup_verification_include:
        description:
          - The tables to compare, in the format of the playbook C(consistency). Empty for all.
        type: list
        elements: str
      backup_verification_exclude:
        description:
          - The tables to exclude from the comparison.
        type: list
        elements: str
      backup_verification_assertions:
        description:
          - Business assertions that must hold on the copy and on the primary; see docs/consistency-assertions.md.
        type: list
        elements: dict
      backup_https_address:
        description:
          - The listen address of the catalogue's HTTPS endpoint, which the managers poll. Empty means all addresses;
            the managers then connect to C(mysql_ha_address). If you changed O(backup_listen_address), that is the default.
        type: str
      backup_https_port:
        description:
          - The port of the catalogue's HTTPS endpoint. V(0) disables it.
        type: int
      backup_listen_address:
        description:
          - The listen address of the catalogue's plain HTTP endpoint, for your own tools or a TLS proxy.
        type: str
      backup_listen_port:
        description:
          - The port of the catalogue's plain HTTP endpoint.
        type: int
      backup_token:
        description:
          - The token that grants read access to the catalogue, and nothing else. Empty disables the plain HTTP endpoint.
        type: str
        no_log: true
      backup_offsite_remote:
        description:
          - The C(rclone) remote path to which all finished files are copied, for example V(offsite:bucket/ledger).
            Each cluster needs its own path. Empty disables off-site copies.
        type: str
      backup_offsite_config:
        description:
          - The C(rclone) configuration file on this host, with that remote and its secrets. It must exist. The role
            makes the off-site user its owner and does not change its content.
        type: path
      backup_offsite_on_calendar:
        description:
          - When to check for new full backups to copy, as a C(systemd.time) calendar expression. With
            O(backup_offsite_rpo=0), also for closed binlog files.
        type: str
      backup_offsite_bandwidth:
        description:
          - The bandwidth limit for off-site copies, in MiB/s. V(0) for no limit. It applies to the binlog and to the
            full backups separately.
        type: int
      backup_offsite_rpo:
        description:
          - The limit of the off-site RPO in seconds, at least 10. The binlog, including its open file, is uploaded five
            times within it, and an alert fires when it is exceeded. V(0) copies only closed files, on the schedule.
        type: int
      backup_offsite_verification_on_calendar:
        description:
          - When the newest backup is downloaded, restored from the off-site copy alone and compared with the live
            cluster, as a C(systemd.time) calendar expression. Empty for never. Needs a schedule in O(backup_fulls).
        type: str
      backup_offsite_allow_unencrypted:
        description:
          - Allow off-site copies of backups and binlog files that are neither encrypted nor signed. Otherwise
            O(backup_offsite_remote) needs an encryption key.
        type: bool
      backup_offsite_accept_partial:
        description:
          - Set with C(-e) for one run after the error C(offsite_damaged). The download then uses the binlog as far as
            it is valid and authenticated, although the remote seems to have more.
        type: bool
      backup_restore_from_cluster:
        description:
          - For a copy of another cluster, that cluster's name. The playbook C(restore_cluster) sets it.
        type: str
      backup_restore_from_remote:
        description:
          - For a copy of another cluster, the C(rclone) remote path of its off-site copy, which is only read.
        type: str
      backup_restore_from_directory:
        description:
          - For a copy of another cluster, the directory on this host with its repository, or for the download from
            O(backup_restore_from_remote). Every restore brings such a download up to date.
        type: str
      backup_offsite_bring_back:
        description:
          - Set with C(-e) for one run on a new backup host. V(all) downloads the whole repository from
            O(backup_offsite_remote) before binlog archiving starts. V(newest) downloads only the latest full backup
            and the archived binlog after it. V(retained) leaves out what retention had removed on the old host.
        type: str
        choices: ["", all, retained, newest]
      backup_packages:
        description:
          - The packages that the services need. The default depends on the operating system.
        type: list
        elements: str
      backup_python:
        description:
          - The Python interpreter (3.9 or later, with PyMySQL) of the services. The default depends on the operating
            system.
        type: path
      backup_install_from:
        description:
          - The package source of the backup programs, with the same choices as C(server_install_from). V(present)
            installs nothing.
        type: str
        choices: [distribution, mysql_repository, percona_repository, present]
  prepare_restore:
    short_description: Make a host able to restore, without any database host
    description:
      - Installs the programs, the library, the users and the key, and starts no service. It takes the variables of the
        entry point C(main).
      - Downloads what the recovery target needs from the off-site copy, unless the repository has it.
    options: {}
  recall:
    short_description: Download what a restore needs and the repository no longer has
    description:
      - Takes the recovery target as the playbook C(point_in_time) does. Does nothing on a host without off-site copies.
      - Sets C(backup_recall_pending) in check mode if a download is needed.
    options:
      backup_recall_since:
        description:
          - For a binlog search, the time from which the binlog is needed. No backup is downloaded then.
        type: str
  take_full:
    short_description: Take a full backup and wait for it
    description:
      - Sets C(backup_taken) to its name.
    options: {}
  upgrade:
    short_description: Upgrade the MySQL programs of the backup host
    description:
      - Does nothing on a host without the backup services.
    options:
      backup_upgrade_step:
        description:
          - V(upgrade_look) only checks that the release is available.
        type: str
        choices: [upgrade_look, upgrade_install]
        required: true
  start_full:
    short_description: Start a full backup now, without waiting for it
    description:
      - Uses the first schedule of C(backup_fulls). The entry point C(main) must have run.
    options: {}
  place:
    short_description: Create the directory for restored copies
    description:
      - Fails, and changes nothing, if the directory belongs to another user.
    options:
      backup_copy:
        description:
          - The path of a restored copy. Its parent directory is created.
        type: path
        required: true
