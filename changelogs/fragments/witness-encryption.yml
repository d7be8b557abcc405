---
security_fixes:
  - >-
    With ``binlog_encryption``, witnesses and sidecars encrypt their files. They stored the rows in plain text. ``site`` turns this on;
    afterwards, read such a file with ``mysql-ha-decrypt FILE | mysqlbinlog -`` (``docs/witness.md``).
