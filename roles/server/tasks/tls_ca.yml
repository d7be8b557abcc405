---
# Created implicitly, it would get the CA directory's mode, and modules that do not run as root could not read the CA
# certificate.
- name: TLS | Create the parent of the CA directory
  ansible.builtin.file:
    path: "{{ __server_directory }}"
    state: directory
    owner: root
    group: root
    mode: "0755"
  delegate_to: "{{ server_tls_ca_host }}"
  run_once: true # noqa: run-once[task] - one authority for all

- name: TLS | Create the CA directory
  ansible.builtin.file:
    path: "{{ __server_ca_directory }}"
    state: directory
    owner: root
    group: root
    mode: "0700"
  delegate_to: "{{ server_tls_ca_host }}"
  run_once: true # noqa: run-once[task] - one authority for all

- name: TLS | Write the OpenSSL configuration of the CA
  ansible.builtin.template:
    src: ca.cnf.j2
    dest: "{{ __server_ca_directory }}/ca.cnf"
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
