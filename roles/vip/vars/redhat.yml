---
__vip_mysqld_unit: mysqld
# Python 3.6 (RHEL 8) and PyMySQL 0.10 (RHEL 9) are too old.
__vip_appstream: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_rhel_python') }}"
__vip_python: "{{ '/usr/bin/python3' if ansible_facts.distribution_major_version is version('10', '>=') else '/usr/bin/' ~ __vip_appstream }}"
__vip_write_port_packages: [nftables]
__vip_dns_hook_packages: [bind-utils]
__vip_packages: "{{ __vip_packages_own if ansible_facts.distribution_major_version is version('10', '>=') else __vip_packages_beside }}"
__vip_packages_own:
  - iproute
  - python3
  - python3-PyMySQL
  - python3-cryptography
__vip_packages_beside:
  - iproute
  - "{{ __vip_appstream }}"
  - "{{ __vip_appstream }}-PyMySQL"
  - "{{ __vip_appstream }}-cryptography"
