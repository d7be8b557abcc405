---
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

- name: TLS | Create the certificate signing request (CSR)
  ansible.builtin.command:
    argv:
      - openssl
      - req
      - -new
      - -key
      - "{{ __server_tls_directory }}/key.pem"
      - -utf8
      - -subj
      # The host names are in subjectAltName. The CN is only informational, and limited to 64 characters.
      - "/CN={{ inventory_hostname | regex_replace('[/+=]', '_') | truncate(64, true, '', 0) }}"
  register: __server_tls_csr
  changed_when: true

- name: TLS | Copy the CSR and the certificate extensions to the CA host
  lossless.mysql_ha.mysql_host_files:
    files:
      - path: "{{ __server_ca_directory }}/{{ inventory_hostname }}.csr"
        content: "{{ __server_tls_csr.stdout | default('') }}\n"
        mode: "0600"
      - path: "{{ __server_ca_directory }}/{{ inventory_hostname }}.ext"
        content: "{{ lookup('ansible.builtin.template', 'cert.ext.j2') }}"
        mode: "0600"
  delegate_to: "{{ server_tls_ca_host }}"

- name: TLS | Sign the certificate
  ansible.builtin.command:
    argv:
      - openssl
      - x509
      - -req
      - -in
      - "{{ __server_ca_directory }}/{{ inventory_hostname }}.csr"
      - -CA
      - "{{ __server_ca_directory }}/ca.pem"
      - -CAkey
      - "{{ __server_ca_directory }}/ca-key.pem"
      - -set_serial
      # Avoids a serial number file, which concurrent signings would have to share.
      - "0x{{ (inventory_hostname ~ now(utc=true).isoformat()) | hash('sha256') | truncate(31, true, '') }}"
      - -sha256
      - -days
      - "{{ server_tls_days }}"
      - -extfile
      - "{{ __server_ca_directory }}/{{ inventory_hostname }}.ext"
      - -out
      - "{{ __server_ca_directory }}/{{ inventory_hostname }}.pem"
  changed_when: true
  delegate_to: "{{ server_tls_ca_host }}"

- name: TLS | Read the certificate
  ansible.builtin.slurp:
    src: "{{ __server_ca_directory }}/{{ inventory_hostname }}.pem"
  delegate_to: "{{ server_tls_ca_host }}"
  register: __server_tls_signed
  when: not ansible_check_mode

- name: TLS | Install the certificate, and record its extensions
  lossless.mysql_ha.mysql_host_files:
    files:
      - "{{ __server_tls_key_entry }}"
      - path: "{{ __server_tls_directory }}/cert.pem"
        content: "{{ (__server_tls_signed.content | default('')) | b64decode }}"
        owner: root
        group: root
        mode: "0644"
      - path: "{{ __server_tls_directory }}/cert.ext"
        content: "{{ lookup('ansible.builtin.template', 'cert.ext.j2') }}"
        owner: root
        group: root
        mode: "0644"
