---
# Needs the packages and the users. It checks the keys against the repository, so include it again after a download.
- name: Key | Check that the services can see the key file
  ansible.builtin.assert:
    that: backup_key_file is match('/') and backup_key_file is not match('/(root|home|run/user|tmp|var/tmp)/')
    fail_msg: >-
      The backup services cannot read {{ backup_key_file }}: they need an absolute path, and systemd hides home and
      temporary directories from them. Set backup_key_file to /etc/lossless-mysql-ha/backup.key. If you have a key
      already, set it as mysql_ha_backup_key in the vault. No key was changed.
    quiet: true
  when: backup_key_file != ''

# The module masks the keys in its log and its result. With no_log, its error messages would be hidden too.
- name: Key | Install the encryption keys, and check them against the repository
  lossless.mysql_ha.mysql_backup_key:
    directory: "{{ backup_directory }}"
    key_file: "{{ backup_key_file or omit }}"
    key: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_backup_key') or omit }}"
    old_keys: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_backup_old_keys') }}"
    owner: "{{ __backup_user }}"
  vars:
    ansible_python_interpreter: "{{ backup_python }}"
  register: __backup_keys

- name: Key | Show which keys the repository needs
  ansible.builtin.debug:
    msg: "{{ __backup_keys.encryption_keys | map(attribute='line') | list }}"
  when: __backup_keys.encryption_keys | length > 0
