---
- name: Gather the required facts
  ansible.builtin.setup:
    gather_subset:
      - min
      - distribution
      - hardware
      - network
      - apparmor
      - selinux
  when: >-
    ['memtotal_mb', 'selinux', 'apparmor', 'distribution_release', 'hostname'] | difference(ansible_facts.keys()) | length > 0

- name: Refuse unsupported operating systems
  ansible.builtin.assert:
    that: ansible_facts.os_family in ['Debian', 'RedHat']
    fail_msg: >-
      {{ inventory_hostname }} runs {{ ansible_facts.distribution }}, of the family {{ ansible_facts.os_family }}. This
      role supports Debian, Ubuntu and the RHEL family.
    quiet: true

- name: Load the variables of the operating system family
  ansible.builtin.include_vars: "{{ ansible_facts.os_family | basename }}.yml"
