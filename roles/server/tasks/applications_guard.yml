---
# An account change that waited for its acknowledgement would block all logins, the replicas' too.
- name: Applications | Commit a heartbeat, if this is the primary
  ansible.builtin.command:
    argv: >-
      {{ __server_run_module + [__server_package ~ '.server.local', 'account-readiness', '--socket', server_socket]
         + (['--check'] if ansible_check_mode else []) }}
  register: __server_readiness
  changed_when: false
  check_mode: false

- name: Applications | Require acknowledged commits
  ansible.builtin.assert:
    that: not (__server_readiness.stdout | from_json).blocked
    fail_msg: >-
      Commits on {{ inventory_hostname }} are not acknowledged, so an account change would block all logins. Bring the
      semi-sync replicas back, and run site again.
    quiet: true
