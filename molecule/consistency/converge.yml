---
- name: Schedule the consistency check
  ansible.builtin.import_playbook: lossless.mysql_ha.consistency_service
  vars:
    mysql_ha_consistency_metrics_directory: /var/lib/molecule-metrics
    mysql_ha_consistency_runs:
      - name: whole
        modes: [whole]
        include: [molecule_bank.*]
        on_calendar: "*-*-* 02:30:00"
