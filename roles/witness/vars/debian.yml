---
__witness_python: /usr/bin/python3
__witness_packages:
  - openssl
  - python3
  - python3-cryptography
  - python3-pymysql
