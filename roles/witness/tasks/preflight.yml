---
- name: Preflight | Gather the operating system family
  ansible.builtin.setup:
    gather_subset: [min]
  when: ansible_facts.os_family is not defined

- name: Preflight | Load the variables of the operating system family
  ansible.builtin.include_vars: "{{ ansible_facts.os_family | basename | lower }}.yml"

- name: Preflight | Refuse invalid variables
  ansible.builtin.fail:
    msg: "{{ __witness_unclear | join(' ') }}"
  when: __witness_unclear | length > 0
  vars:
    __witness_unclear: "{{ query('lossless.mysql_ha.unclear', 'witness') }}"

- name: Preflight | Require a server_id
  ansible.builtin.assert:
    that: witness_server_id | int > 0
    fail_msg: >-
      The witness {{ inventory_hostname }} has no server_id, because {{ __witness_address }} is not an IPv4 address. Set
      mysql_ha_server_id for it to a number that no other member has.
    quiet: true

- name: Preflight | Read the packages, the files and the service user
  lossless.mysql_ha.mysql_host_info:
    packages: "{{ lookup('lossless.mysql_ha.value', 'witness_packages') }}"
    library: "{{ __witness_library }}"
    paths: ["{{ __witness_config }}"]
    commands:
      group: [id, --name, --group, "{{ __witness_user }}"]
      cluster: [sed, -n, 's/^  "cluster": \(.*\),$/\1/p', "{{ __witness_config }}"]
  register: __witness_host

- name: Preflight | Protect the witness of another cluster
  ansible.builtin.assert:
    that: __witness_host.commands.cluster.stdout in ['', witness_cluster | to_json]
    fail_msg: >-
      {{ inventory_hostname }} is the witness of the cluster {{ __witness_host.commands.cluster.stdout }}, and was not
      changed. Give each cluster its own witness hosts with mysql_ha_witness_hosts. If that cluster no longer uses it, or
      was renamed, delete {{ __witness_config }}.
    quiet: true
