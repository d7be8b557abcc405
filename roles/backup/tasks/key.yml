---
# Needs the packages and the users. It checks the keys against the repository, so include it again after a download.
- name: Key | Check that the services can see the key file
  ansible.builtin.assert:
    that: __backup_key_file is match('/') and __backup_key_file is not match('/(root|home|run/user|tmp|var/tmp)/')
    fail_msg: >-
      The backup services cannot read {{ __backup_key_file }}: they need an absolute path, and systemd hides home and
      temporary directories from them. Put the key into the vault as mysql_ha_backup_key, and remove backup_key_file
      from the inventory. No key was changed.
    quiet: true
  when: __backup_key_file != ''

# The module masks the keys in its log and its result. With no_log, its error messages would be hidden too.
- name: Key | Install the encryption keys, and check them against the repository
  lossless.mysql_ha.mysql_backup_key:
    directory: "{{ backup_directory }}"
    key_file: "{{ __backup_key_file or omit }}"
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
