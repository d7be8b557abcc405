---
# On a host that connects to the servers.
- name: Install the CA certificate
  ansible.builtin.include_role:
    name: lossless.mysql_ha.server
    tasks_from: ca_client

- name: Install PyMySQL on the control hosts
  ansible.builtin.include_role:
    name: lossless.mysql_ha.server
    tasks_from: pymysql
  when:
    - inventory_hostname in query('lossless.mysql_ha.hosts', 'control', skippable=true)
    - ansible_python_interpreter | default('auto') is match('auto|/usr/bin/python3$')

- name: Pin the members' addresses on the hosts that run failovers
  ansible.builtin.include_role:
    name: lossless.mysql_ha.server
    tasks_from: names
  when:
    - inventory_hostname in query('lossless.mysql_ha.hosts', 'control', 'manager', optional=true, skippable=true)
    - ansible_connection | default('') is not search('local$')
