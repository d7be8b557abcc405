---
- name: TLS | Read the CA certificate, if there is one
  ansible.builtin.slurp:
    src: "{{ __server_ca_directory }}/ca.pem"
  delegate_to: "{{ server_tls_ca_host }}"
  run_once: true # noqa: run-once[task] - one authority for all
  register: __server_ca_pem
  failed_when: false

- name: TLS | Create the CA
  ansible.builtin.include_tasks: tls_ca.yml
  when: __server_ca_pem.content is not defined

- name: TLS | Install the CA certificate and a key, and check the existing certificate against them
  lossless.mysql_ha.mysql_host_files:
    files:
      - "{{ __server_tls_directory_entry }}"
      # The key is generated on this host and never leaves it.
      - "{{ __server_tls_key_entry | combine({'generate': __server_tls_key_command}) }}"
      - path: "{{ __server_tls_directory }}/ca.pem"
        content: "{{ __server_ca_pem.content | b64decode }}"
        owner: root
        group: root
        mode: "0644"
    read:
      # This file is written after the certificate, so the run after an interrupted one signs again.
      contents: ["{{ __server_tls_directory }}/cert.ext"]
      commands:
        verify:
          - openssl
          - verify
          - -attime
          - "{{ (now(utc=true).timestamp() | int) + (server_tls_renew_before | int) * 86400 }}"
          - -CAfile
          - "{{ __server_tls_directory }}/ca.pem"
          - "{{ __server_tls_directory }}/cert.pem"
        certified_key: [openssl, x509, -noout, -pubkey, -in, "{{ __server_tls_directory }}/cert.pem"]
        public_key: [openssl, pkey, -pubout, -in, "{{ __server_tls_directory }}/key.pem"]
        csr:
          - openssl
          - req
          - -new
          - -key
          - "{{ __server_tls_directory }}/key.pem"
          - -utf8
          - -subj
          # The host names are in subjectAltName. The CN is only informational, and limited to 64 characters.
          - "/CN={{ inventory_hostname | regex_replace('[/+=]', '_') | truncate(64, true, '', 0) }}"
  vars:
    __server_tls_key_command: [openssl, genpkey, -algorithm, EC, -pkeyopt, "ec_paramgen_curve:P-256"]
  register: __server_tls_installed

- name: TLS | Issue a new certificate
  ansible.builtin.include_tasks: tls_sign.yml
  when: >-
    __server_tls_found.commands.verify.rc != 0
    or __server_tls_found.commands.certified_key.stdout != __server_tls_found.commands.public_key.stdout
    or __server_tls_found.contents.values() | first != lookup('ansible.builtin.template', 'cert.ext.j2')
  vars:
    __server_tls_found: "{{ __server_tls_installed.found }}"
