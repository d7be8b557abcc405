---
# Python 3.6 (RHEL 8) and PyMySQL 0.10 (RHEL 9) are too old.
__witness_python: "{{ '/usr/bin/python3' if ansible_facts.distribution_major_version is version('10', '>=') else '/usr/bin/python3.11' }}"
__witness_packages: "{{ __witness_packages_own if ansible_facts.distribution_major_version is version('10', '>=') else __witness_packages_beside }}"
__witness_packages_own:
  - openssl
  - python3
  - python3-PyMySQL
  - python3-cryptography
__witness_packages_beside:
  - openssl
  - python3.11
  - python3.11-PyMySQL
  - python3.11-cryptography
