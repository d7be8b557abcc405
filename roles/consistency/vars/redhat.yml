---
# Python 3.6 (RHEL 8) and PyMySQL 0.10 (RHEL 9) are too old.
__consistency_appstream: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_rhel_python') }}"
__consistency_python: "{{ '/usr/bin/python3' if ansible_facts.distribution_major_version is version('10', '>=') else '/usr/bin/' ~ __consistency_appstream }}"
__consistency_packages: "{{ __consistency_packages_own if ansible_facts.distribution_major_version is version('10', '>=') else __consistency_packages_beside }}"
__consistency_packages_own:
  - python3
  - python3-PyMySQL
  - python3-cryptography
__consistency_packages_beside:
  - "{{ __consistency_appstream }}"
  - "{{ __consistency_appstream }}-PyMySQL"
  - "{{ __consistency_appstream }}-cryptography"
