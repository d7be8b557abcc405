---
minor_changes:
  - lab - ``LAB_ROUTED=yes`` gives each zone its own subnet, with HAProxy and a manager in place of the VIP;
    ``LAB_HAPROXY=yes`` adds HAProxy alongside the VIP.
  - drills - the fault matrix runs without a VIP, tests the write port in its gate, and reports scenarios that do not apply.
    New drills ``routed_crash``, ``routed_partition`` and ``routed_shutdown``, each with a mutant.
