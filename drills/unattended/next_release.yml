---
# An example of mysql_ha_upgrade_tasks, for MySQL that was unpacked from an archive: a symlink selects the release.
# Variable: next_release, its directory.
- name: Point the link to the next release
  ansible.builtin.file:
    src: "{{ next_release }}"
    dest: /usr/local/mysql
    state: link
