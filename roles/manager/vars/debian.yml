---
__manager_python: /usr/bin/python3
__manager_packages:
  - openssl
  - python3
  - python3-cryptography
  - python3-pymysql
