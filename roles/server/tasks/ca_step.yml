---
# Entry point: takes the step server_ca_step of a CA rollover on the CA host.
- name: CA | Check the step
  ansible.builtin.assert:
    that: server_ca_step != '' and server_tls_cert == '' and ansible_limit is not defined
    fail_msg: >-
      Name a step with -e mysql_ha_ca_step=trust, switch or finish, and use no --limit. For a CA of your own, see
      docs/certificates.md instead. Nothing was changed.
    quiet: true

- name: CA | Register this cluster on the CA host
  ansible.builtin.include_tasks: tls_authority.yml
  when: server_ca_step != 'deployed'

- name: CA | Take the step {{ server_ca_step }}
  ansible.builtin.command:
    argv: [env, "PYTHONPATH={{ __server_library }}", "{{ __server_ca_python }}", -m, "{{ __server_package }}.certificates.rollover",
           "{{ server_ca_step }}", "--directory={{ __server_ca_directory }}", "--cluster={{ server_cluster }}",
           "--subject={{ server_tls_ca_subject }}", "--days={{ lookup('lossless.mysql_ha.value', 'server_tls_ca_days') }}"]
  delegate_to: "{{ server_tls_ca_host }}"
  register: __server_ca_stepped
  changed_when: __server_ca_stepped.stdout | default('') != ''
