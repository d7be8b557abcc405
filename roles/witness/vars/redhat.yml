---
# Python 3.6 (RHEL 8) and PyMySQL 0.10 (RHEL 9) are too old.
__witness_appstream: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_rhel_python') }}"
__witness_python: "{{ '/usr/bin/python3' if ansible_facts.distribution_major_version is version('10', '>=') else '/usr/bin/' ~ __witness_appstream }}"
__witness_packages: "{{ __witness_packages_own if ansible_facts.distribution_major_version is version('10', '>=') else __witness_packages_beside }}"
__witness_packages_own:
  - openssl
  - python3
  - python3-PyMySQL
  - python3-cryptography
__witness_packages_beside:
  - openssl
  - "{{ __witness_appstream }}"
  - "{{ __witness_appstream }}-PyMySQL"
  - "{{ __witness_appstream }}-cryptography"
