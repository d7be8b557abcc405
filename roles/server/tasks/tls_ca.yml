---
- name: TLS | Create the CA directory and its OpenSSL configuration
  lossless.mysql_ha.mysql_host_files:
    files:
      - {path: "{{ __server_directory }}", state: directory, owner: root, group: root, mode: "0755"}
      - {path: "{{ __server_ca_directory }}", state: directory, owner: root, group: root, mode: "0700"}
      - path: "{{ __server_ca_directory }}/ca.cnf"
        content: "{{ lookup('ansible.builtin.template', 'ca.cnf.j2') }}"
        owner: root
        group: root
        mode: "0600"
  delegate_to: "{{ server_tls_ca_host }}"
  run_once: true # noqa: run-once[task] - one authority for all

- name: TLS | Generate the CA key
  ansible.builtin.command:
    argv:
      - openssl
      - genpkey
      - -algorithm
      - EC
      - -pkeyopt
      - ec_paramgen_curve:P-384
      - -out
      - "{{ __server_ca_directory }}/ca-key.pem"
    creates: "{{ __server_ca_directory }}/ca-key.pem"
  delegate_to: "{{ server_tls_ca_host }}"
  run_once: true # noqa: run-once[task] - one authority for all

- name: TLS | Create the CA certificate
  ansible.builtin.command:
    argv:
      - openssl
      - req
      - -new
      - -x509
      - -config
      - "{{ __server_ca_directory }}/ca.cnf"
      - -key
      - "{{ __server_ca_directory }}/ca-key.pem"
      - -utf8
      - -sha384
      - -days
      - "{{ server_tls_ca_days }}"
      - -subj
      - "{{ server_tls_ca_subject }}"
      - -out
      - "{{ __server_ca_directory }}/ca.pem"
    creates: "{{ __server_ca_directory }}/ca.pem"
  delegate_to: "{{ server_tls_ca_host }}"
  run_once: true # noqa: run-once[task] - one authority for all

- name: TLS | Read the CA certificate
  ansible.builtin.slurp:
    src: "{{ __server_ca_directory }}/ca.pem"
  delegate_to: "{{ server_tls_ca_host }}"
  run_once: true # noqa: run-once[task] - one authority for all
  register: __server_ca_pem
