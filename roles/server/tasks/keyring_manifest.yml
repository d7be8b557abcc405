---
# Needs keyring.yml. mysqld loads the component at its next start.
- name: Keyring | Install the component's configuration and the manifest
  lossless.mysql_ha.mysql_host_files:
    files: "{{ __server_keyring.files | map('combine', {'owner': 'root', 'group': 'root', 'mode': '0644'}) | list }}"
