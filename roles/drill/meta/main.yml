---
galaxy_info:
  author: lossless.mysql_ha maintainers
  description: The programs of a failover drill, and the steps that run them
  license: GPL-3.0-or-later
  min_ansible_version: "2.16"
  platforms:
    - name: Debian
      versions: [all]
    - name: EL
      versions: [all]
dependencies: []
