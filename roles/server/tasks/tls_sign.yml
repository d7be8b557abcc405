---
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
      - -out
      - "{{ __server_tls_directory }}/cert.csr"
  changed_when: true

- name: TLS | Read the CSR
  ansible.builtin.slurp:
    src: "{{ __server_tls_directory }}/cert.csr"
  register: __server_tls_csr
  when: not ansible_check_mode

- name: TLS | Copy the CSR to the CA host
  ansible.builtin.copy:
    content: "{{ (__server_tls_csr.content | default('')) | b64decode }}"
    dest: "{{ __server_ca_directory }}/{{ inventory_hostname }}.csr"
    owner: root
    group: root
    mode: "0600"
  delegate_to: "{{ server_tls_ca_host }}"

- name: TLS | Write the certificate extensions on the CA host
  ansible.builtin.template:
    src: cert.ext.j2
    dest: "{{ __server_ca_directory }}/{{ inventory_hostname }}.ext"
    owner: root
    group: root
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

- name: TLS | Install the certificate
  ansible.builtin.copy:
    content: "{{ (__server_tls_signed.content | default('')) | b64decode }}"
    dest: "{{ __server_tls_directory }}/cert.pem"
    owner: root
    group: root
    mode: "0644"

- name: TLS | Record the signed extensions
  ansible.builtin.template:
    src: cert.ext.j2
    dest: "{{ __server_tls_directory }}/cert.ext"
    owner: root
    group: root
    mode: "0644"
