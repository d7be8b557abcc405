---
minor_changes:
  - >-
    failover_drill - where a manager watches the cluster, the drill injects the fault, lets the manager fail over, and
    checks the proof in its failover journal. It acknowledges only its own recoveries, and fails unless every manager is
    ready for the next failover. A manager that is stopped, paused or in dry-run mode is named in the report.
  - >-
    failover_drill - the drill writes through HAProxy, a VIP or the write ports, as the inventory suggests or
    ``drill_endpoint`` says, and checks that one host at most has an open write port. The report has the new fields
    ``endpoint``, ``performed_by`` and ``notes``.
  - >-
    drill role - the writer verifies the endpoint's name in certificates that the collection issued
    (``drill_verify_identity``). Delayed replicas are not waited for, and are reported as not checked.
bugfixes:
  - failover_drill - a correct failover by the manager is no longer reported as ``fail; zero loss unproven``.
  - failover_drill - the writer and the observer are stopped when the drill ends before its fault.
  - failover_drill - a killed mysqld stays down as the scenarios specify; systemd used to restart it half a second later.
