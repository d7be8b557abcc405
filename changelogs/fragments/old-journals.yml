---
bugfixes:
  - Every failover and switchover read all earlier failover journals of the cluster, which added about 3 s with 10,000 of them.
    Finished journals are now listed in the file ``finished`` beside them, and are not read again. That file is only a cache.
minor_changes:
  - >-
    ``make soak`` runs a week of operation, and plots what could grow. For the rounds of combined faults, run
    ``make drill SCENARIO=soak``; with ``DRIVER=`` or ``ROUND_SEED=``, ``make soak`` still runs those.
