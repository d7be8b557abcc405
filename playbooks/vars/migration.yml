---
# Values that the plays of migrate_in.yml and migrate_back.yml share. They extend and override restore_cluster.yml.
restore_is_migration: true
restore_source_cluster: migration source

# The steps that log in to the members run on the first primary, which keeps the checkpoint from then on.
migration_runner: "{{ ([migration_stored.checkpoint.primary | default('')] + restore_hosts) | select('in', restore_hosts) | first }}"
migration_into: "/var/lib/lossless-mysql-ha-migration/{{ restore_into | basename }}"

# The results of the latest step on the backup host, and of the latest on that member.
migration_stored: "{{ hostvars[restore_source].migration_backup_result | default({}) }}"
migration_last: "{{ hostvars[restore_source].migration_result | default({}) }}"
migration_is_open: "{{ migration_last.checkpoint.phase | default('') in ['registered', 'finished'] }}"
migration_prepares: "{{ not ansible_check_mode and restore_registers }}"
migration_cuts_over: "{{ not ansible_check_mode and (migration_is_open or lookup('lossless.mysql_ha.value', 'mysql_ha_cut_over')) }}"

migration_semi_sync: >-
  {{ {'acknowledgements': lookup('lossless.mysql_ha.value', 'mysql_ha_wait_for_replica_count'),
      'acknowledgement': lookup('lossless.mysql_ha.value', 'mysql_ha_acknowledgement'),
      'witnesses': query('lossless.mysql_ha.members', witnesses=true),
      'witness_port': lookup('lossless.mysql_ha.value', 'mysql_ha_witness_port'),
      'survive': lookup('lossless.mysql_ha.value', 'mysql_ha_survive'),
      'connect_retry': lookup('lossless.mysql_ha.value', 'replication_connect_retry') if replication_connect_retry is defined else 1} }}

migration_summary:
  - "{{ migration_last.writes }} Point the applications to the cluster, which has every transaction of the source."
  - >-
    {{ 'The source replicates from the cluster. To return to it, run the playbook lossless.mysql_ha.migrate_back.'
       if lookup('lossless.mysql_ha.value', 'mysql_ha_replicate_back') else 'To be able to return to the source, see docs/migrate-in.md.' }}
