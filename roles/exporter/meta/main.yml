---
galaxy_info:
  author: lossless.mysql_ha maintainers
  description: The Prometheus mysqld_exporter on the database hosts
  license: GPL-3.0-or-later
  min_ansible_version: "2.16"
  platforms:
    - name: Debian
      versions:
        - all
    - name: Ubuntu
      versions:
        - jammy
        - noble
    - name: EL
      versions:
        - "8"
        - "9"
        - "10"
dependencies: []
