---
# Collection-wide: who takes part, and how the drill's application reaches the database.
drill_members: "{{ query('lossless.mysql_ha.members') }}"
drill_ca_cert: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_ca_cert') }}"

# The application host that runs the writer and the observer, by its inventory name.
drill_app_host: >-
  {{ query('ansible.builtin.inventory_hostnames', lookup('lossless.mysql_ha.value', 'mysql_ha_app_hosts')) | first }}

drill_user: lossless_drill
drill_password: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_drill_password') }}"

# What the writer connects to. auto: HAProxy where the inventory has such hosts, else the first VIP, else the write ports.
drill_endpoint: auto
# An address of your own instead, such as a load balancer's, and another port than the endpoint's (0: the endpoint's).
drill_addresses: []
drill_port: 0
# Whether the certificate must name the endpoint; its chain is always verified. auto: where the collection issued it.
drill_verify_identity: auto

# Where programs, logs and reports lie on the application host, and where the report is fetched to.
drill_directory: /var/lib/lossless-mysql-ha/drill
drill_report_directory: >-
  {{ lookup('lossless.mysql_ha.value', 'mysql_ha_drill_report_directory')
     or lookup('ansible.builtin.env', 'PWD') ~ '/build/drill' }}

# Load: connections that stay, connections that are opened for every transaction, and the pause of each in ms.
drill_connections: 8
drill_fresh_connections: 2
drill_pause_ms: 10
# Beside them: large transactions ([{megabytes: 4, every: 5}, {megabytes: 200}]: one of 4 MB every five seconds, and once
# one of 200), and the seconds between two changes of a table's definition (0: none).
drill_large_transactions: []
drill_change_tables_every: 0

# How much has to be acknowledged before the fault, and by the new primary after it.
drill_acknowledgements_before: 1000
drill_acknowledgements_after: 300
# Seconds to wait for either.
drill_patience: 60

# mysqld on the database hosts.
drill_unit: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_unit') }}"
drill_socket: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_socket') }}"

# The stated bound, in ms, within which two hosts may hold the VIP or the write port. A running keeper lets go
# within its lease; when it was killed or frozen the kernel does, within the lease and two seconds (roles/vip, "The lease").
drill_address_lease_ms: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_address_bound_ms') }}"

# Which programs the entry point `stop` ends.
drill_stop: [writer, observer]
# Whether the entry point `start` starts the observer, too.
drill_observe: true
