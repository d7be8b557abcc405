---
# Entry point: installs the CA certificate on a host that connects to the servers.
- name: CA client | Check a custom CA certificate
  ansible.builtin.import_tasks: tls_check.yml
  vars:
    __server_tls_checked: client

- name: CA client | Read the CA certificate
  ansible.builtin.slurp:
    src: "{{ __server_ca_directory }}/ca.pem"
  delegate_to: "{{ server_tls_ca_host }}"
  register: __server_ca_read
  when: server_tls_ca_cert == '' and not __server_ca_is_down and not __server_ca_known

- name: CA client | Install the CA certificate
  lossless.mysql_ha.mysql_host_files:
    files:
      - "{{ __server_tls_directory_entry }}"
      - path: "{{ __server_tls_directory }}/ca.pem"
        content: >-
          {{ (__server_ca_known | default(__server_ca_read.content, true) | b64decode) if server_tls_ca_cert == ''
             else (server_tls_ca_cert if '-----BEGIN' in server_tls_ca_cert
                   else lookup('ansible.builtin.file', server_tls_ca_cert, rstrip=false)) | regex_replace(__server_tls_key_pattern, '') }}
        owner: root
        group: root
        mode: "0644"
  register: __server_ca_distributed
  when: server_tls_ca_cert != '' or not __server_ca_is_down
