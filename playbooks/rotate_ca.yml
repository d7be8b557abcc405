---
# Replaces the collection's CA without an outage, in three runs. See docs/certificates.md.
#   -e mysql_ha_ca_step=trust      create the new CA, and let every host trust both
#   -e mysql_ha_ca_step=switch     issue all certificates from the new CA
#   -e mysql_ha_ca_step=finish     stop trusting the old CA
- name: Load and check the variables
  hosts: all
  gather_facts: false
  any_errors_fatal: true
  pre_tasks:
    - name: Check the input
      ansible.builtin.import_tasks: tasks/check_input.yml
      vars:
        checked_playbook: rotate_ca

- name: Take the step on the CA host
  hosts: &first "{{ query('lossless.mysql_ha.hosts', 'database')[:1] }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  tasks:
    - name: Change the CA
      ansible.builtin.include_role:
        name: lossless.mysql_ha.server
        tasks_from: ca_step
      vars:
        server_ca_step: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_ca_step') }}"

- name: Deploy the step to every host
  ansible.builtin.import_playbook: site.yml
  vars:
    site_needs_all_hosts: true
    site_changes_ca: true

- name: Allow the next step
  hosts: *first
  gather_facts: false
  become: true
  tasks:
    - name: Record that every host has the CA file
      ansible.builtin.include_role:
        name: lossless.mysql_ha.server
        tasks_from: ca_step
      vars:
        server_ca_step: deployed

    - name: Say what is next
      ansible.builtin.debug:
        msg: "{{ rotate_ca_next[lookup('lossless.mysql_ha.value', 'mysql_ha_ca_step')] }}"
      vars:
        rotate_ca_next:
          trust: >-
            Let every application load the new /etc/lossless-mysql-ha/tls/ca.pem, which has both CAs. Then run this
            playbook with -e mysql_ha_ca_step=switch.
          switch: Back up the new CA, or update mysql_ha_ca. Then run this playbook with -e mysql_ha_ca_step=finish.
          finish: The old CA is no longer trusted. Remove it from your applications' trust stores, and from mysql_ha_ca.
