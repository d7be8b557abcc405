---
- name: TLS | Check that the certificate signing request (CSR) was created
  ansible.builtin.fail:
    msg: >-
      Cannot create a CSR from {{ __server_tls_directory }}/key.pem on {{ inventory_hostname }}:
      {{ __server_tls_installed.found.commands.csr.stderr }}. If the key is damaged, delete it and run the playbook again.
  when: __server_tls_installed.found.commands.csr.rc != 0 and not ansible_check_mode

- name: TLS | Sign the certificate on the CA host
  lossless.mysql_ha.mysql_host_files:
    files:
      - path: "{{ __server_ca_directory }}/{{ __server_tls_name }}.csr"
        content: "{{ __server_tls_installed.found.commands.csr.stdout }}\n"
        mode: "0600"
        # The subject is copied from the host's request, and some clients compare the CN with the server's name.
        validate:
          - sh
          - -c
          - >-
            test "$(openssl req -noout -subject -nameopt utf8,sep_comma_plus -in "$1")" = "subject=$0"
            || { echo "the host has requested another subject than $0, and may be compromised"; exit 1; }
          - "{{ __server_tls_subject }}"
      - path: "{{ __server_ca_directory }}/{{ __server_tls_name }}.ext"
        content: "{{ lookup('ansible.builtin.template', 'cert.ext.j2') }}"
        mode: "0600"
      - path: "{{ __server_ca_directory }}/{{ __server_tls_name }}.pem"
        regenerate: true
        generate:
          - openssl
          - x509
          - -req
          - -in
          - "{{ __server_ca_directory }}/{{ __server_tls_name }}.csr"
          - -CA
          - "{{ __server_ca_directory }}/ca.pem"
          - -CAkey
          - "{{ __server_ca_directory }}/ca-key.pem"
          - -set_serial
          # Avoids a serial number file, which concurrent signings would have to share.
          - "{{ ('0x' ~ (inventory_hostname ~ now(utc=true).isoformat()) | hash('sha256') | truncate(31, true, '')) | string }}"
          - -sha256
          - -days
          - "{{ __server_tls_days | default(lookup('lossless.mysql_ha.value', 'server_tls_days')) }}"
          - -extfile
          - "{{ __server_ca_directory }}/{{ __server_tls_name }}.ext"
        mode: "0644"
    read:
      contents: ["{{ __server_ca_directory }}/{{ __server_tls_name }}.pem"]
  delegate_to: "{{ server_tls_ca_host }}"
  register: __server_tls_signed

- name: TLS | Install the certificate, and record its extensions
  lossless.mysql_ha.mysql_host_files:
    files:
      - path: "{{ __server_tls_directory }}/cert.pem"
        content: "{{ __server_tls_signed.found.contents.values() | first }}"
        owner: root
        group: root
        mode: "0644"
      - path: "{{ __server_tls_directory }}/cert.ext"
        content: "{{ lookup('ansible.builtin.template', 'cert.ext.j2') }}"
        owner: root
        group: root
        mode: "0644"
