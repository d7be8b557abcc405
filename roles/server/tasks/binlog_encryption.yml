---
# mysqld --validate-config accepts binlog_encryption without a keyring, but the server then does not start.
- name: Binlog encryption | Look for the manifest of another keyring
  ansible.builtin.stat:
    path: "{{ item }}.my"
    get_checksum: false
  loop: "{{ ([__server_mysqld] + __server_mysqld_paths) | unique }}"
  register: __server_manifests
  when: not __server_has_keyring

- name: Binlog encryption | Require a keyring
  ansible.builtin.assert:
    that: >-
      __server_manifests.results | selectattr('stat.exists') | list | length > 0
      or __server_print_defaults.stdout is search('(?m)^--(loose.)?(early.plugin.load=.*keyring|binlog.encryption)')
    fail_msg: >-
      binlog_encryption in server_settings needs a keyring, and mysqld on {{ inventory_hostname }} has none, so it would
      not start. Set mysql_ha_keyring to file. Nothing was changed.
    quiet: true
  when: not __server_has_keyring
