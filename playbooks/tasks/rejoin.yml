---
# Runs on the rejoining host, at most twice: before mysqld is started, and after. Variable: rejoin_name, if it is delegated.
- name: Rejoin the cluster
  lossless.mysql_ha.mysql_rejoin:
    name: "{{ rejoin_name | default(inventory_hostname) }}"
    way: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_way') }}"
    given_up: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_given_up') }}"
    replication_password: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_replication_password') }}"
    heartbeat_period: "{{ lookup('lossless.mysql_ha.derived', 'heartbeat_period') }}"
    clone_password: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_clone_password') }}"
  register: rejoin_result

- name: Show the findings and the steps taken
  ansible.builtin.debug:
    msg: >-
      {{ [rejoin_name | default(inventory_hostname) ~ ': ' ~ rejoin_result.state ~ ', method ' ~ rejoin_result.way ~ ', primary ' ~ rejoin_result.primary]
         + (['the primary lacks ' ~ rejoin_result.surplus ~ ', archived in ' ~ rejoin_result.archive] if rejoin_result.surplus else [])
         + rejoin_result.why | map(attribute='message') | list + rejoin_result.steps }}
