---
# Entry point: issues a certificate, without the VIPs, for a server that is not a cluster member.
- name: Certificate | Gather the host names
  ansible.builtin.setup:
    gather_subset: [min]
  when: ansible_facts.fqdn is not defined

- name: Certificate | Issue or install the certificate
  ansible.builtin.include_tasks: tls.yml
  vars:
    __server_tls_directory: "{{ server_certificate_directory }}"
    __server_tls_group: "{{ server_certificate_group }}"
    __server_tls_given_names: "{{ __server_certificate_names | default([]) }}"
