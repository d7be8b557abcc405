---
minor_changes:
  - >-
    backup - installs the encryption key from the vault (``mysql_ha_backup_key``), rotates it (``mysql_ha_backup_old_keys``), and
    lists the keys that the repository needs. A restore names a missing key before it loads anything.
  - mysql_backup_key - new module that installs and rotates the encryption key.
  - backup - the format of encrypted files is documented, with a command and a standalone script that decrypt one file.
bugfixes:
  - >-
    backup - the suggested command created a key file that the services could not read, and the next error suggested overwriting
    it. The role now sets the file's owner and mode, and no suggested command can overwrite a key.
  - backup - after encryption was turned on, the open binlog file stayed in clear text until it was closed.
  - backup - without its key, the archiver ignored an encrypted open binlog file and received it again in clear text. It now refuses.
