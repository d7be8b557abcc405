---
# A separate entry point, so that a playbook can fail before any role has changed the host.
- name: Preflight | Gather the operating system family
  ansible.builtin.setup:
    gather_subset: [min]
  when: ansible_facts.os_family is not defined

- name: Preflight | Load the variables of the operating system family
  ansible.builtin.include_vars: "{{ ansible_facts.os_family | basename | lower }}.yml"

- name: Preflight | Refuse invalid variables
  ansible.builtin.fail:
    msg: "{{ __vip_unclear | join(' ') }}"
  when: __vip_unclear | length > 0
  vars:
    __vip_unclear: "{{ query('lossless.mysql_ha.unclear', 'vip') or __vip_conflicts }}"

- name: Preflight | Check the host
  ansible.builtin.import_tasks: check_host.yml

- name: Preflight | Install the tools that the checks use, and check again
  ansible.builtin.include_tasks: install_tools.yml
  when: __vip_host.missing_packages | length > 0
