---
argument_specs:
  main:
    short_description: Install the drill programs on the application host
    description:
      - Installs the writer, the observer, the checker and the report program. Starts nothing.
    options:
      drill_members:
        type: list
        elements: dict
        description: The members of the cluster, in the format of the modules' C(members) option.
      drill_addresses:
        type: list
        elements: str
        description: Addresses to write through instead of the inventory's endpoint; the writer uses the first one.
      drill_ca_cert:
        type: path
        description: The CA file on the application host that verifies the servers' certificates.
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
        description: The directory for programs, logs and reports on the application host.
      drill_report_directory:
        type: path
        description: The directory on the controller that the report is fetched to.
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
        description: Additional large transactions, with one thread for each entry. The default is none.
        options:
          megabytes:
            type: int
            required: true
            description: The size of each transaction, in MB.
          every:
            type: float
            description: Seconds between two such transactions. If omitted, only one is written.
      drill_change_tables_every:
        type: float
        description: Seconds between DDL statements; 0 for none.
      drill_acknowledgements_before:
        type: int
        description: How many acknowledgements to wait for before the fault.
      drill_acknowledgements_after:
        type: int
        description: How many acknowledgements of the new primary to wait for.
      drill_patience:
        type: int
        description: The timeout for each wait for acknowledgements, in seconds.
      drill_stop:
        type: list
        elements: str
        choices: [writer, observer]
        description: The programs that the entry point C(stop) stops.
      drill_unit:
        type: str
        description: The systemd unit of mysqld.
      drill_socket:
        type: path
        description: The socket of mysqld.
      drill_address_lease_ms:
        type: int
        description: The documented limit for which two hosts may both hold a VIP or the write port, in ms.
  start:
    short_description: Start the writer and the observer
    description:
      - Starts both as transient systemd units on the application host and waits for enough acknowledged transactions.
    options:
      drill_primary:
        type: str
        required: true
        description: The primary before the fault, by its inventory name.
      drill_observe:
        type: bool
        description: Whether to run the observer, which monitors which host holds the VIPs.
      drill_primary_uuid:
        type: str
        required: true
        description: Its server UUID.
      drill_members:
        type: list
        elements: dict
        description: The members of the cluster, in the format of the modules' C(members) option.
      drill_addresses:
        type: list
        elements: str
        description: Addresses to write through instead of the inventory's endpoint; the writer uses the first one.
      drill_ca_cert:
        type: path
        description: The CA file on the application host that verifies the servers' certificates.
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
        description: The directory for programs, logs and reports on the application host.
      drill_report_directory:
        type: path
        description: The directory on the controller that the report is fetched to.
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
        description: Additional large transactions, with one thread for each entry. The default is none.
        options:
          megabytes:
            type: int
            required: true
            description: The size of each transaction, in MB.
          every:
            type: float
            description: Seconds between two such transactions. If omitted, only one is written.
      drill_change_tables_every:
        type: float
        description: Seconds between DDL statements; 0 for none.
      drill_acknowledgements_before:
        type: int
        description: How many acknowledgements to wait for before the fault.
      drill_acknowledgements_after:
        type: int
        description: How many acknowledgements of the new primary to wait for.
      drill_patience:
        type: int
        description: The timeout for each wait for acknowledgements, in seconds.
      drill_stop:
        type: list
        elements: str
        choices: [writer, observer]
        description: The programs that the entry point C(stop) stops.
      drill_unit:
        type: str
        description: The systemd unit of mysqld.
      drill_socket:
        type: path
        description: The socket of mysqld.
      drill_address_lease_ms:
        type: int
        description: The documented limit for which two hosts may both hold a VIP or the write port, in ms.
  fault:
    short_description: Inject or heal a fault
    description:
      - Injects or heals one named fault, on a database host or with a command on the controller.
    options:
      drill_fault:
        type: dict
        required: true
        description: The fault, with C(name), C(host) and, if the controller injects it, C(command) and C(heal_command).
      drill_fault_action:
        type: str
        choices: [inject, heal]
        required: true
        description: Whether to inject or heal the fault.
      drill_members:
        type: list
        elements: dict
        description: The members of the cluster, in the format of the modules' C(members) option.
      drill_addresses:
        type: list
        elements: str
        description: Addresses to write through instead of the inventory's endpoint; the writer uses the first one.
      drill_ca_cert:
        type: path
        description: The CA file on the application host that verifies the servers' certificates.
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
        description: The directory for programs, logs and reports on the application host.
      drill_report_directory:
        type: path
        description: The directory on the controller that the report is fetched to.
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
        description: Additional large transactions, with one thread for each entry. The default is none.
        options:
          megabytes:
            type: int
            required: true
            description: The size of each transaction, in MB.
          every:
            type: float
            description: Seconds between two such transactions. If omitted, only one is written.
      drill_change_tables_every:
        type: float
        description: Seconds between DDL statements; 0 for none.
      drill_acknowledgements_before:
        type: int
        description: How many acknowledgements to wait for before the fault.
      drill_acknowledgements_after:
        type: int
        description: How many acknowledgements of the new primary to wait for.
      drill_patience:
        type: int
        description: The timeout for each wait for acknowledgements, in seconds.
      drill_stop:
        type: list
        elements: str
        choices: [writer, observer]
        description: The programs that the entry point C(stop) stops.
      drill_unit:
        type: str
        description: The systemd unit of mysqld.
      drill_socket:
        type: path
        description: The socket of mysqld.
      drill_address_lease_ms:
        type: int
        description: The documented limit for which two hosts may both hold a VIP or the write port, in ms.
  wait:
    short_description: Wait for acknowledgements
    description:
      - Waits until the writer's log shows enough transactions acknowledged by one server.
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
        description: The members of the cluster, in the format of the modules' C(members) option.
      drill_addresses:
        type: list
        elements: str
        description: Addresses to write through instead of the inventory's endpoint; the writer uses the first one.
      drill_ca_cert:
        type: path
        description: The CA file on the application host that verifies the servers' certificates.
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
        description: The directory for programs, logs and reports on the application host.
      drill_report_directory:
        type: path
        description: The directory on the controller that the report is fetched to.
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
        description: Additional large transactions, with one thread for each entry. The default is none.
        options:
          megabytes:
            type: int
            required: true
            description: The size of each transaction, in MB.
          every:
            type: float
            description: Seconds between two such transactions. If omitted, only one is written.
      drill_change_tables_every:
        type: float
        description: Seconds between DDL statements; 0 for none.
      drill_acknowledgements_before:
        type: int
        description: How many acknowledgements to wait for before the fault.
      drill_acknowledgements_after:
        type: int
        description: How many acknowledgements of the new primary to wait for.
      drill_patience:
        type: int
        description: The timeout for each wait for acknowledgements, in seconds.
      drill_stop:
        type: list
        elements: str
        choices: [writer, observer]
        description: The programs that the entry point C(stop) stops.
      drill_unit:
        type: str
        description: The systemd unit of mysqld.
      drill_socket:
        type: path
        description: The socket of mysqld.
      drill_address_lease_ms:
        type: int
        description: The documented limit for which two hosts may both hold a VIP or the write port, in ms.
  stop:
    short_description: Stop the writer and the observer
    description:
      - Stops both and waits until their logs are complete.
    options:
      drill_members:
        type: list
        elements: dict
        description: The members of the cluster, in the format of the modules' C(members) option.
      drill_addresses:
        type: list
        elements: str
        description: Addresses to write through instead of the inventory's endpoint; the writer uses the first one.
      drill_ca_cert:
        type: path
        description: The CA file on the application host that verifies the servers' certificates.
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
        description: The directory for programs, logs and reports on the application host.
      drill_report_directory:
        type: path
        description: The directory on the controller that the report is fetched to.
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
        description: Additional large transactions, with one thread for each entry. The default is none.
        options:
          megabytes:
            type: int
            required: true
            description: The size of each transaction, in MB.
          every:
            type: float
            description: Seconds between two such transactions. If omitted, only one is written.
      drill_change_tables_every:
        type: float
        description: Seconds between DDL statements; 0 for none.
      drill_acknowledgements_before:
        type: int
        description: How many acknowledgements to wait for before the fault.
      drill_acknowledgements_after:
        type: int
        description: How many acknowledgements of the new primary to wait for.
      drill_patience:
        type: int
        description: The timeout for each wait for acknowledgements, in seconds.
      drill_stop:
        type: list
        elements: str
        choices: [writer, observer]
        description: The programs that the entry point C(stop) stops.
      drill_unit:
        type: str
        description: The systemd unit of mysqld.
      drill_socket:
        type: path
        description: The socket of mysqld.
      drill_address_lease_ms:
        type: int
        description: The documented limit for which two hosts may both hold a VIP or the write port, in ms.
  report:
    short_description: Check and report
    description:
      - Checks every server for the acknowledged transactions, evaluates the invariants, and writes and fetches the
        report.
    options:
      drill_document:
        type: dict
        required: true
        description: The playbook's observations, in the input format of the report program.
      drill_checker:
        type: dict
        required: true
        description: The checker's input, with the servers, their roles, and the times of the fault and the promotion.
      drill_members:
        type: list
        elements: dict
        description: The members of the cluster, in the format of the modules' C(members) option.
      drill_addresses:
        type: list
        elements: str
        description: Addresses to write through instead of the inventory's endpoint; the writer uses the first one.
      drill_ca_cert:
        type: path
        description: The CA file on the application host that verifies the servers' certificates.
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
        description: The directory for programs, logs and reports on the application host.
      drill_report_directory:
        type: path
        description: The directory on the controller that the report is fetched to.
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
        description: Additional large transactions, with one thread for each entry. The default is none.
        options:
          megabytes:
            type: int
            required: true
            description: The size of each transaction, in MB.
          every:
            type: float
            description: Seconds between two such transactions. If omitted, only one is written.
      drill_change_tables_every:
        type: float
        description: Seconds between DDL statements; 0 for none.
      drill_acknowledgements_before:
        type: int
        description: How many acknowledgements to wait for before the fault.
      drill_acknowledgements_after:
        type: int
        description: How many acknowledgements of the new primary to wait for.
      drill_patience:
        type: int
        description: The timeout for each wait for acknowledgements, in seconds.
      drill_stop:
        type: list
        elements: str
        choices: [writer, observer]
        description: The programs that the entry point C(stop) stops.
      drill_unit:
        type: str
        description: The systemd unit of mysqld.
      drill_socket:
        type: path
        description: The socket of mysqld.
      drill_address_lease_ms:
        type: int
        description: The documented limit for which two hosts may both hold a VIP or the write port, in ms.
  check:
    short_description: Check for lost transactions
    description:
      - Checks every server for the acknowledged transactions and writes C(checked.json) on the application host.
    options:
      drill_checker:
        type: dict
        required: true
        description: The checker's input, with the servers, their roles, and the times of the fault and the promotion.
  find_managers:
    short_description: Find the managers of this cluster
    description:
      - Searches the manager hosts and the control hosts. Sets C(drill_managers), which states whether each manager
        will act.
    options:
      drill_primary_uuid:
        type: str
        required: true
        description: The server UUID of the primary, which every manager must see as healthy.
  ask_managers:
    short_description: Query the managers
    description:
      - Runs one step of the manager client on each manager's host, and sets C(drill_manager_answers).
    options:
      drill_manager_step:
        type: str
        choices: [inspect, outcome, finish]
        required: true
        description: >-
          V(inspect) checks whether it will act, V(outcome) reads its response to the fault, V(finish) waits until it is
          ready again.
      drill_manager_baselines:
        type: list
        elements: dict
        required: true
        description: The managers to query, as the step V(inspect) returned them.
      drill_manager_request:
        type: dict
        required: true
        description: The arguments of the step, as the manager client documents them.
