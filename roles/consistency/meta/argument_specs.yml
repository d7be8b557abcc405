---
# The defaults are in defaults/main.yml.
# Options that hold dictionaries have no no_log: Ansible would mask each of their values everywhere, even a one-letter
# zone.
argument_specs:
  main:
    short_description: Scheduled consistency checks between a primary and its replicas
    description:
      - Installs, on a host that is not a database host, one timer for each run in O(consistency_runs). A run compares
        the primary with its replicas as M(lossless.mysql_ha.mysql_consistency) does, writes a report (JSON and HTML)
        and metrics for node_exporter, and logs each finding to the systemd journal. It changes no data.
      - The unit C(lossless-mysql-ha-consistency@NAME.service) fails when its run does not pass. See
        C(docs/consistency.md) for modes, verdicts and exit codes.
      - The program validates each configuration before the old file is replaced. A run that is no longer in the list
        is removed; its reports are kept.
      - A host checks one cluster. If it is configured for another cluster, the role fails before it changes anything.
    options:
      consistency_cluster:
        description:
          - The name of the cluster.
        type: str
      consistency_members:
        description:
          - The servers, in the format of the modules' C(members) option.
        type: list
        elements: dict
      consistency_user:
        description:
          - The account that runs the check (duty V(reconcile)). It reads every table and changes nothing.
        type: str
      consistency_password:
        description:
          - The password of that account.
        type: str
        required: true
        no_log: true
      consistency_admin_user:
        description:
          - The account that may briefly block commits and stop an applier (duty V(admin)).
        type: str
      consistency_admin_password:
        description:
          - The password of that account. It is written only into the files of runs with the mode V(snapshot).
        type: str
        no_log: true
      consistency_ca_cert:
        description:
          - The CA file on this host that verifies the servers' certificates.
        type: path
      consistency_runs:
        description:
          - The scheduled runs. Each has C(name) (lowercase letters, digits and underscores, starting with a letter),
            C(modes) and C(on_calendar) (a C(systemd.time) calendar expression). Any other key of the program's
            configuration file is allowed, such as C(include), C(replicas), C(limits) and C(assertions). Omitted keys
            default to the variables below.
          - The default is one run, V(whole), every night. An empty list removes the runs of this cluster from the host,
            and nothing else is done.
        type: list
        elements: dict
      consistency_include:
        description:
          - Tables to compare, as C(schema.table) with C(*) and C(?), or a schema's name. Empty for all.
        type: list
        elements: str
      consistency_exclude:
        description:
          - Tables to exclude, in the same format.
        type: list
        elements: str
      consistency_time_column:
        description:
          - The column that holds a row's last modification time, for the mode V(recent_time). Empty to detect it.
        type: str
      consistency_assertions:
        description:
          - Business assertions, for the runs with the mode V(business); see C(docs/consistency-assertions.md).
        type: list
        elements: dict
      consistency_reveal:
        description:
          - Whether reports show the values of rows that differ. Otherwise they show only keys and column names.
        type: bool
      consistency_limits:
        description:
          - Limits on the load that a run puts on the servers. The keys are those of C(limits) in
            C(docs/consistency.md).
        type: dict
      consistency_report_directory:
        description:
          - The report directory. If it is outside C(/var/lib/lossless-mysql-ha-consistency), the service's user needs
            write access to it.
        type: path
      consistency_keep:
        description:
          - How many reports of each run are kept besides the newest.
        type: int
      consistency_metrics_directory:
        description:
          - The directory of node_exporter's textfile collector, such as C(/var/lib/prometheus/node-exporter). Its
            group is set to the service's group. Empty for no metrics.
        type: str
      consistency_packages:
        description:
          - The packages that the program needs. The default depends on the operating system.
        type: list
        elements: str
      consistency_python:
        description:
          - The Python interpreter (3.9 or later, with PyMySQL) of the service. The default depends on the operating
            system.
        type: path
  check:
    short_description: Check whether a host is configured for another cluster
    description:
      - Fails if the host has configurations of another cluster, unless O(consistency_runs) is empty. Changes nothing.
    options:
      consistency_cluster:
        description:
          - The name of the cluster.
        type: str
      consistency_runs:
        description:
          - The runs, as above.
        type: list
        elements: dict
