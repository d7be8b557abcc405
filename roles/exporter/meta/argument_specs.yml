---
argument_specs:
  main:
    short_description: The Prometheus mysqld_exporter on the database hosts
    description:
      - Runs the distribution's mysqld_exporter on C(mysql_ha_exporter_port), with the monitoring account. If that port is 0,
        the role removes its service.
    options:
      exporter_packages:
        description:
          - The packages of the exporter. Leave it empty if you install the program yourself.
        type: list
        elements: str
      exporter_program:
        description:
          - The path of the program.
        type: path
      exporter_address:
        description:
          - The IP address to listen on; empty for all.
        type: str
      exporter_arguments:
        description:
          - Further arguments, such as C(--collect.info_schema.processlist).
        type: list
        elements: str
