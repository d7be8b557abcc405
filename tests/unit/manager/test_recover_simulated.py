# SPDX-License-Identifier: GPL-3.0-or-later
"""The manager's recovery on a simulated cluster converges after a kill and restart at every step boundary."""

from __future__ import annotations

import json
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.plan import Request
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.run import Procedure, Report
from ansible_collections.lossless.mysql_ha.plugins.module_utils.files.journal import Journal
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager import config, policy
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.config import ClusterConfig
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.history import History
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.recover import Cause, Recovery
from ansible_collections.lossless.mysql_ha.tests.unit.failover.runs import (
    after_crash,
    after_replica_partition,
    check,
    check_after_partition,
    commit_on_all_writable,
)
from ansible_collections.lossless.mysql_ha.tests.unit.failover.simulated import Cluster, Killed, LiveEffects

from .config_samples import cluster_file, manager_file

RUNS = iter(range(10**9))


def on(cluster: Cluster, **effects: Any) -> Callable[..., Report]:
    """Return the real failover procedure, with its effects applied to a simulated cluster."""

    def do(config: ClusterConfig, request: Request, journal: str, run_id: str, silent: str) -> Report:
        made = LiveEffects(cluster, **effects)
        do.boundaries = made  # type: ignore[attr-defined]
        kept = Journal(journal, "ledger", f"run-{next(RUNS):09d}")
        return Procedure(made, cluster.members, request, kept).run()

    return do


@pytest.fixture
def settings() -> ClusterConfig:
    return config.parse(json.dumps(manager_file(clusters=[cluster_file(hooks=None)]))).clusters[0]


@pytest.mark.parametrize("what", ["crash", "replication cut"])
def test_recovery_converges_after_manager_is_killed_at_any_step(
    tmp_path: Path, settings: ClusterConfig, what: str
) -> None:
    cut = what != "crash"
    make = after_replica_partition if cut else after_crash
    cause = Cause("replication_cut" if cut else "dead", ("x",), "db1", "uuid", 1, silent=not cut, cut=cut)
    counting = on(make())
    history = History(str(tmp_path / "count"))
    assert Recovery(settings, history, str(tmp_path / "j"), do=counting).automatic(cause)["outcome"] == "promoted"
    history.close()
    count = counting.boundaries.boundaries  # type: ignore[attr-defined]
    assert count > 10
    for place in range(count):
        cluster = make()
        state, journal = str(tmp_path / f"s{place}"), str(tmp_path / f"j{place}")
        history = History(state)
        with pytest.raises(Killed):
            do = on(cluster, kill_at=place, adversary=commit_on_all_writable)
            Recovery(settings, history, journal, do=do).automatic(cause)
        assert history.entries()[0]["outcome"] == policy.RUNNING
        history.close()
        history = History(state)
        (interrupted,) = history.close_interrupted()
        assert interrupted["codes"] == ["interrupted"]
        entry = Recovery(settings, history, journal, do=on(cluster, adversary=commit_on_all_writable)).automatic(cause)
        assert entry["outcome"] == "promoted" and entry["zero_loss"] == "proven", entry["refusal"]
        (check_after_partition if cut else check)(cluster, entry["new_primary"])
        history.close()
