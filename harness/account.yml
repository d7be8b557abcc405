---
# Variables: bench_primary. The benchmarks write with the drill account.
- name: Set up the account for benchmark writers
  hosts: "{{ bench_primary | default('localhost') }}"
  gather_facts: false
  become: true
  tasks:
    - name: Create the account
      lossless.mysql_ha.mysql_account:
        user: "{{ drill_user | default('lossless_drill') }}"
        duty: drill
        password: "{{ mysql_ha_drill_password }}"
        login_unix_socket: "{{ mysql_ha_socket | default('/run/mysqld/mysqld.sock') }}"
        ca_cert: "{{ mysql_ha_ca_cert | default('/etc/lossless-mysql-ha/tls/ca.pem') }}"
