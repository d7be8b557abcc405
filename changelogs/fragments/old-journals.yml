---
bugfixes:
  - Every failover and switchover read all earlier failover journals of the cluster, which added about 3 s with 10,000 of them.
    Finished journals are now listed in the file ``finished`` beside them, and are not read again. That file is only a cache.
