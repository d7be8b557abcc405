---
# The checksums are recorded only after the server has loaded the files, so the next run completes an interrupted one.
- name: Service | Read the checksums of the certificate files, and of those that are loaded
  lossless.mysql_ha.mysql_host_info:
    checksums: "{{ ['ca.pem', 'cert.pem', 'key.pem'] | map('regex_replace', '^', __server_tls_directory ~ '/') }}"
    contents: ["{{ __server_tls_directory }}/in-use"]
  register: __server_tls_files

# Not a handler: the accounts are tested over TLS.
- name: Service | Reload changed certificates
  ansible.builtin.include_tasks: reload_tls_now.yml
  when: __server_tls_files.contents.values() | first != __server_tls_checksums
