---
# The key of __server_repository cannot be downloaded. A deployed host still has the one from an earlier run.
- name: Repository | Read which key the entry uses
  ansible.builtin.command:
    argv: [sed, -n, 's|^Signed-By: /|/|p', "/etc/apt/sources.list.d/{{ __server_repository.name }}.sources"]
  register: __server_stored_key
  changed_when: false
  failed_when: false
  check_mode: false

- name: Repository | Require a key from an earlier run
  ansible.builtin.assert:
    that: __server_stored_key.stdout != ''
    success_msg: "WARNING: {{ __server_key_error }} It keeps {{ __server_stored_key.stdout }}."
    fail_msg: "{{ __server_key_error }} Check the address and the network, or set that variable to a file on the host. MySQL was not changed."
  vars:
    __server_key_error: >-
      {{ inventory_hostname }} cannot download {{ __server_repository.key | regex_replace('//[^/]*@', '//') }}
      (server_{{ server_install_from | split('_') | first }}_key): {{ __server_apt_entry.msg }}.

- name: Repository | Write the role's entry with that key
  ansible.builtin.deb822_repository:
    name: "{{ __server_repository.name }}"
    types: deb
    uris: "{{ __server_repository.uri }}"
    suites: "{{ __server_repository.suite }}"
    components: "{{ __server_repository.component }}"
    signed_by: "{{ __server_stored_key.stdout }}"
