---
- name: HTTPS | Issue or install the certificate
  ansible.builtin.include_role:
    name: lossless.mysql_ha.server
    tasks_from: certificate
  vars:
    __server_certificate_use: manager
    server_certificate_directory: "{{ __manager_tls }}"
    server_certificate_group: "{{ __manager_user }}"
    server_python: "{{ manager_python }}"
    __server_certificate_names: >-
      {{ lookup('lossless.mysql_ha.value', 'manager_tls_names') + [manager_https_address] | reject('in', ['0.0.0.0', '::']) | list }}
    __server_tls_renews: true
    __server_tls_managers: >-
      {{ ansible_play_hosts_all + query('lossless.mysql_ha.hosts', 'manager', optional=true, skippable=true) }}
