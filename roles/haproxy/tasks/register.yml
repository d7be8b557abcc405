---
# Also an entry point. Tells the managers, installed or not, where the cluster's proxies report. They need no restart.
- name: Register | List the HAProxy hosts for the managers
  lossless.mysql_ha.mysql_host_files:
    files:
      - {path: "{{ __haproxy_registration | dirname }}", state: any_directory, owner: root, group: root, mode: "0755"}
      - path: "{{ __haproxy_registration }}"
        content: "{{ {'proxies': __haproxy_proxies} | to_nice_json }}\n"
        owner: root
        group: root
        mode: "0644"
  delegate_to: "{{ __haproxy_item }}"
  loop: "{{ __haproxy_managers }}"
  loop_control:
    loop_var: __haproxy_item
  register: __haproxy_registered
  ignore_unreachable: true
  # With any_errors_fatal, Ansible would end the run at an unreachable host despite ignore_unreachable.
  any_errors_fatal: false

- name: Register | Report an unreachable manager host
  ansible.builtin.debug:
    msg: >-
      WARNING: {{ __haproxy_unreachable | join(', ') }} is unreachable, and keeps its old list of HAProxy hosts. Run the playbook
      lossless.mysql_ha.haproxy when it is back.
  when: __haproxy_unreachable | length > 0
  vars:
    __haproxy_unreachable: >-
      {{ __haproxy_registered.results | default([]) | selectattr('unreachable', 'defined') | map(attribute='__haproxy_item') | list }}
