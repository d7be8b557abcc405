---
- name: Service | Load the certificate files into mysqld
  ansible.builtin.command:
    argv:
      - "{{ server_python }}"
      - -m
      - "{{ __server_package }}.server.local"
      - reload-tls
      - --socket
      - "{{ server_socket }}"
  environment:
    PYTHONPATH: "{{ __server_library }}"
  changed_when: true

- name: Service | Record the checksums of the loaded certificates
  ansible.builtin.copy:
    content: "{{ __server_tls_checksums }}"
    dest: "{{ __server_tls_directory }}/in-use"
    owner: root
    group: root
    mode: "0600"
