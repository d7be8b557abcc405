---
# Check mode cannot predict the plays that depend on servers that are not installed yet.
- name: End the play in check mode if a server is not installed yet
  ansible.builtin.meta: end_play
  when: >-
    ansible_check_mode and query('lossless.mysql_ha.members') | map(attribute='name') | select('in', groups.all)
    | map('extract', hostvars) | selectattr('server_is_new', 'defined') | selectattr('server_is_new') | list | length > 0
