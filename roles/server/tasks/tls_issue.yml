---
- name: TLS | the authority
  ansible.builtin.include_tasks: tls_ca.yml

- name: TLS | the authority's certificate on this host
  ansible.builtin.copy:
    content: "{{ __server_ca_pem.content | b64decode }}"
    dest: "{{ __server_tls_directory }}/ca.pem"
    owner: root
    group: root
    mode: "0644"
  register: __server_tls_ca_installed

# Made here, and it never leaves.
- name: TLS | this server's key
  ansible.builtin.command:
    argv:
      - openssl
      - genpkey
      - -algorithm
      - EC
      - -pkeyopt
      - ec_paramgen_curve:P-256
      - -out
      - "{{ __server_tls_directory }}/key.pem"
    creates: "{{ __server_tls_directory }}/key.pem"
  register: __server_tls_new_key

# Written after the certificate, so that an interrupted run signs again.
- name: TLS | whether the certificate carries the names it should
  ansible.builtin.template:
    src: cert.ext.j2
    dest: "{{ __server_tls_directory }}/cert.ext"
    owner: root
    group: root
    mode: "0644"
  check_mode: true
  register: __server_tls_names

- name: TLS | whether the certificate is this authority's, and will still be valid
  ansible.builtin.command:
    argv:
      - openssl
      - verify
      - -attime
      - "{{ (now(utc=true).timestamp() | int) + (server_tls_renew_before | int) * 86400 }}"
      - -CAfile
      - "{{ __server_tls_directory }}/ca.pem"
      - "{{ __server_tls_directory }}/cert.pem"
  register: __server_tls_verified
  changed_when: false
  failed_when: __server_tls_verified.rc not in [0, 1, 2]
  check_mode: false

- name: TLS | a certificate from the authority
  ansible.builtin.include_tasks: tls_sign.yml
  when: >-
    __server_tls_names is changed or __server_tls_new_key is changed or __server_tls_verified.rc != 0
