---
minor_changes:
  - Values inside the manager's settings, assertions, consistency runs and backup schedules take units and the usual spellings.
    An error names the variable, the key, the value and the nearest valid name.
  - Entries of ``mysql_ha_users`` take ``plugin``, and a list for ``priv``. A name or password that YAML has made a number gets a warning.
  - Your own certificates and ``mysql_ha_ca`` are checked on the controller (key, chain, dates, names, usage) before any is installed.
  - Backup keys, password files and token files may begin with a byte order mark.
bugfixes:
  - server role - MySQL 8.4 refused to reload a certificate of your own whose intermediate CA was only in the certificate file.
  - The manager's settings refuse NaN, infinity and, in a new file, control characters; ``preferred_zone`` ignores case.
  - An unknown key in ``tls_requires`` of a user is refused. It used to require only TLS.
security_fixes:
  - A private key inside ``mysql_ha_tls_cert`` or ``mysql_ha_tls_ca_cert`` was installed in a file that every user of the host could
    read. It is now left out. If you supplied such a file, replace the key.
