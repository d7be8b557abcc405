---
# Collection-wide values: the members, and how the drill's application connects to them.
drill_members: "{{ query('lossless.mysql_ha.members') }}"
drill_ca_cert: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_ca_cert') }}"

# The application host that runs the writer and the observer, by its inventory name.
drill_app_host: >-
  {{ query('ansible.builtin.inventory_hostnames', lookup('lossless.mysql_ha.value', 'mysql_ha_app_hosts')) | first }}

drill_user: lossless_drill
drill_password: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_drill_password') }}"

# What the writer connects to. auto: HAProxy where the inventory has such hosts, else the first VIP, else the write ports.
drill_endpoint: auto
# A custom address, such as a load balancer's, and a custom port (0: the endpoint's port).
drill_addresses: []
drill_port: 0
# Whether the certificate must name the endpoint; its chain is always verified. auto: where the collection issued it.
drill_verify_identity: auto

# The directory for programs, logs and reports on the application host, and the directory that the report is fetched to.
drill_directory: /var/lib/lossless-mysql-ha/drill
drill_report_directory: >-
  {{ lookup('lossless.mysql_ha.value', 'mysql_ha_drill_report_directory')
     or lookup('ansible.builtin.env', 'PWD') ~ '/build/drill' }}

# Load: persistent connections, connections opened per transaction, and the pause between transactions in ms.
drill_connections: 8
drill_fresh_connections: 2
drill_pause_ms: 10
# Additional load: large transactions ([{megabytes: 4, every: 5}, {megabytes: 200}] is 4 MB every five seconds and 200
# MB once), and the seconds between DDL statements (0: none).
drill_large_transactions: []
drill_change_tables_every: 0

# The number of acknowledged transactions required before the fault, and from the new primary after it.
drill_acknowledgements_before: 1000
drill_acknowledgements_after: 300
# The timeout for each of these waits, in seconds.
drill_patience: 60

# mysqld on the database hosts.
drill_unit: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_unit') }}"
drill_socket: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_socket') }}"

# The documented limit, in ms, for which two hosts may both hold the VIP or the write port. A running keeper releases
# them within its lease. If it is killed or hangs, the kernel does, within the lease plus two seconds
# (roles/vip/README.md).
drill_address_lease_ms: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_address_bound_ms') }}"

# The programs that the entry point `stop` stops.
drill_stop: [writer, observer]
# Whether the entry point `start` starts the observer, too.
drill_observe: true
