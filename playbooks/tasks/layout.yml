---
# Runs the layout planner on the Ansible controller. It warns of each level of mysql_ha_survive that falls short.
- name: Plan the loss of each host, zone and city
  delegate_to: localhost
  become: false
  module_defaults:
    lossless.mysql_ha.mysql_layout_info: "{{ lookup('lossless.mysql_ha.layout') }}"
  lossless.mysql_ha.mysql_layout_info:
  register: mysql_ha_layout
