---
# Variables: bench_primary, own_user, own_duty, own_password (a file). The account does not require TLS, so that it can
# connect through an address that the server certificates do not name.
- name: Set up an account for a drill or benchmark program
  hosts: "{{ bench_primary | default('localhost') }}"
  gather_facts: false
  become: true
  tasks:
    - name: Create the account
      lossless.mysql_ha.mysql_account:
        user: "{{ own_user }}"
        duty: "{{ own_duty }}"
        password: "{{ lookup('ansible.builtin.file', own_password) }}"
        require_tls: false
        login_unix_socket: "{{ mysql_ha_socket | default('/run/mysqld/mysqld.sock') }}"
        ca_cert: "{{ mysql_ha_ca_cert | default('/etc/lossless-mysql-ha/tls/ca.pem') }}"
