---
- name: TLS | Check the custom CA, key and certificate
  ansible.builtin.import_tasks: tls_check.yml
  vars:
    __server_tls_checked: "{{ __server_certificate_use | default('donor' if server_certificate_directory is defined else 'database') }}"

- name: TLS | Install the custom CA, key and certificate
  lossless.mysql_ha.mysql_host_files:
    files:
      - "{{ __server_tls_directory_entry }}"
      - path: "{{ __server_tls_directory }}/ca.pem"
        content: "{{ lookup('lossless.mysql_ha.derived', 'custom_ca_file') }}"
        owner: root
        group: root
        mode: "0644"
      - "{{ __server_tls_key_entry | combine({'secret': __server_pem[1]}) }}"
      - path: "{{ __server_tls_directory }}/cert.pem"
        content: "{{ __server_pem[2] | regex_replace(__server_tls_key_pattern, '') }}"
        owner: root
        group: root
        mode: "0644"
      - {path: "{{ __server_tls_directory }}/renewal.json", content: "{}\n", mode: "0644"}
  vars:
    __server_pem: >-
      {%- set found = [] -%}
      {%- for given in [server_tls_ca_cert, server_tls_key, server_tls_cert] -%}
      {%- set _ = found.append(given if '-----BEGIN' in given else lookup('ansible.builtin.file', given, rstrip=false)) -%}
      {%- endfor -%}
      {{ found }}
  # A certificate file may contain the key too.
  no_log: true
