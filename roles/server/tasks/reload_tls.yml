---
- name: Service | Read the checksums of the certificate files
  ansible.builtin.find:
    paths: "{{ __server_tls_directory }}"
    patterns:
      - ca.pem
      - cert.pem
      - key.pem
    get_checksum: true
    checksum_algorithm: sha256
  register: __server_tls_files

# The checksums are recorded only after the server has loaded the files, so the next run completes an interrupted one.
- name: Service | Compare them with the loaded certificates
  ansible.builtin.copy:
    content: "{{ __server_tls_checksums }}"
    dest: "{{ __server_tls_directory }}/in-use"
    owner: root
    group: root
    mode: "0600"
  check_mode: true
  register: __server_tls_in_use

- name: Service | Reload changed certificates # noqa: no-handler - the accounts are tested over TLS
  ansible.builtin.include_tasks: reload_tls_now.yml
  when: __server_tls_in_use is changed
