---
# Python 3.6 (RHEL 8) and PyMySQL 0.10 (RHEL 9) are too old.
__manager_appstream: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_rhel_python') }}"
__manager_python: "{{ '/usr/bin/python3' if ansible_facts.distribution_major_version is version('10', '>=') else '/usr/bin/' ~ __manager_appstream }}"
__manager_packages: "{{ __manager_packages_own if ansible_facts.distribution_major_version is version('10', '>=') else __manager_packages_beside }}"
__manager_packages_own:
  - openssl
  - python3
  - python3-PyMySQL
  - python3-cryptography
__manager_packages_beside:
  - openssl
  - "{{ __manager_appstream }}"
  - "{{ __manager_appstream }}-PyMySQL"
  - "{{ __manager_appstream }}-cryptography"
