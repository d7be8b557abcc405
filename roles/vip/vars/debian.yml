---
__vip_mysqld_unit: mysql
__vip_python: /usr/bin/python3
__vip_write_port_packages: [nftables]
__vip_dns_hook_packages: [bind9-dnsutils]
__vip_packages:
  - iproute2
  - python3
  - python3-cryptography
  - python3-pymysql
