---
minor_changes:
  - >-
    lab - ``LAB_DISTANCE`` and ``python -m lab distance`` add delay, jitter and loss between zones and cities. A whole zone or
    city can be lost or partitioned. ``LAB_LAYOUT`` starts three zones, three cities or two cities, each with a manager and
    clients.
  - drills - ``zone_lost``, ``city_lost``, ``city_partitioned`` and ``two_cities``, each with a mutant.
  - benchmarks - ``make bench-distance`` measures outages and commit latency at 0, 5 and 25 ms, against Group Replication.
