---
# The result can be shown: the loop items hold no secret, and the module hides its password with no_log.
- name: Accounts | Create an account for each duty # noqa: no-log-password
  lossless.mysql_ha.mysql_account:
    user: "{{ __server_account.user }}"
    host: "{{ server_account_host }}"
    duty: "{{ __server_account.duty }}"
    password: "{{ __server_passwords[__server_account.duty] }}"
    keep_old_password: "{{ not server_discard_old_passwords | bool }}"
    login_unix_socket: "{{ server_socket }}"
    ca_cert: "{{ __server_tls_directory }}/ca.pem"
  register: __server_accounts_made
  loop: "{{ __server_accounts }}"
  loop_control:
    loop_var: __server_account
    label: "{{ __server_account.user }}"
  vars:
    ansible_python_interpreter: "{{ server_python }}"
