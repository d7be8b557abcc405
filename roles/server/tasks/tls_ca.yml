---
- name: TLS | Install the CA of mysql_ha_ca
  when: __server_given != ''
  run_once: true # noqa: run-once[task] - one authority for all
  vars:
    __server_given: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_ca') }}"
    __server_blocks: >-
      {{ (__server_given if '-----BEGIN' in __server_given else lookup('ansible.builtin.file', __server_given))
         | regex_findall('(?s)-----BEGIN.*?-----END [A-Z ]+-----') }}
    __server_keys: "{{ __server_blocks | select('match', '-----BEGIN (EC |RSA )?PRIVATE') | list }}"
    __server_certificates: "{{ __server_blocks | select('match', '-----BEGIN CERTIFICATE') | list }}"
  block:
    - name: TLS | Check that mysql_ha_ca can sign
      ansible.builtin.import_tasks: tls_check.yml
      vars:
        __server_tls_checked: authority

    - name: TLS | Check that mysql_ha_ca has one key
      ansible.builtin.assert:
        that: __server_keys | length == 1 and __server_certificates | length > 0
        fail_msg: mysql_ha_ca must hold the contents of both ca-key.pem, without a passphrase, and ca.pem. The CA was not restored.
        quiet: true

    - name: TLS | Write the CA's key and certificate
      lossless.mysql_ha.mysql_host_files:
        files:
          - {path: "{{ __server_ca_directory }}", state: directory, mode: "0700"}
          - {path: "{{ __server_ca_directory }}/ca-key.pem", secret: "{{ __server_keys[0] }}\n", mode: "0600"}
          - {path: "{{ __server_ca_directory }}/ca.pem", content: "{{ __server_certificates | join('\n') }}\n", mode: "0644"}
      delegate_to: "{{ server_tls_ca_host }}"

- name: TLS | Provide openssl on the CA host
  delegate_to: "{{ server_tls_ca_host }}"
  run_once: true # noqa: run-once[task] - one authority for all
  block:
    - name: TLS | Look for openssl
      lossless.mysql_ha.mysql_host_info:
        paths: [/etc/debian_version]
        commands:
          openssl: [openssl, version]
      register: __server_ca_tools

    - name: TLS | Install openssl with apt
      ansible.builtin.apt:
        name: openssl
        update_cache: true
      when: __server_ca_tools.commands.openssl.rc != 0 and __server_ca_tools.paths['/etc/debian_version'].exists

    - name: TLS | Install openssl with dnf
      ansible.builtin.command:
        argv: "{{ ['dnf', '--assumeyes', 'install', 'openssl'] }}"
      changed_when: true
      when: __server_ca_tools.commands.openssl.rc != 0 and not __server_ca_tools.paths['/etc/debian_version'].exists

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
          - "{{ lookup('lossless.mysql_ha.value', 'server_tls_ca_days') }}"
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
    # The CA renews only the certificates that it has a copy of.
    __server_ca_is_new: true
    __server_ca_pem: {content: "{{ __server_ca_created.found.contents.values() | first | b64encode }}"}
  run_once: true # noqa: run-once[task] - one authority for all
