---
- name: TLS | Install the renewal timer
  lossless.mysql_ha.mysql_host_files:
    files:
      - {path: "{{ __server_tls_directory }}/renewal.json", content: "{{ __server_renewal | to_nice_json }}\n", mode: "0644"}
      - path: /etc/systemd/system/lossless-mysql-ha-renewal.service
        content: "{{ lookup('ansible.builtin.template', 'renewal.service.j2') }}"
        mode: "0644"
      - path: /etc/systemd/system/{{ __server_renewal_timer }}
        content: "{{ lookup('ansible.builtin.template', 'renewal.timer.j2') }}"
        mode: "0644"
  vars:
    __server_renewal: >-
      {{ {'cluster': server_cluster,
          'name': __server_tls_name,
          'host': lookup('lossless.mysql_ha.value', 'mysql_ha_address', host=server_tls_ca_host) if server_tls_ca_host in groups.all else server_tls_ca_host,
          'port': __server_renewal_policy.port,
          'days': __server_renewal_policy.days,
          'renew_before_days': __server_renewal_policy.renew_before_days,
          'socket': '' if server_certificate_directory is defined else server_socket} }}

- name: TLS | Start the renewal timer
  ansible.builtin.systemd_service:
    name: "{{ __server_renewal_timer }}"
    state: started
    enabled: true
  when: not ansible_check_mode and not __server_tls_issuer.units[__server_renewal_timer].values() is all

- name: TLS | Let the CA host answer renewal requests
  ansible.builtin.include_tasks: tls_authority.yml
  when: server_certificate_directory is not defined and inventory_hostname == ansible_play_batch[0]

# Managers have a list of their own, because their playbook runs without the database hosts.
- name: TLS | Let the CA renew the managers' certificates
  lossless.mysql_ha.mysql_host_files:
    files:
      - {path: "{{ __server_ca_directory }}/managers", state: directory, mode: "0700"}
      - path: "{{ __server_ca_directory }}/managers/{{ server_cluster | urlencode | replace('/', '%2F') }}.json"
        content: "{{ {'hosts': __server_tls_managers | unique | sort, 'days': __server_renewal_policy.days} | to_nice_json }}\n"
        mode: "0600"
  delegate_to: "{{ server_tls_ca_host }}"
  when: __server_tls_managers is defined
