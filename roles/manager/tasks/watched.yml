---
# Entry point: sets manager_watches to the clusters that this host's manager monitors. Changes nothing.
- name: Watched | Look for the manager's configuration
  ansible.builtin.stat:
    path: "{{ __manager_config }}"
    get_checksum: false
  register: __manager_configured

# It contains passwords.
- name: Watched | Read the configuration
  ansible.builtin.slurp:
    src: "{{ __manager_config }}"
  when: __manager_configured.stat.exists
  register: __manager_read
  no_log: true

- name: Watched | Separate the clusters of this run from the others
  ansible.builtin.set_fact:
    manager_watches:
      ours: "{{ __manager_watched | intersect(__manager_named) }}"
      others: "{{ __manager_watched | difference(__manager_named) }}"
  vars:
    __manager_named: "{{ lookup('lossless.mysql_ha.value', 'manager_clusters') | map(attribute='name') | list }}"
    __manager_watched: >-
      {{ (__manager_read.content | b64decode | from_json).clusters | map(attribute='name') | list
         if __manager_configured.stat.exists else [] }}
