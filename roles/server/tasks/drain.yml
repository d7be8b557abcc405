---
# Entry point: takes a semi-sync replica out of the load balancers until its restart, and lets its readers finish.
- name: Drain | Wait for the readers
  ansible.builtin.command:
    argv: [/usr/local/bin/mysql-ha-drain, --timeout, "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_drain_timeout') }}"]
    # Only hosts with a keeper have this command.
    removes: /usr/local/bin/mysql-ha-drain
  register: __server_drained
  changed_when: false
  # A server that cannot be drained may need its restart. Status 3: it has become the primary.
  failed_when: __server_drained.rc | default(0) == 3
  when:
    - lookup('lossless.mysql_ha.value', 'mysql_ha_drain_timeout') > 0
    - not (ansible_check_mode or lookup('lossless.mysql_ha.value', 'mysql_ha_innodb_cluster'))

- name: Drain | Name the readers that the restart interrupts
  ansible.builtin.debug:
    msg: "WARNING: the restart interrupts readers: {{ __server_drained.stderr | default('') }}"
  when: __server_drained.rc | default(0) != 0
