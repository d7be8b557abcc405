---
- name: TLS | Create the directory
  ansible.builtin.file:
    path: "{{ __server_tls_directory }}"
    state: directory
    owner: root
    group: root
    mode: "0755"

- name: TLS | Issue a certificate from the collection's CA
  ansible.builtin.include_tasks: tls_issue.yml
  when: server_tls_cert == ''

- name: TLS | Install a custom certificate
  ansible.builtin.include_tasks: tls_custom.yml
  when: server_tls_cert != ''

- name: TLS | Set the permissions of the key
  ansible.builtin.file:
    path: "{{ __server_tls_directory }}/key.pem"
    owner: root
    group: "{{ __server_tls_group }}"
    mode: "0640"
