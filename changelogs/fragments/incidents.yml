---
major_changes:
  - >-
    The new playbook ``repair`` takes the lossless steps out of an incident, in both topologies, and stops with the command for any
    step that needs consent. See ``docs/repair.md``.
  - >-
    The next step in the status, in ``explain``, in refusals and in alerts comes from the planners of the playbooks, so it is not
    refused in the state for which it was advised. Hosts report the progress of a rejoin, and when they have given up.
minor_changes:
  - >-
    A manual failover waits until the old primary's lease has ended (``lease_wait`` of ``mysql_failover``). On a terminal,
    ``mysql-ha failover`` asks before it replaces a primary that is committing; ``--force`` skips the question.
  - A replica that keeps starting a large transaction over gets a longer timeout for it.
  - A replica resumes within seconds after its disk has space again. The keeper's unit has ``CAP_KILL`` for this.
  - A demoted primary that does not respond is restarted after 30 s.
  - The rows of a large dropped transaction are archived after mysqld has started.
  - >-
    ``rejoin`` with ``mysql_ha_given_up`` accepts the loss of a withdrawn proof whose host is gone.
  - Forced promotions appear in the manager's history and status.
breaking_changes:
  - >-
    If you use a routed VIP, change your routing daemon to announce table 3306 with the metric as the MED (``docs/routing.md``), after
    ``site`` has updated the keepers. A daemon that announces the interface still works, but after a forced promotion its routers
    may keep sending writes to the old primary.
  - >-
    The role ``haproxy`` requires HAProxy 2.4 or later, because an older one cannot compare the members' terms. On RHEL 8, install a
    newer HAProxy before you run ``site`` or ``haproxy``.
  - >-
    A cluster in the manager's API has one next step instead of four. Read ``advice`` or the cluster's ``next_step`` instead of
    ``writes.stall.next_step``, ``failover.next_step`` and ``group.next_step``.
bugfixes:
  - >-
    A failover was refused if the old primary of an interrupted switchover was the only candidate, and had to fetch transactions first.
  - The rollback of an interrupted switchover made a replica acknowledge that had been reinstalled since.
  - >-
    ``last_server`` refused a restarted primary that had no quorum, and a resumed failover ignored replicas that had returned.
  - >-
    After ``last_server``, an HAProxy that reached both sides sent the writes to the old primary, and they were lost. HAProxy and
    layer-2 VIPs now follow the newest term in every layout. Run ``site`` for this.
  - >-
    From 50 idle connections on, the keeper failed to reset the connections of the write port, and the sessions stayed on the server.
    The package ``conntrack`` is no longer needed.
  - A client that offers ECN got no reset from a VIP that was moving.
  - With SELinux, log directories outside the default paths were not labelled.
