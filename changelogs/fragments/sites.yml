---
minor_changes:
  - >-
    A failover can promote a replica that did not receive everything: it first fetches the rest from the most advanced
    one. So priorities hold despite latency, and a ``never_promote`` replica no longer blocks a failover.
  - >-
    Among servers of equal priority, failover and switchover prefer the primary's city. With the manager's setting
    ``other_city: approve``, only an operator fails over to another city.
  - Failover and switchover need fewer round trips, and the manager's failover does not wait for a second lost member.
  - For a cluster that spans cities, the manager keeps one more connection to each member, ready for a failover.
  - The playbook ``continue_alone`` resumes writes in one of two cities, on a named operator's decision.
  - On a deployed cluster, ``site`` leaves out unreachable hosts and names them, instead of stopping at the first.
  - The keeper reports ``lease_too_short`` if commits take too long for the lease, and the manager's failover deadlines follow the measured round trip.
bugfixes:
  - The manager registers an old primary that is still in ``offline_mode``, and finishes an interrupted registration.
  - An interrupted failover is completed although the old primary has come back writable, if it cannot commit.
  - A failover that yielded to another run is no longer resumed later.
  - >-
    A semi-sync replica that was unreachable during a failover went on replicating from the old primary. The manager now
    re-points and registers it. If it has applied unacknowledged transactions, its host archives them and clones it;
    ``server_automatic_clone: false`` leaves that to the playbook ``rejoin``.
  - >-
    If the target of a switchover crashed just after becoming writable, the next run reopened the old primary. That lost
    what clients had committed on the target's own address, bypassing the VIP and the write port.
  - >-
    A crashed primary that could reach only the primary of an earlier term truncated its own committed transactions from
    its binlog. The rewind is now refused (``surplus_of_a_later_term``).
  - A failover that a power failure interrupted is completed even if its first resumption was refused.
  - A replica that was cut off during a catch-up or during its own promotion rejoins by itself.
  - A rewound server that needs purged binlogs is reported as to be cloned, and ``site`` warns if it cannot delay a replica yet.
  - A switchover that waited for the cluster lock used an outdated membership record.
  - A failover leaves out one errant or diverged replica if the others suffice, and queries a reachable old primary if no heartbeat is fresh.
  - The keeper fences a server whose interrupted promotion was overtaken by another.
  - A membership record that only crash recovery committed no longer makes its server look like the primary.
  - The playbook ``rejoin`` clones a replica that needs purged binlogs, and one run of ``site`` can replace the only semi-sync replica.
  - The manager no longer warns of a changed ``server_uuid`` once that server is registered.
  - With k=2, the new primary's first commit could wait a second for MySQL to notice its last replica.
  - The cooldown no longer holds a failover that has already begun, and an earlier refusal no longer hides the next step in the status.
  - A replica that restarts while a membership record waits for its acknowledgement rejoins by itself.
  - If a rewind rolled nothing back, the rejoin service retried forever. It now reports that the server must be cloned.
