---
argument_specs:
  main:
    short_description: The programs on the application host
    description:
      - Installs the writer, the observer, the checker and the report program. Starts nothing.
    options:
      drill_members:
        type: list
        elements: dict
        description: The members of the cluster, as the modules take them.
      drill_addresses:
        type: list
        elements: str
        description: Addresses to write through instead of the inventory's endpoint; the writer uses the first one.
      drill_ca_cert:
        type: path
        description: The CA by which the programs verify the servers, on the application host.
      drill_app_host:
        type: str
        description: The application host, by its inventory name.
      drill_user:
        type: str
        description: The drill's own account.
      drill_password:
        type: str
        no_log: true
        description: Its password.
      drill_port:
        type: int
        description: The port to write through; 0 for that of the endpoint.
      drill_endpoint:
        type: str
        choices: [auto, haproxy, vip, write_ports]
        description: >-
          What the writer connects to. V(auto) is HAProxy where the inventory has such hosts, else the first VIP, else
          the list of the write ports. C(drill_addresses) overrides it.
      drill_verify_identity:
        type: str
        choices: [auto, always, never]
        description: >-
          Whether the server's certificate must name the endpoint; its chain is always verified. V(auto) requires the
          name where the collection issued the certificates and the endpoint is the inventory's.
      drill_directory:
        type: path
        description: Where programs, logs and reports lie on the application host.
      drill_report_directory:
        type: path
        description: Where the report is fetched to, on the controller.
      drill_connections:
        type: int
        description: Threads of the writer that keep their connection.
      drill_fresh_connections:
        type: int
        description: Threads of the writer that open a connection for every transaction.
      drill_pause_ms:
        type: int
        description: Pause of each thread between two transactions, in ms.
      drill_large_transactions:
        type: list
        elements: dict
        description: >-
          Large transactions beside them, a thread for each entry. The default is none.
        options:
          megabytes:
            type: int
            required: true
            description: The size of one.
          every:
            type: float
            description: Seconds between two of them. Without it there is one.
      drill_change_tables_every:
        type: float
        description: Seconds between two changes of a table's definition; 0 for none.
      drill_acknowledgements_before:
        type: int
        description: How many acknowledgements to wait for before the fault.
      drill_acknowledgements_after:
        type: int
        description: How many acknowledgements of the new primary to wait for.
      drill_patience:
        type: int
        description: Seconds to wait for either.
      drill_stop:
        type: list
        elements: str
        choices: [writer, observer]
        description: Which programs the entry point C(stop) ends.
      drill_unit:
        type: str
        description: The systemd unit of mysqld.
      drill_socket:
        type: path
        description: The socket of mysqld.
      drill_address_lease_ms:
        type: int
        description: The stated bound for two holders of one VIP or of the write port, in ms.
  start:
    short_description: Start the writer and the observer
    description:
      - Starts both as transient systemd units on the application host and waits until enough was acknowledged.
    options:
      drill_primary:
        type: str
        required: true
        description: The primary before the fault, by its inventory name.
      drill_observe:
        type: bool
        description: Whether the observer runs, which watches who holds the virtual addresses.
      drill_primary_uuid:
        type: str
        required: true
        description: Its server UUID.
      drill_members:
        type: list
        elements: dict
        description: The members of the cluster, as the modules take them.
      drill_addresses:
        type: list
        elements: str
        description: Addresses to write through instead of the inventory's endpoint; the writer uses the first one.
      drill_ca_cert:
        type: path
        description: The CA by which the programs verify the servers, on the application host.
      drill_app_host:
        type: str
        description: The application host, by its inventory name.
      drill_user:
        type: str
        description: The drill's own account.
      drill_password:
        type: str
        no_log: true
        description: Its password.
      drill_port:
        type: int
        description: The port to write through; 0 for that of the endpoint.
      drill_endpoint:
        type: str
        choices: [auto, haproxy, vip, write_ports]
        description: >-
          What the writer connects to. V(auto) is HAProxy where the inventory has such hosts, else the first VIP, else
          the list of the write ports. C(drill_addresses) overrides it.
      drill_verify_identity:
        type: str
        choices: [auto, always, never]
        description: >-
          Whether the server's certificate must name the endpoint; its chain is always verified. V(auto) requires the
          name where the collection issued the certificates and the endpoint is the inventory's.
      drill_directory:
        type: path
        description: Where programs, logs and reports lie on the application host.
      drill_report_directory:
        type: path
        description: Where the report is fetched to, on the controller.
      drill_connections:
        type: int
        description: Threads of the writer that keep their connection.
      drill_fresh_connections:
        type: int
        description: Threads of the writer that open a connection for every transaction.
      drill_pause_ms:
        type: int
        description: Pause of each thread between two transactions, in ms.
      drill_large_transactions:
        type: list
        elements: dict
        description: >-
          Large transactions beside them, a thread for each entry. The default is none.
        options:
          megabytes:
            type: int
            required: true
            description: The size of one.
          every:
            type: float
            description: Seconds between two of them. Without it there is one.
      drill_change_tables_every:
        type: float
        description: Seconds between two changes of a table's definition; 0 for none.
      drill_acknowledgements_before:
        type: int
        description: How many acknowledgements to wait for before the fault.
      drill_acknowledgements_after:
        type: int
        description: How many acknowledgements of the new primary to wait for.
      drill_patience:
        type: int
        description: Seconds to wait for either.
      drill_stop:
        type: list
        elements: str
        choices: [writer, observer]
        description: Which programs the entry point C(stop) ends.
      drill_unit:
        type: str
        description: The systemd unit of mysqld.
      drill_socket:
        type: path
        description: The socket of mysqld.
      drill_address_lease_ms:
        type: int
        description: The stated bound for two holders of one VIP or of the write port, in ms.
  fault:
    short_description: Make a fault, or heal it
    description:
      - Runs one named fault, or its way back, on a database host or by a command of the controller.
    options:
      drill_fault:
        type: dict
        required: true
        description: The fault, C(name), C(host) and, for one that the controller makes, C(command) and C(heal_command).
      drill_fault_action:
        type: str
        choices: [inject, heal]
        required: true
        description: Whether to make it or to undo it.
      drill_members:
        type: list
        elements: dict
        description: The members of the cluster, as the modules take them.
      drill_addresses:
        type: list
        elements: str
        description: Addresses to write through instead of the inventory's endpoint; the writer uses the first one.
      drill_ca_cert:
        type: path
        description: The CA by which the programs verify the servers, on the application host.
      drill_app_host:
        type: str
        description: The application host, by its inventory name.
      drill_user:
        type: str
        description: The drill's own account.
      drill_password:
        type: str
        no_log: true
        description: Its password.
      drill_port:
        type: int
        description: The port to write through; 0 for that of the endpoint.
      drill_directory:
        type: path
        description: Where programs, logs and reports lie on the application host.
      drill_report_directory:
        type: path
        description: Where the report is fetched to, on the controller.
      drill_connections:
        type: int
        description: Threads of the writer that keep their connection.
      drill_fresh_connections:
        type: int
        description: Threads of the writer that open a connection for every transaction.
      drill_pause_ms:
        type: int
        description: Pause of each thread between two transactions, in ms.
      drill_large_transactions:
        type: list
        elements: dict
        description: >-
          Large transactions beside them, a thread for each entry. The default is none.
        options:
          megabytes:
            type: int
            required: true
            description: The size of one.
          every:
            type: float
            description: Seconds between two of them. Without it there is one.
      drill_change_tables_every:
        type: float
        description: Seconds between two changes of a table's definition; 0 for none.
      drill_acknowledgements_before:
        type: int
        description: How many acknowledgements to wait for before the fault.
      drill_acknowledgements_after:
        type: int
        description: How many acknowledgements of the new primary to wait for.
      drill_patience:
        type: int
        description: Seconds to wait for either.
      drill_stop:
        type: list
        elements: str
        choices: [writer, observer]
        description: Which programs the entry point C(stop) ends.
      drill_unit:
        type: str
        description: The systemd unit of mysqld.
      drill_socket:
        type: path
        description: The socket of mysqld.
      drill_address_lease_ms:
        type: int
        description: The stated bound for two holders of one VIP or of the write port, in ms.
  wait:
    short_description: Wait for acknowledgements
    description:
      - Waits until one server has acknowledged enough of the writer, counted from its log.
    options:
      drill_wait_uuid:
        type: str
        required: true
        description: The server UUID that has to acknowledge.
      drill_wait_count:
        type: int
        required: true
        description: How many acknowledgements to wait for.
      drill_members:
        type: list
        elements: dict
        description: The members of the cluster, as the modules take them.
      drill_addresses:
        type: list
        elements: str
        description: Addresses to write through instead of the inventory's endpoint; the writer uses the first one.
      drill_ca_cert:
        type: path
        description: The CA by which the programs verify the servers, on the application host.
      drill_app_host:
        type: str
        description: The application host, by its inventory name.
      drill_user:
        type: str
        description: The drill's own account.
      drill_password:
        type: str
        no_log: true
        description: Its password.
      drill_port:
        type: int
        description: The port to write through; 0 for that of the endpoint.
      drill_directory:
        type: path
        description: Where programs, logs and reports lie on the application host.
      drill_report_directory:
        type: path
        description: Where the report is fetched to, on the controller.
      drill_connections:
        type: int
        description: Threads of the writer that keep their connection.
      drill_fresh_connections:
        type: int
        description: Threads of the writer that open a connection for every transaction.
      drill_pause_ms:
        type: int
        description: Pause of each thread between two transactions, in ms.
      drill_large_transactions:
        type: list
        elements: dict
        description: >-
          Large transactions beside them, a thread for each entry. The default is none.
        options:
          megabytes:
            type: int
            required: true
            description: The size of one.
          every:
            type: float
            description: Seconds between two of them. Without it there is one.
      drill_change_tables_every:
        type: float
        description: Seconds between two changes of a table's definition; 0 for none.
      drill_acknowledgements_before:
        type: int
        description: How many acknowledgements to wait for before the fault.
      drill_acknowledgements_after:
        type: int
        description: How many acknowledgements of the new primary to wait for.
      drill_patience:
        type: int
        description: Seconds to wait for either.
      drill_stop:
        type: list
        elements: str
        choices: [writer, observer]
        description: Which programs the entry point C(stop) ends.
      drill_unit:
        type: str
        description: The systemd unit of mysqld.
      drill_socket:
        type: path
        description: The socket of mysqld.
      drill_address_lease_ms:
        type: int
        description: The stated bound for two holders of one VIP or of the write port, in ms.
  stop:
    short_description: Stop the writer and the observer
    description:
      - Ends both and waits until their logs are complete.
    options:
      drill_members:
        type: list
        elements: dict
        description: The members of the cluster, as the modules take them.
      drill_addresses:
        type: list
        elements: str
        description: Addresses to write through instead of the inventory's endpoint; the writer uses the first one.
      drill_ca_cert:
        type: path
        description: The CA by which the programs verify the servers, on the application host.
      drill_app_host:
        type: str
        description: The application host, by its inventory name.
      drill_user:
        type: str
        description: The drill's own account.
      drill_password:
        type: str
        no_log: true
        description: Its password.
      drill_port:
        type: int
        description: The port to write through; 0 for that of the endpoint.
      drill_directory:
        type: path
        description: Where programs, logs and reports lie on the application host.
      drill_report_directory:
        type: path
        description: Where the report is fetched to, on the controller.
      drill_connections:
        type: int
        description: Threads of the writer that keep their connection.
      drill_fresh_connections:
        type: int
        description: Threads of the writer that open a connection for every transaction.
      drill_pause_ms:
        type: int
        description: Pause of each thread between two transactions, in ms.
      drill_large_transactions:
        type: list
        elements: dict
        description: >-
          Large transactions beside them, a thread for each entry. The default is none.
        options:
          megabytes:
            type: int
            required: true
            description: The size of one.
          every:
            type: float
            description: Seconds between two of them. Without it there is one.
      drill_change_tables_every:
        type: float
        description: Seconds between two changes of a table's definition; 0 for none.
      drill_acknowledgements_before:
        type: int
        description: How many acknowledgements to wait for before the fault.
      drill_acknowledgements_after:
        type: int
        description: How many acknowledgements of the new primary to wait for.
      drill_patience:
        type: int
        description: Seconds to wait for either.
      drill_stop:
        type: list
        elements: str
        choices: [writer, observer]
        description: Which programs the entry point C(stop) ends.
      drill_unit:
        type: str
        description: The systemd unit of mysqld.
      drill_socket:
        type: path
        description: The socket of mysqld.
      drill_address_lease_ms:
        type: int
        description: The stated bound for two holders of one VIP or of the write port, in ms.
  report:
    short_description: Check and report
    description:
      - Compares what was acknowledged with what every server has, judges the invariants, writes and fetches the report.
    options:
      drill_document:
        type: dict
        required: true
        description: What the playbook saw, as the report program takes it.
      drill_checker:
        type: dict
        required: true
        description: What the checker has to know, the servers with their roles and the times of fault and promotion.
      drill_members:
        type: list
        elements: dict
        description: The members of the cluster, as the modules take them.
      drill_addresses:
        type: list
        elements: str
        description: Addresses to write through instead of the inventory's endpoint; the writer uses the first one.
      drill_ca_cert:
        type: path
        description: The CA by which the programs verify the servers, on the application host.
      drill_app_host:
        type: str
        description: The application host, by its inventory name.
      drill_user:
        type: str
        description: The drill's own account.
      drill_password:
        type: str
        no_log: true
        description: Its password.
      drill_port:
        type: int
        description: The port to write through; 0 for that of the endpoint.
      drill_directory:
        type: path
        description: Where programs, logs and reports lie on the application host.
      drill_report_directory:
        type: path
        description: Where the report is fetched to, on the controller.
      drill_connections:
        type: int
        description: Threads of the writer that keep their connection.
      drill_fresh_connections:
        type: int
        description: Threads of the writer that open a connection for every transaction.
      drill_pause_ms:
        type: int
        description: Pause of each thread between two transactions, in ms.
      drill_large_transactions:
        type: list
        elements: dict
        description: >-
          Large transactions beside them, a thread for each entry. The default is none.
        options:
          megabytes:
            type: int
            required: true
            description: The size of one.
          every:
            type: float
            description: Seconds between two of them. Without it there is one.
      drill_change_tables_every:
        type: float
        description: Seconds between two changes of a table's definition; 0 for none.
      drill_acknowledgements_before:
        type: int
        description: How many acknowledgements to wait for before the fault.
      drill_acknowledgements_after:
        type: int
        description: How many acknowledgements of the new primary to wait for.
      drill_patience:
        type: int
        description: Seconds to wait for either.
      drill_stop:
        type: list
        elements: str
        choices: [writer, observer]
        description: Which programs the entry point C(stop) ends.
      drill_unit:
        type: str
        description: The systemd unit of mysqld.
      drill_socket:
        type: path
        description: The socket of mysqld.
      drill_address_lease_ms:
        type: int
        description: The stated bound for two holders of one VIP or of the write port, in ms.
  check:
    short_description: Check
    description:
      - Compares what was acknowledged with what every server has, into C(checked.json) on the application host.
    options:
      drill_checker:
        type: dict
        required: true
        description: What the checker has to know, the servers with their roles and the times of fault and promotion.
  find_managers:
    short_description: Find the managers of this cluster
    description:
      - Looks on the manager hosts and the control hosts, and sets C(drill_managers), which says for each whether it will act.
    options:
      drill_primary_uuid:
        type: str
        required: true
        description: The server UUID of the primary, which every manager must see as healthy.
  ask_managers:
    short_description: Ask the managers
    description:
      - Runs one step of the manager client on each manager's host, and sets C(drill_manager_answers).
    options:
      drill_manager_step:
        type: str
        choices: [inspect, outcome, finish]
        required: true
        description: Whether it will act, what it did about the fault, or whether it is ready again.
      drill_manager_baselines:
        type: list
        elements: dict
        required: true
        description: The managers to ask, as the step V(inspect) returned them.
      drill_manager_request:
        type: dict
        required: true
        description: The arguments of the step, as the manager client documents them.
