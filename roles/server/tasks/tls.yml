---
- name: TLS | Check that a certificate exists, because the CA host is unreachable
  ansible.builtin.stat:
    path: "{{ __server_tls_directory }}/cert.pem"
    get_checksum: false
  register: __server_tls_existing
  failed_when: not __server_tls_existing.stat.exists
  when: server_tls_cert == '' and __server_ca_is_down

- name: TLS | Issue a certificate from the collection's CA
  ansible.builtin.include_tasks: tls_issue.yml
  # Without the CA host, a server keeps the certificate that it has.
  when: server_tls_cert == '' and not __server_ca_is_down

- name: TLS | Install a custom certificate
  ansible.builtin.include_tasks: tls_custom.yml
  when: server_tls_cert != ''
