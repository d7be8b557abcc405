---
# The settings shared by all scenarios are in .config/molecule/config.yml.
scenario:
  name: replication_from_async
