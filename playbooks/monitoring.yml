---
# Deploys or removes mysqld_exporter (mysql_ha_exporter_port), and writes a Prometheus scrape configuration for all endpoints
# of the cluster to the report directory. Safe to run again. See docs/monitoring.md.
- name: Load and check the variables
  hosts: all
  gather_facts: false
  any_errors_fatal: true
  pre_tasks:
    - name: Check the input
      ansible.builtin.import_tasks: tasks/check_input.yml
      vars:
        checked_playbook: monitoring

- name: Deploy mysqld_exporter
  hosts: "{{ query('lossless.mysql_ha.hosts', 'database', skippable=true) }}"
  gather_facts: true
  become: true
  roles:
    - role: lossless.mysql_ha.exporter

- name: Write the scrape configuration
  hosts: "{{ query('lossless.mysql_ha.hosts', 'control', skippable=true)[:1] }}"
  gather_facts: false
  vars_files: [vars/connection.yml]
  vars:
    monitoring_scrape: "{{ lookup('ansible.builtin.template', 'templates/prometheus.yml.j2') }}"
  tasks:
    - name: Write prometheus.yml to the report directory
      delegate_to: localhost
      become: false
      lossless.mysql_ha.mysql_host_files:
        files:
          - {path: "{{ mysql_ha_reports }}", state: any_directory, mode: "0755"}
          - {path: "{{ mysql_ha_reports }}/prometheus.yml", content: "{{ monitoring_scrape }}", mode: "0644"}
      changed_when: false

    - name: Show the scrape configuration
      ansible.builtin.debug:
        msg: "{{ ['# ' ~ mysql_ha_reports ~ '/prometheus.yml'] + monitoring_scrape.splitlines() }}"
