---
minor_changes:
  - The playbook ``layout``, the module ``mysql_layout_info`` and ``mysql-ha layout`` report, for every possible primary and
    the loss of every host, zone and city, whether data are safe, whether writes resume by themselves, what a commit costs,
    and what to change. ``mysql_ha_round_trips`` gives them the round-trip times.
  - The playbook ``site`` warns if a loss at a level of ``mysql_ha_survive`` would stop writes, or risk data with another
    primary.
  - The playbook ``status`` and ``mysql-ha status`` say when only k semi-sync replicas acknowledge.
bugfixes:
  - The role ``manager`` no longer ignores ``lower_k`` and ``block_budget`` in ``manager_cluster_defaults`` for the inventory's
    cluster. A manager with ``lower_k`` there now lowers k in a failover, as documented.
