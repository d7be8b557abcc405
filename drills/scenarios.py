"""The scenarios: which faults are injected, and the expected outcomes.

All use one primary and two replicas with k = 1. A failover is proven only when the receivers of *both* replicas are
stopped, so losing a replica together with the primary must end in a refusal. A scenario keeps its number; a new one
gets the next.
"""

from __future__ import annotations

from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.faults import POINTS

from drills.steps import (
    APPLICATION,
    CONTROL,
    CURRENT,
    EITHER,
    ELECTED,
    FAIL_OVER,
    HAPROXY,
    KILLED,
    MANAGER,
    NEW,
    NOTHING,
    PLANNED,
    PRIMARY,
    PROCEDURE,
    REFUSE,
    REPLICA_1,
    REPLICA_2,
    VIP,
    WRITE_PORT,
    Acknowledged,
    Act,
    AllBackendsUp,
    Answers,
    Blocked,
    Exited,
    Expect,
    Fenced,
    Follow,
    Heal,
    Inject,
    Large,
    Pause,
    PortClosed,
    Scenario,
    Step,
    Told,
)

LOCAL_CLIENTS = Inject("local_clients")
"""Started after a partition: their commits reach no replica, so only the old primary has them."""
KILL, HANG, GONE = "mysqld_kill_no_restart", "hang", "host_gone"
EMERGENCY_PHASES = ("observe", "lock", "freeze", "elect", "apply", "acknowledgers", "arm", "open", "term", "verify")
"""Phases of a failover after a crash, in order. The others need a hang, a switchover, a lag or read replicas."""
EMERGENCY_POINTS = tuple(point for point in POINTS if point.partition(":")[0] in EMERGENCY_PHASES)
CUT_POINTS = ("freeze:after", "fence:before", "fence:after", "open:after")
FLAPS = 3
LEASE_EXPIRED = PortClosed(within=1.6)
"""The lease lasts 1.5 s. The check ends before the watchdog of a frozen keeper restarts it, after 5 s."""


def _partition_from_primary(replica: str) -> Inject:
    """Partition this replica from the primary only; all other hosts still reach it."""
    return Inject("cut", on=PRIMARY, options={"peer": replica})


def _fails_over(*before: Step) -> tuple[Step, ...]:
    return (*before, Act(), Expect(FAIL_OVER), Acknowledged(NEW))


def _primary_stays() -> tuple[Step, ...]:
    return (Acknowledged(PRIMARY), Act(), Expect(NOTHING, within=2.0))


def _flaps() -> tuple[Step, ...]:
    once = (Inject("isolate_all"), Pause(0.5, 1.5), Heal("isolate_all"), Pause(0.5, 1.5))
    return once * FLAPS


