---
# Deploys the witness on a witness host, or on a database host whose acknowledgements are to come from a sidecar.
- name: Refuse a witness that this inventory cannot have
  ansible.builtin.fail:
    msg: >-
      {{ inventory_hostname }} is both a database host and a witness host. Remove it from the witness hosts. For a witness
      beside each database server, set mysql_ha_acknowledgement to witness.
  when:
    - inventory_hostname in query('lossless.mysql_ha.hosts', 'witness', optional=true, skippable=true)
    - inventory_hostname in query('lossless.mysql_ha.hosts', 'database', skippable=true)

- name: Pin the members' addresses on a witness host
  ansible.builtin.include_role:
    name: lossless.mysql_ha.server
    tasks_from: names
  when: inventory_hostname in query('lossless.mysql_ha.hosts', 'witness', optional=true, skippable=true)

- name: Deploy the witness
  ansible.builtin.include_role:
    name: lossless.mysql_ha.witness
  when: >-
    inventory_hostname in query('lossless.mysql_ha.hosts', 'witness', optional=true, skippable=true)
    or (lookup('lossless.mysql_ha.value', 'mysql_ha_acknowledgement') == 'witness'
        and lookup('lossless.mysql_ha.value', 'mysql_ha_acknowledges'))
