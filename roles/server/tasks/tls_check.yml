---
# Variables: __server_tls_checked, a term of the lookup. A refusal ends the play before any of its hosts is changed.
- name: TLS | Refuse an unusable custom certificate
  ansible.builtin.fail:
    msg: "{{ query('lossless.mysql_ha.certificate_errors', __server_tls_checked) + ['It was not installed.'] }}"
  when:
    - __server_tls_checked == 'authority' or [server_tls_ca_cert, server_tls_cert, server_tls_key] is any
    - query('lossless.mysql_ha.certificate_errors', __server_tls_checked) | length > 0
  any_errors_fatal: true
