---
minor_changes:
  - The roles read a host and install its files with one module call each (``mysql_host_info``, ``mysql_host_files``), which makes ``site`` much faster.
  - The new module ``mysql_host_library`` installs the library of the services, and replaces each changed file atomically.
  - The module ``mysql_account`` takes several accounts in ``accounts``.
bugfixes:
  - Writing a report no longer changes the mode of an existing report directory.
  - A certificate is issued again if an interrupted run has replaced its key.
