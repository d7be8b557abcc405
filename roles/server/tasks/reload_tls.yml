---
# Variables: __server_tls_files, the checksums of the certificate files; __server_is_just_started (optional), whether
# mysqld was started after they were written.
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
  when: not __server_is_just_started | default(false)

- name: Service | Record the checksums of the loaded certificates
  lossless.mysql_ha.mysql_host_files:
    files:
      - {path: "{{ __server_tls_loaded }}", content: "{{ __server_tls_checksums }}", mode: "0600"}
