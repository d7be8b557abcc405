---
minor_changes:
  - >-
    manager - the API can listen with TLS (``manager_https_address``, off by default; ``mysql-ha --ca-file``) and accepts named
    tokens (``manager_tokens``). ``mysql-ha history`` and ``/api/recoveries`` list who asked for each change, and from where.
    The role installs the package ``openssl``.
  - The roles warn of secrets, passwords and tokens that are easy to guess.
security_fixes:
  - >-
    The CA no longer signs a name from a host's facts that belongs to another host or to an endpoint, nor a subject that the
    host has chosen. A certificate with such a name is reissued, which restarts a Router.
  - A restore of a dump no longer passes stored programs through the ``mysql`` client, which could run a part of a body as root.
  - >-
    mysql_host_files - as root, it refuses an unprivileged user's link to a file of another user. A link in the keyring directory
    gave its target to ``mysql``.
  - restore_cluster - the backup host receives password hashes instead of the passwords of all accounts.
  - The command ``mysql-ha`` and Router's health check no longer import Python files from the working directory.
  - manager - idle connections no longer cause status 503.
  - The group, rejoin, renewal and HAProxy units have bounded capabilities from their next start.
  - A host's fact ``os_family`` can no longer name a path on the controller, and results for the next AWX job contain no Jinja.
