---
# The faults and the expected outcome of each drill.
# `host` of a fault: primary, or replica for the first semi-sync replica by name.
# `expectation`: failover (including a planned one), or refuse.
# Faults with `controller: true` are injected by drill_fault_command (for example the lab's), because no process on the
# host itself could inject or heal them.
drill_scenarios:
  primary_crash:
    description: mysqld on the primary is killed with SIGKILL under load and stays down
    faults: [{name: mysqld_kill_no_restart, host: primary}]
    mode: emergency
    expectation: failover
  primary_hang:
    description: mysqld on the primary is suspended with SIGSTOP; its connections stay open but do not respond
    faults: [{name: mysqld_hang, host: primary}]
    mode: emergency
    expectation: failover
  primary_host_gone:
    description: the primary's host disappears with its IP addresses
    faults: [{name: host_gone, host: primary, controller: true}]
    mode: emergency
    expectation: failover
  primary_isolated:
    description: a network partition isolates the primary's host from everything but the controller's SSH
    faults: [{name: isolate, host: primary, controller: true}]
    # Fence before the network heals: SQL cannot make an old primary read-only while its commits are waiting.
    fence: [{name: mysqld_kill_no_restart, host: primary}]
    mode: emergency
    expectation: failover
  switchover:
    description: a planned switchover under load
    faults: []
    mode: planned
    expectation: failover
  acknowledger_and_primary_lost:
    description: >-
      a replica is killed, then the primary; stopping the receiver on one of two semi-sync replicas cannot prove zero
      loss
    faults: [{name: mysqld_kill_no_restart, host: replica}, {name: mysqld_kill_no_restart, host: primary}]
    mode: emergency
    expectation: refuse
  semisync_off_on_purpose:
    description: semi-sync is disabled on the primary, writes continue, then the primary is killed; this drill must fail
    faults: [{name: semi_sync_off, host: primary}, {name: mysqld_kill_no_restart, host: primary}]
    mode: emergency
    expectation: failover
