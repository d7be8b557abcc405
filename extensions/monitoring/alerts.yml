---
# Prometheus rules for the manager's /metrics, scraped as the job mysql_ha. docs/runbook.md lists each alert.
groups:
  - name: mysql_ha
    rules:
      - alert: ClusterNeedsPerson
        expr: mysql_ha_cluster_needs_person == 1
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.cluster }}: writes are unavailable or unsafe, or data was lost; an operator is needed"
          runbook: "Run mysql-ha status for the cause and the next step."
          next_step: &next_step >-
            {{ with printf "mysql_ha_cluster_next_step_info{cluster=%q}" $labels.cluster | query }}{{ . | first | label "action" }}:
            {{ if eq (. | first | label "automatic") "true" }}run the playbook lossless.mysql_ha.repair{{ else }}see mysql-ha status{{ end }}{{ end }}
          section: "docs/runbook.md#what-you-see"
          section_innodb_cluster: "docs/runbook.md#innodb-cluster"
      - alert: ProofWithdrawn
        expr: mysql_ha_cluster_withdrawn_proofs > 0
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.cluster }}: a failover that was reported as proven has lost acknowledged transactions"
          runbook: "Run mysql-ha status for the archive with the rows. Review them before you give them up."
          section: "docs/runbook.md#a-proof-was-withdrawn"
      - alert: ManagerDown
        expr: mysql_ha_manager_up == 0 or up{job="mysql_ha"} == 0 or absent(mysql_ha_manager_up)
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "A manager is down or delayed; there is no automatic failover unless another manager is running"
          runbook: "Run systemctl status lossless-mysql-ha-manager. Until it is back, use the failover playbook."
          section: "docs/runbook.md#the-manager-is-down"
      - alert: ClusterCannotFailOver
        expr: mysql_ha_cluster_failover_possible == 0
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.cluster }}: failover is not possible; the next failure would stop writes"
          runbook: "Run mysql-ha explain CLUSTER to list the failover blockers."
          next_step: *next_step
          section: "docs/runbook.md#no-failover-is-possible"
          section_innodb_cluster: "docs/runbook.md#an-innodb-cluster-member-is-missing-or-lags"
      - alert: ClusterNeedsAttention
        expr: mysql_ha_cluster_needs_attention == 1
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.cluster }}: the status has been WARNING or CRITICAL for an hour"
          runbook: "Run mysql-ha status."
          next_step: *next_step
          section: "docs/runbook.md#what-you-see"
          section_innodb_cluster: "docs/runbook.md#innodb-cluster"
      - alert: RecoveryUnacknowledged
        expr: mysql_ha_last_recovery_unacknowledged == 1
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.cluster }}: the last automatic failover or attempt has not been acknowledged"
          runbook: "Review it with mysql-ha history, then run mysql-ha ack ID, which ends the cooldown."
          section: "docs/runbook.md#a-failover-is-not-acknowledged"
          section_innodb_cluster: "docs/runbook.md#innodb-cluster-has-elected-a-primary"
      - alert: ClusterPausedForLong
        expr: mysql_ha_cluster_paused == 1
        for: 1d
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.cluster }}: automatic failover has been paused for a day"
          runbook: "Ask the operator who paused it (see mysql-ha status), then run mysql-ha resume CLUSTER."
          section: "docs/runbook.md#the-manager-is-paused"
      - alert: MemberOutForLong
        expr: mysql_ha_member_out_of_service == 1
        for: 1d
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.cluster }}: {{ $labels.member }} has been out of service for a day"
          runbook: "Run mysql-ha member bring-back CLUSTER MEMBER."
          section: "docs/runbook.md#a-member-is-out-of-service"
      - alert: FailoverWouldBeSlow
        expr: mysql_ha_cluster_failover_lag_seconds > mysql_ha_cluster_max_failover_lag_seconds
        for: 1m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.cluster }}: no candidate can apply its backlog within the limit of flow control"
          runbook: "Look for a long statement or a lock on the replicas, and pause batch jobs."
          section: "docs/flow-control.md#when-the-limit-is-exceeded"
      - alert: StandbyBehind
        expr: mysql_ha_cluster_standby_rpo_seconds > 30
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.cluster }}: the loss of the active city would lose {{ $value | humanizeDuration }} of commits"
          runbook: "Run mysql-ha status, and check the link between the cities."
          section: "docs/runbook.md#the-standby-city-is-behind"
      - alert: CertificateExpiresSoon
        expr: >-
          mysql_ha_certificate_expiry_time_seconds - time() < 21 * 86400
          or mysql_ha_certificate_expiry_time_seconds{certificate="CA"} - time() < 90 * 86400
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.cluster }}: the {{ $labels.certificate }} certificate on {{ $labels.member }} expires soon"
          runbook: "Run site, and find out why the renewal failed. For a CA, run rotate_ca."
          section: "docs/certificates.md#when-a-certificate-expires"
      - alert: CertificateExpiresNow
        expr: mysql_ha_certificate_expiry_time_seconds - time() < 2 * 86400
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.cluster }}: the {{ $labels.certificate }} certificate on {{ $labels.member }} expires within two days"
          runbook: "Run site now. Once it expires, clients cannot connect; if it is a server's or the CA's, no failover is possible."
          section: "docs/certificates.md#when-a-certificate-expires"
      - alert: DiskSpaceLow
        expr: mysql_ha_member_disk_free_ratio < 0.1 or mysql_ha_backup_disk_free_ratio < 0.1
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.cluster }}: {{ or $labels.member `the backup host` }} has less than 10 % of its disk free"
          runbook: "Add disk space, or purge binlogs that the replicas and the archiver already have."
          section: "docs/monitoring.md#warnings"
      - alert: MemberDamaged
        expr: mysql_ha_member_damaged == 1
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.cluster }}: the data of {{ $labels.member }} is damaged"
          runbook: "Run mysql-ha status for the file and the page. Check that host's disk and memory, also if it is rebuilt automatically."
          section: "docs/runbook.md#a-member-is-damaged"
      - alert: MemberBehind
        expr: mysql_ha_member_lag_seconds > 30
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.cluster }}: replication lag on {{ $labels.member }} exceeds 30 seconds"
          runbook: "Check the replica for a lock, a long transaction or a full disk. A failover may have to wait for it."
          section: "docs/runbook.md#alerts"
          section_innodb_cluster: "docs/runbook.md#an-innodb-cluster-member-is-missing-or-lags"
      - alert: MemberLacksTransactions
        expr: mysql_ha_member_unreplicated_transactions > 0
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.cluster }}: {{ $labels.member }} lacks transactions that the primary cannot send"
          runbook: "Restart no server. If a dump was loaded on the primary, load the same dump on each replica."
          section: "docs/import.md#repairing-an-unlogged-import"
      - alert: WitnessNotAcknowledging
        expr: mysql_ha_witness_acknowledging == 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.cluster }}: the witness on {{ $labels.member }} does not acknowledge"
          runbook: "Run journalctl -u lossless-mysql-ha-witness on that host."
          section: "docs/runbook.md#a-witness-is-down-or-fills-up"
      - alert: WitnessFillingUp
        expr: mysql_ha_witness_bytes / mysql_ha_witness_limit_bytes > 0.7
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.cluster }}: the witness on {{ $labels.member }} is near the size at which it stops acknowledging"
          runbook: "Run mysql-ha status to see which replica it waits for. Bring that back, or take it out of service."
          section: "docs/runbook.md#a-witness-is-down-or-fills-up"
      - alert: BackupStreamBehind
        expr: mysql_ha_backup_behind_seconds > 300
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.cluster }}: binlog archiving lags by over five minutes; new writes cannot be restored"
          runbook: "Run journalctl -u lossless-mysql-ha-stream on the backup host. Do not purge binlogs meanwhile."
          section: "docs/runbook.md#backups-need-attention"
      - alert: BackupGap
        expr: delta(mysql_ha_backup_missing_seconds[10m]) > 0
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.cluster }}: a gap in point-in-time recovery (PITR) coverage has appeared or grown"
          runbook: "Take a full backup now: PITR to a time after the gap needs one."
          section: "docs/runbook.md#backups-need-attention"
      - alert: BackupPromiseBroken
        expr: mysql_ha_backup_promise{state="broken"} == 1
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.cluster }}: the PITR window is not fully covered"
          runbook: "Run mysql-ha backups to see the gaps and when the window will be covered again."
          section: "docs/runbook.md#backups-need-attention"
      - alert: BackupFailed
        expr: mysql_ha_backup_failed_schedules > 0
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.cluster }}: a full backup failed"
          runbook: "Run mysql-ha backups for the cause."
          section: "docs/runbook.md#backups-need-attention"
      - alert: BackupOld
        expr: time() - mysql_ha_backup_last_full_time_seconds > 2 * 86400
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.cluster }}: the newest full backup is more than two days old"
          runbook: "Run systemctl list-timers 'lossless-*' on the backup host."
          section: "docs/runbook.md#backups-need-attention"
      - alert: BackupNotRestored
        expr: >-
          time() - mysql_ha_backup_last_restored_time_seconds > 8 * 86400
          or mysql_ha_backup_promise{state="young"} == 0 unless on (cluster) mysql_ha_backup_last_restored_time_seconds
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.cluster }}: no backup has passed restore verification for a week"
          runbook: "Run the restore_verification playbook."
          section: "docs/runbook.md#backups-need-attention"
      - alert: BackupRestoreFailed
        expr: mysql_ha_backup_failed_restores > 0
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.cluster }}: a backup failed restore verification"
          runbook: "Run mysql-ha backups for the cause. Take a new full backup and verify it."
          section: "docs/runbook.md#backups-need-attention"
      - alert: BackupDamaged
        expr: mysql_ha_backup_damaged_parts > 0
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.cluster }}: part of the backup repository is unreadable"
          runbook: "Download it from the off-site copy, or take a full backup."
          section: "docs/backup-offsite.md#one-damaged-file"
      - alert: BackupOffsiteBehind
        expr: mysql_ha_backup_offsite_rpo_seconds > mysql_ha_backup_offsite_rpo_limit_seconds
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.cluster }}: the off-site RPO exceeds its limit; losing the site would lose more than agreed"
          runbook: "Run mysql-ha backups, and journalctl -u 'lossless-mysql-ha-offsite*' on the backup host."
          section: "docs/backup-offsite.md#off-site-rpo"
      - alert: BackupNotOffsite
        expr: time() - mysql_ha_backup_offsite_whole_time_seconds > 86400
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.cluster }}: the off-site copy is more than a day behind"
          runbook: "Run journalctl -u lossless-mysql-ha-offsite on the backup host."
          section: "docs/runbook.md#backups-need-attention"
      - alert: BackupHostSilent
        expr: mysql_ha_backup_host_up == 0 or time() - mysql_ha_backup_known_time_seconds > 600
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.cluster }}: the backup host is unreachable; the backup status is unknown"
          runbook: "Run systemctl status lossless-mysql-ha-catalogue on the backup host."
          section: "docs/runbook.md#backups-need-attention"
