---
- name: Install or update mysqld_exporter, and write the scrape configuration
  ansible.builtin.import_playbook: lossless.mysql_ha.monitoring
