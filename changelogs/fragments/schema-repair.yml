---
bugfixes:
  - >-
    mysql_replication - repair a schema ``lossless_ha`` that was dropped, emptied or replaced by the cluster's own dump, with a
    higher term, and resume appliers that a dump of all databases has stopped. The status names this damage.
  - manager - a replica whose applier is stopped is no longer shown as replicating without lag.
  - server - loading a renewed certificate could fail after a stalled TLS handshake had been killed.
