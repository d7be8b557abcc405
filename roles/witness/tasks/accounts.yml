---
# The running witness reads the file at each login.
- name: Accounts | Update the accounts that may log in to the witness
  ansible.builtin.command:
    argv: >-
      {{ __witness_run + [__witness_package ~ '.accounts', __witness_etc ~ '/accounts.json']
         + ['--discard-old'] * (witness_discard_old_passwords | bool) + ['--check'] * ansible_check_mode }}
    stdin: "{{ __witness_accounts | to_json }}"
  register: __witness_accounts_stored
  changed_when: __witness_accounts_stored.stdout == 'changed'
  check_mode: false
  no_log: true
