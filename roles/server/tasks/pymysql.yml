---
# Entry point: installs PyMySQL on a Debian or Ubuntu host that connects to the servers. Needs no facts, so it can be
# delegated. On the RHEL family the operator must also choose the interpreter.
- name: PyMySQL | Try to import it
  lossless.mysql_ha.mysql_host_info:
    paths: [/etc/debian_version]
    commands:
      imported: [/usr/bin/python3, -c, "import cryptography, pymysql"]
  register: __server_client

- name: PyMySQL | Install it
  ansible.builtin.apt:
    name: [python3-cryptography, python3-pymysql]
    update_cache: true
  when: __server_client.commands.imported.rc != 0 and __server_client.paths['/etc/debian_version'].exists and not ansible_check_mode
