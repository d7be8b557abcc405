"""The cases of ``crash_during_operation``: the primary crashes while another operation holds the cluster lock."""

from __future__ import annotations

import contextlib
import threading
from collections.abc import Callable, Mapping

from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.verdict import Timing
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import locks
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.pool import in_background

from drills.core.checks import Check
from drills.overload.stage import LONGEST_OUTAGE, WITHIN, Stage
from harness.paths import WORK
from harness.playbooks import Playbooks
from lab.errors import LabError
from lab.process import wait_until


def _await_lock(stage: Stage) -> None:
    with stage.cluster.session(stage.replicas[0]) as session:
        wait_until(
            lambda: locks.is_held(session, stage.cluster.access.cluster, within=10),
            deadline=60,
            what="the operation taking the cluster lock",
            hint="see mysql-ha history",
            every=0.01,
        )


def _during_switchover(stage: Stage, switch: Callable[[str], object]) -> list[Check]:
    target = stage.replicas[0]
    with stage.slow_appliers([target], 1_000_000):
        stage.keep_loaded(4)
        switching = in_background(lambda: switch(target))
        _await_lock(stage)
        stage.keep_loaded(1)
        # If it alone had the last commit, the failover would rightly wait for it.
        stage.cluster.hosts.inject(target, "cut", {"peer": stage.old.name})
        stage.keep_loaded(2)
        stage.crash()
        stage.cluster.hosts.heal(target, "cut")
        # The target misses the end of its connection, so the crash is detected as a silence.
        checks = stage.replaced(LONGEST_OUTAGE + Timing.silence)
    switching.result(WITHIN)
    return checks


def _during_repeated(stage: Stage, operation: Callable[[], object]) -> list[Check]:
    locked = threading.Event()

    def repeat() -> None:
        while not locked.is_set():
            with contextlib.suppress(HaError, LabError):
                # An operation with nothing to do takes no lock.
                stage.sql(stage.replicas[0], "STOP REPLICA SQL_THREAD")
                operation()

    stage.keep_loaded(5)
    repeating = in_background(repeat)
    try:
        _await_lock(stage)
    finally:
        locked.set()
    stage.crash()
    checks = stage.replaced()
    repeating.result(WITHIN)
    return checks


def _by_playbook(target: str) -> object:
    return Playbooks(WORK / "crash_during_operation").attempt("switchover", mysql_ha_primary=target)


def _start(stage: Stage) -> object:
    return stage.manager.ask("member", "start", stage.cluster.access.cluster, stage.replicas[0], "--by", "drill")


CASES: Mapping[str, Callable[[Stage], list[Check]]] = {
    "switchover": lambda stage: _during_switchover(stage, stage.manager.switchover),
    "switchover_playbook": lambda stage: _during_switchover(stage, _by_playbook),
    "convergence": lambda stage: _during_repeated(stage, lambda: stage.cluster.converge(frozenset())),
    "member_operation": lambda stage: _during_repeated(stage, lambda: _start(stage)),
}
