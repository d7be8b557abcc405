---
minor_changes:
  - With ``binlog_encryption``, the role ``server`` sets ``source_verify_checksum`` in the option file, without a restart, and
    refuses a server that has no keyring. The status has the new warnings ``binlog_recovery_unverified`` and
    ``binlog_key_unavailable``.
  - Rejoin archives and saved bytes of encrypted logs are encrypted. The new command ``mysql-ha-decrypt`` prints them.
bugfixes:
  - With ``binlog_encryption``, an old primary with extra transactions could not rejoin, a false proof was not withdrawn, and a
    restarted replica did not count in a failover. Encrypted binlogs and relay logs are now read with the keyring file or a key
    program, and otherwise binlogs through the running server (``docs/encrypted-binlogs.md``).
