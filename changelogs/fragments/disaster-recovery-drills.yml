---
trivial:
  - Add the lab drills ``total_loss``, ``total_loss_offsite``, ``rollback`` and ``staging_copy``, and the benchmark ``restore_cluster``.
