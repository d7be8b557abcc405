---
- name: TLS | Create the CA's directory, configuration, key and certificate
  lossless.mysql_ha.mysql_host_files:
    files:
      - {path: "{{ __server_directory }}", state: directory, owner: root, group: root, mode: "0755"}
      - {path: "{{ __server_ca_directory }}", state: directory, owner: root, group: root, mode: "0700"}
      - path: "{{ __server_ca_directory }}/ca.cnf"
        content: "{{ lookup('ansible.builtin.template', 'ca.cnf.j2') }}"
        owner: root
        group: root
        mode: "0600"
      - path: "{{ __server_ca_directory }}/ca-key.pem"
        generate: [openssl, genpkey, -algorithm, EC, -pkeyopt, "ec_paramgen_curve:P-384"]
        mode: "0600"
      - path: "{{ __server_ca_directory }}/ca.pem"
        generate:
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
        mode: "0644"
    read:
      contents: ["{{ __server_ca_directory }}/ca.pem"]
  delegate_to: "{{ server_tls_ca_host }}"
  run_once: true # noqa: run-once[task] - one authority for all
  register: __server_ca_created

- name: TLS | Record the CA certificate
  ansible.builtin.set_fact:
    __server_ca_pem: {content: "{{ __server_ca_created.found.contents.values() | first | b64encode }}"}
  run_once: true # noqa: run-once[task] - one authority for all
