---
# Check mode cannot predict the plays that depend on servers that are not installed yet.
- name: Say that this play is not checked
  ansible.builtin.debug:
    msg: "NOT CHECKED: {{ ansible_play_name }}. Check mode can show that only after the servers are installed."
  when: &has_new_hosts >-
    ansible_check_mode and query('lossless.mysql_ha.members') | map(attribute='name') | select('in', groups.all)
    | map('extract', hostvars) | selectattr('server_is_new', 'defined') | selectattr('server_is_new') | list | length > 0

- name: End the play in check mode if a server is not installed yet
  ansible.builtin.meta: end_play
  when: *has_new_hosts
