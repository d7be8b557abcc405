---
minor_changes:
  - >-
    haproxy role - HAProxy checks every write port, and publishes a read-only report from which the manager learns what the
    proxies can reach. It listens on the writer port plus 3310 (8310 by default), also on a sidecar. Open that port for the
    manager hosts, or change it with ``haproxy_report_port``; 0 turns the report off.
