---
# Checks that the server can use component_keyring_file, and creates its file.
# This precedes any run of mysqld as root, which would create a missing file as its own.
- name: Keyring | Look for an existing keyring
  ansible.builtin.command:
    argv: >-
      {{ __server_run_module + [__server_package ~ '.server.keyring_precheck', '--mysqld', __server_mysqld,
           '--path', __server_keyring_file, '--datadir', __server_datadir, '--socket', server_socket, '--']
         + __server_print_defaults.stdout.splitlines() | select('match', __server_installation_options ~ '|--early[-_]plugin') | list }}
  register: __server_keyring_found
  changed_when: false
  check_mode: false

- name: Keyring | Check that the server keeps its keys
  ansible.builtin.assert:
    that: __server_keyring.problems | length == 0
    fail_msg: "MySQL on {{ inventory_hostname }}: {{ __server_keyring.problems | join(' ') }} The keyring was not changed."
    quiet: true

# The unit does not start without the file: mysqld would create an empty one, for example on an unmounted disk.
- name: Keyring | Create the keyring file, and let only mysql use it
  lossless.mysql_ha.mysql_host_files:
    files:
      - {path: "{{ __server_keyring_file | dirname }}", state: directory, owner: mysql, group: mysql, mode: "0750"}
      - {path: "{{ __server_keyring_file }}", state: any_content, owner: mysql, group: mysql, mode: "0600"}

# MySQL never syncs the file.
- name: Keyring | Make writes to the keyring synchronous
  ansible.builtin.command:
    argv: "{{ __server_run_module + [__server_package ~ '.server.keyring_file', '--path', __server_keyring_file] }}"
  register: __server_keyring_synchronous
  changed_when: __server_keyring_synchronous.stdout != ''

- name: Keyring | Warn of a keyring that a power loss can destroy
  ansible.builtin.debug:
    msg: "WARNING: {{ __server_keyring_synchronous.stderr }}"
  when: __server_keyring_synchronous.stderr | default('') != ''
