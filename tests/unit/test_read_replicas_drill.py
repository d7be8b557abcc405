# SPDX-License-Identifier: GPL-3.0-or-later
"""Each check of the drill read_replicas passes for a good observation and fails for a bad one."""

from __future__ import annotations

from typing import Any

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import EMPTY
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import OFF, ON, Applier, SemiSync
from ansible_collections.lossless.mysql_ha.tests.unit.topology.situations import gtids, primary, receiver, replica, term

from drills.read_replicas import judge

ROW = term(3, 1)
ERRANT = gtids("1:9")


def delayed(**changes: Any) -> Any:
    fields = {
        "executed": gtids("1:1-5"),
        "receiver": receiver(retrieved=gtids("1:6-9")),
        "applier": Applier(ON, delay=60),
        "semi_sync": SemiSync(),
    }
    return replica(ROW, 3, **{**fields, **changes})


@pytest.mark.parametrize(
    "changes",
    [
        {"receiver": receiver(2)},
        {"receiver": receiver(state=OFF)},
        {"applier": Applier(ON)},
        {"applier": Applier(OFF, delay=60)},
        {"semi_sync": SemiSync(replica_enabled=True)},
    ],
)
def test_follows(changes: dict[str, Any]) -> None:
    assert judge.follows(delayed(), primary(ROW), 60)["holds"]
    assert judge.follows(delayed(**changes), primary(ROW), 60)["holds"] is False


def test_readers() -> None:
    reached = (["db2"], ["db2", "db3"], [])
    assert [judge.readers(each, ["db2"], "now")["holds"] for each in reached] == [True, False, False]


def test_kept() -> None:
    after = (delayed(), delayed(executed=gtids("1:1-6")), delayed(receiver=receiver(retrieved=EMPTY)))
    assert [judge.kept(delayed(), each)["holds"] for each in after] == [True, False, False]


def test_stopped() -> None:
    stopped = delayed(receiver=receiver(state=OFF))
    assert judge.stopped(stopped, ERRANT)["holds"]
    assert judge.stopped(delayed(), ERRANT)["holds"] is False
    assert judge.stopped(stopped, EMPTY)["holds"] is None


def test_archived() -> None:
    clean = delayed(receiver=receiver(retrieved=gtids("1:6-8")))
    assert judge.archived(clean, ERRANT, ERRANT)["holds"]
    assert judge.archived(clean, ERRANT, EMPTY)["holds"] is False
    assert judge.archived(delayed(), ERRANT, ERRANT)["holds"] is False
