---
argument_specs:
  main:
    short_description: MySQL Router on the application hosts
    description:
      - Installs Router, and runs an instance for each application under systemd, on loopback or on Unix sockets.
      - An instance is restarted when its configuration, its certificate or the program has changed. The role ends
        when every instance routes to a primary.
    options: &options
      router_instances:
        description:
          - The instances. Each has a C(name). Optional keys are C(port), C(bind_address), C(max_connections),
            C(options) and C(state), as in M(lossless.mysql_ha.mysql_router), and C(sockets), for Unix sockets instead
            of ports.
        type: list
        elements: dict
      router_packages:
        description:
          - The packages of Router.
        type: list
        elements: str
      router_program:
        description:
          - The path of C(mysqlrouter).
        type: path
      router_upgrade:
        description:
          - Whether to upgrade the packages to the latest release.
        type: bool
  install:
    short_description: Only install MySQL Router
    description:
      - Needs no cluster, and starts no instance.
    options: *options
