---
# In check mode, what comes after servers that are not there yet cannot be foretold.
- name: Only as far as can be foretold
  ansible.builtin.meta: end_play
  when: >-
    ansible_check_mode and query('lossless.mysql_ha.members') | map(attribute='name') | select('in', groups.all)
    | map('extract', hostvars) | selectattr('server_is_new', 'defined') | selectattr('server_is_new') | list | length > 0
