# SPDX-License-Identifier: GPL-3.0-or-later
"""The cluster lock: two runs never both act, and a run that loses it stops."""

from __future__ import annotations

import copy
from pathlib import Path
from typing import Optional

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.plan import EMERGENCY, PLANNED
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.run import Procedure
from ansible_collections.lossless.mysql_ha.plugins.module_utils.files.journal import Journal

from .runs import RUNS, SITUATIONS, boundaries, check, run
from .simulated import Cluster, Killed, LiveEffects


def cluster_state(cluster: Cluster) -> dict[str, dict[str, object]]:
    return {name: copy.deepcopy(vars(server)) for name, server in cluster.servers.items()}


@pytest.mark.parametrize("held", [("db2", "db3"), ("db3",)])
@pytest.mark.parametrize("situation", ["crash, n=2 k=1", "switchover, n=2 k=1"])
def test_run_changes_nothing_if_the_lock_is_held(tmp_path: Path, situation: str, held: tuple[str, ...]) -> None:
    make, request, _adversary = SITUATIONS[situation]
    cluster = make()
    cluster.locks.update(dict.fromkeys(held, "another run"))
    before = cluster_state(cluster)
    with pytest.raises(HaError) as refused:
        run(cluster, request, tmp_path)
    assert refused.value.code == "locked" and refused.value.evidence["members"] == list(held)
    assert cluster_state(cluster) == before
    assert Journal(str(tmp_path), "ledger", "later").unfinished() is None, "the manager would resume it"
    assert cluster.locks == dict.fromkeys(held, "another run"), "a lock was taken and not released"
    cluster.locks.clear()
    check(cluster, run(cluster, request, tmp_path).new_primary)


@pytest.mark.parametrize("situation", SITUATIONS)
def test_interrupted_run_is_not_resumed_while_the_lock_is_held(tmp_path: Path, situation: str) -> None:
    make, request, adversary = SITUATIONS[situation]
    locked = 0
    for place in range(boundaries(make, request, tmp_path / "count")):
        cluster = make()
        directory = tmp_path / str(place)
        with pytest.raises(Killed):
            run(cluster, request, directory, kill_at=place, adversary=adversary)
        assert cluster.locks == {}, "a lock outlived its holder"
        cluster.locks.update(dict.fromkeys(("db2", "db3", "db4", "db5"), "another run"))
        before = cluster_state(cluster)
        with pytest.raises(HaError) as refused:
            run(cluster, request, directory)
        locked += refused.value.code == "locked"
        assert cluster_state(cluster) == before, f"killed at {place}"
        cluster.locks.clear()
        check(cluster, run(cluster, request, directory, adversary=adversary).new_primary)
    assert locked > 10


@pytest.mark.extended
@pytest.mark.parametrize("loses", [None, ("db2",), ("db3",)], ids=["all", "db2", "db3"])
@pytest.mark.parametrize("situation", SITUATIONS)
def test_run_stops_after_losing_its_lock_and_the_next_converges(
    tmp_path: Path, situation: str, loses: Optional[tuple[str, ...]]
) -> None:
    make, request, adversary = SITUATIONS[situation]
    codes: set[str] = set()
    for place in range(boundaries(make, request, tmp_path / "count")):
        cluster = make()
        directory = tmp_path / str(place)
        journal = Journal(str(directory), "ledger", f"run-{next(RUNS):09d}")
        effects = LiveEffects(cluster, lose_at=place, loses=loses, adversary=adversary)
        try:
            report = Procedure(effects, cluster.members, request, journal).run()
        except HaError as error:
            codes.add(error.code)
            assert effects.lost_after is not None, f"stopped at {place} without losing a lock"
            assert_stopped(effects)
            report = run(cluster, request, directory, adversary=adversary)
        assert cluster.locks == {}
        check(cluster, report.new_primary)
    assert "lock_lost" in codes


def assert_stopped(effects: LiveEffects) -> None:
    """Assert that no step towards a promotion begins after the first lock check that follows the loss."""
    later = effects.trace[effects.lost_after or 0 :]
    if effects.lost_after is None or "keep_locks" not in later:
        return
    begins = ("close_writes", "leave_source", "enable_semi_sync", "open_writes", "write_term")
    begun = [what for what in later[later.index("keep_locks") :] if what.startswith(begins)]
    assert set(begun) <= {"open_writes db1"}, f"continued after the loss at {later[0]}"


@pytest.mark.parametrize("situation", SITUATIONS)
def test_lock_is_checked_before_blocking_writes_promoting_and_allowing_writes(tmp_path: Path, situation: str) -> None:
    make, request, adversary = SITUATIONS[situation]
    effects = LiveEffects(make(), adversary=adversary)
    Procedure(effects, effects.cluster.members, request, Journal(str(tmp_path), "ledger", "run")).run()
    moments = {PLANNED: ("close_writes", "leave_source", "open_writes"), EMERGENCY: ("repoint", "open_writes")}
    for moment in moments[request.mode]:
        first = next(n for n, what in enumerate(effects.trace) if what.startswith(moment))
        assert effects.trace[first - 1] == "keep_locks", moment


def test_locks_are_kept_between_resuming_and_the_new_run(tmp_path: Path) -> None:
    class Watched(LiveEffects):
        taken = False

        def _boundary(self, what: str) -> None:
            assert self.held or not self.taken, f"no lock at {what}"
            super()._boundary(what)
            self.taken = bool(self.held)

    for situation in SITUATIONS:
        make, request, adversary = SITUATIONS[situation]
        for place in range(0, boundaries(make, request, tmp_path / "count"), 3):
            cluster = make()
            directory = tmp_path / f"{situation}-{place}"
            with pytest.raises(Killed):
                run(cluster, request, directory, kill_at=place, adversary=adversary)
            journal = Journal(str(directory), "ledger", f"run-{next(RUNS):09d}")
            Procedure(Watched(cluster, adversary=adversary), cluster.members, request, journal).run()