SCENARIOS: tuple[Scenario, ...] = (
    Scenario(
        "primary_crash",
        1,
        "mysqld of the primary is killed and stays down",
        _fails_over(Inject(KILL)),
        gate=True,
    ),
    Scenario(
        "primary_crash_restarts",
        2,
        "mysqld of the primary is killed, and systemd restarts it during the failover",
        (Inject("mysqld_kill"), Pause(0.0, 1.0), Act(), Expect(EITHER)),
        gate=True,
    ),
    Scenario(
        "primary_hangs",
        3,
        "mysqld of the primary hangs (SIGSTOP) and resumes after the promotion",
        (*_fails_over(Inject(HANG)), Heal(HANG, driver=MANAGER), Fenced()),
        gate=True,
    ),
    Scenario(
        "primary_isolated",
        4,
        "the primary's host is fully partitioned until after the promotion; its local clients keep writing",
        (*_fails_over(Inject("isolate_all"), LOCAL_CLIENTS), Heal("isolate_all", driver=MANAGER), Fenced()),
        gate=True,
        expects_unacknowledged=True,
    ),
    Scenario(
        "replication_cut",
        5,
        "the primary is partitioned from its replicas; applications and the controller reach all servers",
        (
            Inject("replication_cut"),
            Act(),
            # Without ``Request.cut`` the procedure never demotes a reachable primary; a manager has seen the partition.
            Expect(FAIL_OVER, by_procedure=REFUSE),
            Acknowledged(NEW),
        ),
        gate=True,
    ),
    Scenario(
        "controller_cut_from_primary",
        6,
        "only the controller is partitioned from the primary",
        (
            Inject("cut", on=PRIMARY, options={"peer": CONTROL}),
            Act(),
            Expect(NOTHING, within=6.0),
            Acknowledged(PRIMARY),
        ),
    ),
    Scenario(
        "controller_cut_from_all",
        7,
        "the controller is partitioned from all hosts for a while, and again during a failover",
        (
            Inject("isolate_all", on=CONTROL),
            Act(),
            Expect(NOTHING, within=4.0),
            Heal("isolate_all", on=CONTROL),
            Acknowledged(PRIMARY),
            Inject(KILL),
            Act(),
            Pause(0.0, 0.8),
            Inject("isolate_all", on=CONTROL),
            Pause(1.0, 3.0),
            Heal("isolate_all", on=CONTROL),
            Expect(EITHER),
            Act(again=True),
            Expect(FAIL_OVER),
            Acknowledged(NEW),
        ),
    ),
    Scenario(
        "only_acknowledger_hangs",
        8,
        "one replica lags, the only one that acknowledged hangs, and the primary dies: refused until it resumes",
        (
            _partition_from_primary(REPLICA_2),
            Pause(0.3, 1.0),
            Inject(HANG, on=REPLICA_1),
            Inject(KILL),
            Act(),
            Expect(REFUSE),
            Heal(HANG, on=REPLICA_1),
            Heal("cut"),
            Act(),
            Expect(FAIL_OVER),
            Acknowledged(NEW),
        ),
        gate=True,
    ),
    Scenario(
        "only_acknowledger_restarts",
        9,
        "the only replica that acknowledged crashes with an unapplied relay log and restarts; then the primary dies",
        (
            _partition_from_primary(REPLICA_2),
            Inject("applier_held", on=REPLICA_1),
            Pause(0.5, 1.5),
            Inject("mysqld_kill", on=REPLICA_1),
            Answers(REPLICA_1),
            Follow(REPLICA_1),
            Pause(0.1, 0.6),
            Inject(KILL),
            Heal("cut"),
            *_fails_over(),
        ),
        gate=True,
        limits=(
            "the replica is back when the primary dies; if it were still starting, the failover would be "
            "refused (semi_sync_unobserved), because it no longer knows when it last heard from the primary"
        ),
    ),
    Scenario(
        "applier_stopped_by_error",
        10,
        "the applier of the only replica that acknowledged stops with an error, then the primary dies: "
        "refused until the error is fixed, and no received transaction is discarded",
        (
            _partition_from_primary(REPLICA_2),
            Inject("applier_error", on=REPLICA_1),
            Pause(0.3, 1.0),
            Inject(KILL),
            Act(),
            Expect(REFUSE),
            Heal("applier_error", on=REPLICA_1),
            Heal("cut"),
            Act(),
            Expect(FAIL_OVER),
            Acknowledged(NEW),
        ),
        gate=True,
    ),
    Scenario(
        "most_received_is_late",
        11,
        "the replica that received the most lags in applying; the failover waits for it and never promotes the other",
        (
            _partition_from_primary(REPLICA_2),
            Inject("applier_held", on=REPLICA_1),
            Pause(1.0, 2.0),
            Inject(KILL),
            Heal("cut"),
            Act(),
            Pause(2.0, 5.0),
            Heal("applier_held", on=REPLICA_1),
            Expect(FAIL_OVER),
            Acknowledged(NEW),
        ),
        gate=True,
        limits="the lag is seconds instead of 30 to 300 s: that shows the wait and keeps the run short",
    ),
    Scenario(
        "other_replica_is_late",
        12,
        "a replica that has received as much as the other does not apply: that must not delay the failover",
        (
            Inject("applier_held", on=REPLICA_2),
            Pause(0.5, 1.0),
            Inject(KILL),
            Act(),
            Expect(FAIL_OVER),
            Heal("applier_held", on=REPLICA_2),
            Acknowledged(NEW),
        ),
        limits="with two semi-sync replicas and k = 1 both are needed, so the lagging one cannot also hang",
    ),
    Scenario(
        "semi_sync_off",
        13,
        "semi-sync has been off when the primary dies: the last reported state shows it, and zero loss "
        "cannot be proven",
        (Inject("semi_sync_off"), Pause(1.5, 2.5), Inject(KILL), Act(), Expect(REFUSE)),
    ),
    Scenario(
        "commits_wait_at_crash",
        14,
        "commits wait for their acknowledgement when mysqld is killed; at rejoin they are archived and removed",
        _fails_over(Inject("replication_cut"), LOCAL_CLIENTS, Blocked(), Inject(KILL)),
        gate=True,
        expects_unacknowledged=True,
    ),
    Scenario(
        "stopped_while_disconnected",
        15,
        "systemctl stop mysql on the primary while it is partitioned from its replicas: no waiting commit may get OK",
        _fails_over(Inject("replication_cut"), LOCAL_CLIENTS, Blocked(), Inject("mysqld_stop")),
        gate=True,
        expects_unacknowledged=True,
    ),
    Scenario(
        "switchover_while_commits_wait",
        16,
        "a switchover while commits wait is refused within its time limit; the partition is then handled as usual",
        (
            Inject("replication_cut"),
            Blocked(),
            Act(PLANNED),
            Expect(REFUSE),
            Act(),
            Expect(FAIL_OVER, by_procedure=REFUSE),
            Heal("replication_cut"),
            Acknowledged(CURRENT),
        ),
    ),
    Scenario(
        "switchover_with_open_transaction",
        17,
        "a planned switchover while an application holds a transaction open: refused, and nothing has changed",
        (Inject("long_transaction"), Pause(3.2, 4.0), Act(PLANNED), Expect(REFUSE), Acknowledged(PRIMARY)),
    ),
    Scenario(
        "cascade",
        18,
        "the new primary dies two seconds after its promotion: one of two semi-sync replicas is left, "
        "which is no proof",
        (*_fails_over(Inject(KILL)), Pause(1.0, 2.0), Inject(KILL, on=NEW), Act(), Expect(REFUSE)),
    ),
    Scenario(
        "actor_killed",
        19,
        "the process that runs the failover is killed at every step boundary and restarts",
        (Inject(KILL), Act(points=EMERGENCY_POINTS), Expect(FAIL_OVER, within=240.0), Acknowledged(NEW)),
        gate=True,
        limits="with REPEAT the fault points are divided among the runs; a single run uses all of them",
    ),
    Scenario(
        "two_actors",
        20,
        "two controllers act at the same time: at most one proceeds, and the other reports why it does not",
        (
            Inject(KILL),
            Act(actors=2),
            # Each may lock one member and refuse because of the other. Then neither has acted, and the next attempt
            # does.
            Expect(EITHER),
            Act(again=True),
            Expect(FAIL_OVER),
            Acknowledged(NEW),
        ),
        gate=True,
    ),
    Scenario(
        "elected_dies",
        21,
        "the elected server dies before its first write; refused while only one semi-sync replica is "
        "left, then proceeds",
        (
            Inject(KILL),
            # Kill the actor before it allows writes, so that the runner chooses when the elected server dies.
            Act(points=("open:before",), finish=False),
            Expect(KILLED),
            Inject(KILL, on=ELECTED),
            Act(),
            Expect(REFUSE),
            Heal(KILL, on=ELECTED),
            Answers(ELECTED),
            Act(),
            Expect(FAIL_OVER),
            Acknowledged(NEW),
        ),
    ),
    Scenario(
        "old_host_returns_with_address",
        22,
        "the primary's host is down, the new VIP holder's announcement is lost, and the old host boots "
        "with the VIP still configured: two holders within the bound, one afterwards",
        (
            Inject("address_at_boot"),
            Inject("announcement_lost", on=APPLICATION),
            Inject(GONE),
            Act(),
            Expect(FAIL_OVER),
            Acknowledged(NEW),
            Heal("announcement_lost", on=APPLICATION),
            Heal(GONE),
            Pause(1.0, 2.0),
            Acknowledged(NEW),
        ),
        gate=True,
        limits="a bridge learns addresses by itself, so the port change that a real switch needs is not tested",
        requires=(VIP,),
    ),
    Scenario(
        "disk_full",
        23,
        "the primary's data disk is full: it responds but accepts no writes, and another server takes over",
        (Inject("disk_full"), Act(), Expect(FAIL_OVER, within=15.0, by_procedure=REFUSE), Acknowledged(NEW)),
        limits="a read-only file system is not tested: remounting needs a privilege that the lab's hosts lack",
    ),
    Scenario(
        "connections_exhausted",
        24,
        "max_connections is reached on the primary (error 1040): it is alive, so there is no failover",
        (Inject("connections_exhausted"), Act(), Expect(NOTHING, within=6.0), Acknowledged(PRIMARY)),
    ),
    Scenario(
        "flapping",
        25,
        "the primary's network flaps three times: at most one failover, and no failback",
        (*_flaps(), Act(), Expect(EITHER, within=10.0, by_procedure=NOTHING)),
        limits="three flaps of about a second instead of six of five seconds, to keep the run short",
    ),
    Scenario(
        "errant_on_replica",
        26,
        "a replica has an errant transaction when the primary dies: it can be neither primary nor "
        "semi-sync replica, so with two replicas the other would have no semi-sync replica",
        (Inject("errant_transaction", on=REPLICA_1), Pause(0.3, 1.0), Inject(KILL), Act(), Expect(REFUSE)),
        limits="showing that the others proceed requires a third semi-sync replica",
    ),
    Scenario(
        "authentication_cache_cold",
        27,
        "the caches of caching_sha2_password are cold on both replicas when they are pointed at each other",
        _fails_over(
            Inject("authentication_cache_cold", on=REPLICA_1),
            Inject("authentication_cache_cold", on=REPLICA_2),
            Inject(KILL),
        ),
        limits="over TLS, which this collection always uses for replication; the case without TLS does not exist here",
    ),
    Scenario(
        "one_of_all_returns",
        28,
        "all servers die and only one restarts: it stays read-only until the others are back",
        (
            # Kill the primary last: a manager would react before the next kill.
            Inject(KILL, on=REPLICA_1),
            Inject(KILL, on=REPLICA_2),
            Inject(KILL),
            Heal(KILL, on=REPLICA_1),
            Answers(REPLICA_1),
            Act(),
            Expect(REFUSE),
        ),
        limits=(
            "the processes die, but the power does not fail: containers share a kernel whose page cache "
            "survives, so this does not test fsync"
        ),
    ),
    Scenario(
        "actor_killed_while_cut",
        29,
        "only replication is partitioned, and the actor is killed before and after the old primary is fenced",
        (
            Inject("replication_cut"),
            LOCAL_CLIENTS,
            Act(points=CUT_POINTS),
            Expect(FAIL_OVER, within=120.0, by_procedure=REFUSE),
            Acknowledged(NEW),
        ),
    ),
    Scenario(
        "filtered_replica",
        30,
        "a replication filter is set on a replica, which keeps acknowledging, and the primary dies: that "
        "replica is not promoted, even if requested by name; the other one is",
        (
            Inject("replication_filter", on=REPLICA_1),
            Told("replicate_ignore_db"),
            Pause(0.5, 1.5),
            Inject(KILL),
            Act(to=REPLICA_1, driver=PROCEDURE),
            Expect(REFUSE, driver=PROCEDURE),
            *_fails_over(),
        ),
    ),
    Scenario(
        "large_transaction",
        31,
        "a large transaction alongside small ones: no failover, and no session ends; then the primary "
        "dies during a second one",
        (
            Act(),
            Large("acknowledged"),
            Expect(NOTHING, within=1.0),
            Acknowledged(PRIMARY),
            Large("committing"),
            Pause(0.0, 2.0),
            Inject(KILL),
            Act(),
            Expect(FAIL_OVER, within=600.0),
            Acknowledged(NEW),
        ),
    ),
    Scenario(
        "old_host_returns_with_ruleset",
        32,
        "the primary's host is gone and boots with a ruleset that was saved while its write port was open: the port is"
        " closed when its mysqld answers",
        (
            *_fails_over(Inject("ruleset_at_boot"), Inject(GONE)),
            Heal(GONE),
            Answers(PRIMARY, within=120.0),
            PortClosed(),
            Acknowledged(NEW),
        ),
        gate=True,
        requires=(WRITE_PORT,),
    ),
    Scenario(
        "keeper_killed",
        33,
        "the primary's keeper is killed and nothing cleans up: the kernel closes the write port, also to established"
        " connections; a new keeper opens it again",
        (Inject("keeper_killed"), LEASE_EXPIRED, Heal("keeper_killed"), *_primary_stays()),
        gate=True,
        requires=(WRITE_PORT,),
    ),
    Scenario(
        "keeper_frozen",
        34,
        "the primary's keeper is stopped (SIGSTOP): the kernel closes the write port; the watchdog restarts the keeper,"
        " and writes resume without an operator",
        (Inject("keeper_frozen"), LEASE_EXPIRED, *_primary_stays()),
        gate=True,
        requires=(WRITE_PORT,),
    ),
    Scenario(
        "ruleset_flushed",
        35,
        "the primary's nftables ruleset is flushed: the keeper restores it; flushed without a keeper, the write port is"
        " closed at once, also to established connections",
        (
            Inject("ruleset_flushed"),
            Acknowledged(PRIMARY),
            Inject("keeper_killed"),
            Inject("ruleset_flushed"),
            PortClosed(within=0.1, hold=2.5),
            Heal("keeper_killed"),
            *_primary_stays(),
        ),
        gate=True,
        requires=(WRITE_PORT,),
    ),
    Scenario(
        "routed_crash",
        36,
        "mysqld of the primary is killed; writes through HAProxy resume on the new primary",
        _fails_over(Inject(KILL)),
        requires=(WRITE_PORT, HAPROXY),
    ),
    Scenario(
        "routed_partition",
        37,
        "the primary is partitioned and replaced; its write port is closed before the link heals, and stays closed to a"
        " balancer that believes every backend is up",
        (
            *_fails_over(Inject("isolate_all"), LOCAL_CLIENTS),
            PortClosed(),
            AllBackendsUp(),
            Heal("isolate_all", driver=MANAGER),
            PortClosed(hold=3.0),
            Fenced(),
            Acknowledged(NEW),
        ),
        expects_unacknowledged=True,
        requires=(WRITE_PORT, HAPROXY),
    ),
    Scenario(
        "routed_shutdown",
        38,
        "the statement SHUTDOWN while commits wait: no false OK through a balancer that believes every backend is up",
        (
            AllBackendsUp(),
            Inject("shutdown_while_commits_wait"),
            Act(),
            Expect(FAIL_OVER),
            Exited(),
            Acknowledged(NEW),
        ),
        expects_unacknowledged=True,
        requires=(WRITE_PORT, HAPROXY),
    ),
)

BY_NAME = {scenario.name: scenario for scenario in SCENARIOS}
GATE = tuple(scenario for scenario in SCENARIOS if scenario.gate)
