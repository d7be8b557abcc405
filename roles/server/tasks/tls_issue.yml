---
- name: TLS | Create the CA
  ansible.builtin.include_tasks: tls_ca.yml

- name: TLS | Install the CA certificate on this host
  ansible.builtin.copy:
    content: "{{ __server_ca_pem.content | b64decode }}"
    dest: "{{ __server_tls_directory }}/ca.pem"
    owner: root
    group: root
    mode: "0644"
  register: __server_tls_ca_installed

# The key is generated on this host and never leaves it.
- name: TLS | Generate the server key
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

# This file is written after the certificate, so the run after an interrupted one signs again.
- name: TLS | Check whether the certificate has the required names
  ansible.builtin.template:
    src: cert.ext.j2
    dest: "{{ __server_tls_directory }}/cert.ext"
    owner: root
    group: root
    mode: "0644"
  check_mode: true
  register: __server_tls_names

- name: TLS | Check the issuer and the expiry date of the certificate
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

- name: TLS | Issue a new certificate
  ansible.builtin.include_tasks: tls_sign.yml
  when: >-
    __server_tls_names is changed or __server_tls_new_key is changed or __server_tls_verified.rc != 0
