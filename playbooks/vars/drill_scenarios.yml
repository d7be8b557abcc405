---
# What each drill does, and how it has to end. `host` of a fault: primary, or replica for the first semi-sync
# replica by name.
# `expectation`: failover (also a planned one), or refuse. Faults with `controller: true` are made by the command in
# drill_fault_command (for example the lab's), because no process on the host itself could make or undo them.
drill_scenarios:
  primary_crash:
    description: mysqld of the primary is killed with SIGKILL under load and stays down
    faults: [{name: mysqld_kill_no_restart, host: primary}]
    mode: emergency
    expectation: failover
  primary_hang:
    description: mysqld of the primary is stopped with SIGSTOP; its connections stay open and nothing answers
    faults: [{name: mysqld_hang, host: primary}]
    mode: emergency
    expectation: failover
  primary_host_gone:
    description: the primary's host disappears with its addresses
    faults: [{name: host_gone, host: primary, controller: true}]
    mode: emergency
    expectation: failover
  primary_isolated:
    description: nothing goes in or out of the primary's host any more but the controller's SSH
    faults: [{name: isolate, host: primary, controller: true}]
    # Before the network heals: a deposed primary with commits that wait cannot be made read-only by SQL.
    fence: [{name: mysqld_kill_no_restart, host: primary}]
    mode: emergency
    expectation: failover
  switchover:
    description: a planned switchover under load
    faults: []
    mode: planned
    expectation: failover
  acknowledger_and_primary_lost:
    description: a replica is killed, then the primary; one frozen acknowledger of two proves nothing
    faults: [{name: mysqld_kill_no_restart, host: replica}, {name: mysqld_kill_no_restart, host: primary}]
    mode: emergency
    expectation: refuse
  semisync_off_on_purpose:
    description: semi-sync is switched off on the primary, writes go on, then the primary is killed; this drill must fail
    faults: [{name: semi_sync_off, host: primary}, {name: mysqld_kill_no_restart, host: primary}]
    mode: emergency
    expectation: failover
