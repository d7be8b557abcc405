"""The cases of ``overload_crash``: the primary commits faster than its replicas apply."""

from __future__ import annotations

import time
from collections.abc import Callable, Mapping
from contextlib import AbstractContextManager

from ansible_collections.lossless.mysql_ha.plugins.module_utils.rejoin import config
from ansible_collections.lossless.mysql_ha.plugins.module_utils.rejoin.verdict import PeerTimeouts
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.pool import in_background

from drills.core.checks import Check, check
from drills.overload.stage import WITHIN, Stage
from harness import keeper, manager, sysbench
from harness.hosts import KILLED

_CUT, _HELD = "replication_cut", "applier_held"


def _overloaded(stage: Stage) -> AbstractContextManager[None]:
    """Slow both appliers, so that they fall behind on any machine and with any acknowledgement mode."""
    return stage.slow_appliers(stage.replicas, 150_000)


def _crash(stage: Stage) -> list[Check]:
    with _overloaded(stage):
        stage.keep_loaded(40)
        held_since = stage.cluster.vip_acquisition(stage.old.name, time.time() - 40)
        stage.crash()
        return [*stage.replaced(), check("lease", ["it was lost"] if held_since else [], "held throughout")]


def _switchover(stage: Stage) -> list[Check]:
    with _overloaded(stage):
        stage.keep_loaded(15)
        entry = stage.manager.switchover()
        return stage.replaced() if entry.get("new_primary") else [check("outage", [str(entry)], "")]


def _kill_with_waiting_commits(stage: Stage) -> None:
    hosts, old = stage.cluster.hosts, stage.old.name
    table = f"{sysbench.SCHEMA}.unsent"
    stage.sql(old, f"CREATE TABLE IF NOT EXISTS {table} (id INT AUTO_INCREMENT PRIMARY KEY)")
    with manager.manager_paused(stage.cluster):
        hosts.inject(old, _CUT)
        # All clients may be in one group commit that the replicas already have, which leaves nothing to rewind.
        binlogs = stage.sql(old, "SHOW BINARY LOGS")
        in_background(lambda: stage.sql(old, f"INSERT INTO {table} VALUES ()"))
        stage.wait(lambda: stage.sql(old, "SHOW BINARY LOGS") != binlogs, "a transaction that no replica has")
        stage.wait(lambda: time.time() - stage.writer.last_acknowledgement() > 1, "commits waiting")
        hosts.kill(old)


def _start_old_primary(stage: Stage) -> None:
    stage.cluster.hosts.heal(stage.old.name, _CUT)
    stage.cluster.hosts.heal(stage.old.name, KILLED)


def _receivers_are_stopped(stage: Stage) -> bool:
    states = stage.cluster.observe()[0].states
    return all(name in states and not states[name].follows(stage.old.server_uuid) for name in stage.replicas)


def _slow_failover(stage: Stage) -> list[Check]:
    """Stuck appliers are reported and throttle nothing. The failover then outlasts the pre-start check's patience."""
    hosts = stage.cluster.hosts
    for name in stage.replicas:
        hosts.inject(name, _HELD)
    stage.keep_loaded(15)
    delay, headline = stage.commit_delay(), stage.manager.ask("status", stage.cluster.access.cluster)["headline"]
    checks = [
        check("released", [f"{delay} microseconds"] if delay else [], "with stuck appliers"),
        check("reported", [] if "failover would be slow" in headline else [headline], headline),
    ]
    with stage.slow_appliers(stage.replicas, 1_000_000):
        hosts.heal(None, _HELD)
        _kill_with_waiting_commits(stage)
        # Until then, the old primary's kernel would still deliver the waiting commits, and leave nothing to rewind.
        stage.wait(lambda: _receivers_are_stopped(stage), "the failover to stop the receivers")
        hosts.heal(stage.old.name, _CUT)
        started = in_background(lambda: _start_old_primary(stage))
        until = time.monotonic() + PeerTimeouts.total + 5
        stage.wait(lambda: time.monotonic() > until, "the end of the pre-start check's patience")
    checks += stage.replaced(WITHIN)
    started.result(WITHIN)
    return [*checks, stage.rejoined(cloned=False)]


def _not_rewound(stage: Stage) -> list[Check]:
    """mysqld starts without the pre-start check, so crash recovery commits the waiting transactions."""
    hosts, old = stage.cluster.hosts, stage.old.name
    _kill_with_waiting_commits(stage)
    checks = stage.replaced(WITHIN)
    hosts.run(old, "mv", config.PATH, f"{config.PATH}.aside")
    try:
        _start_old_primary(stage)
        stage.wait(lambda: old in stage.cluster.observe()[0].states, f"the start of {old}", WITHIN)
    finally:
        hosts.run(old, "mv", f"{config.PATH}.aside", config.PATH)
    hosts.run(old, "systemctl", "restart", "--no-block", "lossless-mysql-ha-rejoin")
    return [*checks, stage.rejoined(cloned=True)]


def _hot_rows(stage: Stage) -> list[Check]:
    _kill_with_waiting_commits(stage)
    checks = stage.replaced(WITHIN)
    _start_old_primary(stage)
    return [*checks, stage.rejoined(cloned=False)]


def _keeper_killed(stage: Stage) -> list[Check]:
    hosts, old = stage.cluster.hosts, stage.old.name
    with _overloaded(stage):
        stage.wait(lambda: stage.commit_delay() > 50_000, "flow control")
        try:
            hosts.run(old, "sh", "-c", f"systemctl kill -s KILL {keeper.UNIT}; systemctl stop {keeper.UNIT}")
            delay = stage.commit_delay()
        finally:
            hosts.run(old, "systemctl", "start", keeper.UNIT)
    return [check("released", [f"{delay} microseconds"] if delay else [], "without a keeper")]


CASES: Mapping[str, Callable[[Stage], list[Check]]] = {
    "crash": _crash,
    "switchover": _switchover,
    "keeper_killed": _keeper_killed,
    "slow_failover": _slow_failover,
    "not_rewound": _not_rewound,
    "hot_rows": _hot_rows,
}
