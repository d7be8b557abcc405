---
- name: TLS | Install the custom CA, key and certificate
  ansible.builtin.copy:
    content: >-
      {{ __server_given.content if '-----BEGIN' in __server_given.content
         else lookup('ansible.builtin.file', __server_given.content, rstrip=false) }}
    dest: "{{ __server_tls_directory }}/{{ __server_given.name }}"
    owner: root
    group: "{{ __server_tls_group if __server_given.name == 'key.pem' else 'root' }}"
    mode: "{{ '0640' if __server_given.name == 'key.pem' else '0644' }}"
  loop:
    - {name: ca.pem, content: "{{ server_tls_ca_cert }}"}
    - {name: key.pem, content: "{{ server_tls_key }}"}
    - {name: cert.pem, content: "{{ server_tls_cert }}"}
  loop_control:
    loop_var: __server_given
    label: "{{ __server_given.name }}"
  no_log: true
