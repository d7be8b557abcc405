---
# Decodes the rows that an unproven promotion has lost and a witness or sidecar has. The caller reports witness_rows,
# which may be a failure. Variable: witness_rows_of, the hosts to read.
- name: Decode the lost rows that the witness has
  lossless.mysql_ha.mysql_witness_rows:
    cluster: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_cluster') }}"
    servers: "{{ query('lossless.mysql_ha.members') }}"
  failed_when: false
  ignore_unreachable: true
  any_errors_fatal: false
  register: witness_rows
  when: >-
    inventory_hostname in witness_rows_of
    and (lookup('lossless.mysql_ha.value', 'mysql_ha_acknowledgement') == 'witness'
         or inventory_hostname in query('lossless.mysql_ha.hosts', 'witness', optional=true, skippable=true))
