---
minor_changes:
  - "``mysql-ha``, health checks and round trips accept the same durations, such as ``90``, ``500ms`` and ``1h30m``."
  - manager - the expiry metric and its alerts cover the certificate of the HTTPS listener.
bugfixes:
  - keeper - a VIP that expired on an overloaded host is no longer reported as removed by another process.
