# SPDX-License-Identifier: GPL-3.0-or-later
"""Polling the members when one is known to be unreachable."""

from __future__ import annotations

import threading
from collections.abc import Sequence
from typing import Any, cast

from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.effects import (
    UNREACHABLE_SECONDS,
    LiveEffects,
    ReplicationLogin,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import (
    TIMED_OUT,
    Member,
    NoAnswer,
    Observation,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology.observe import Members

MEMBERS = tuple(Member(f"db{n}", f"10.0.0.{n}") for n in (1, 2, 3))


class RecordingMembers:
    """A fake ``Members`` that records which members were polled, with which timeout."""

    members = MEMBERS

    def __init__(self) -> None:
        self.asked: list[tuple[tuple[str, ...], float]] = []
        self._lock = threading.Lock()

    def observe(self, names: Sequence[str], *, within: float) -> Observation:
        with self._lock:
            self.asked.append((tuple(names), within))
        answers: dict[str, Any] = {name: NoAnswer(name, TIMED_OUT, "no answer") for name in names}
        return Observation(tuple(m for m in MEMBERS if m.name in names), answers)


def poll(silent: str, names: Sequence[str] | None = None) -> tuple[Observation, list[tuple[tuple[str, ...], float]]]:
    asked = RecordingMembers()
    effects = LiveEffects(cast(Members, asked), "ledger", ReplicationLogin("r", ""), deadline=1.5, silent=silent)
    return effects.observe(names), sorted(asked.asked)


def test_unreachable_member_is_polled_with_a_short_timeout() -> None:
    seen, asked = poll("db2")
    assert asked == [(("db1", "db3"), 1.5), (("db2",), UNREACHABLE_SECONDS)]
    assert [m.name for m in seen.members] == ["db1", "db2", "db3"] and set(seen.answers) == {"db1", "db2", "db3"}


def test_all_members_get_the_same_timeout_by_default() -> None:
    assert poll("")[1] == [(("db1", "db2", "db3"), 1.5)]
    assert poll("db2", ["db1", "db3"])[1] == [(("db1", "db3"), 1.5)]
