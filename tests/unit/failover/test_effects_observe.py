# SPDX-License-Identifier: GPL-3.0-or-later
"""Polling the members when one is known to be unreachable."""

from __future__ import annotations

import threading
import time
from collections.abc import Sequence
from typing import Any, cast

from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover import effects
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import (
    REFUSED,
    TIMED_OUT,
    Member,
    NoAnswer,
    Observation,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology.observe import Members

MEMBERS = tuple(Member(f"db{n}", f"10.0.0.{n}") for n in (1, 2, 3))


class SlowMembers:
    """A fake ``Members`` whose members answer once the test allows it, or the named other member has answered."""

    members = MEMBERS

    def __init__(self, **waits_for: str) -> None:
        self._waits_for = waits_for
        self.answered = {name: threading.Event() for name in ("db1", "db2", "db3", "never")}

    def observe(self, names: Sequence[str], *, within: float) -> Observation:
        for name in names:
            if name in self._waits_for:
                self.answered[self._waits_for[name]].wait(within)
                time.sleep(0.2)
            self.answered[name].set()
        answers: dict[str, Any] = {name: NoAnswer(name, REFUSED, "its own answer") for name in names}
        return Observation(tuple(m for m in MEMBERS if m.name in names), answers)


def kinds(members: SlowMembers, *silent: str) -> dict[str, str]:
    login = effects.ReplicationLogin("r", "")
    seen = effects.LiveEffects(cast(Members, members), "ledger", login, deadline=30.0, silent=silent).observe()
    members.answered["never"].set()
    return {member.name: seen.silent[member.name].kind for member in seen.members}


def test_members_that_are_known_to_be_unreachable_are_not_waited_for() -> None:
    found = kinds(SlowMembers(db1="never", db2="never"), "db1", "db2")
    assert found == {"db1": TIMED_OUT, "db2": TIMED_OUT, "db3": REFUSED}


def test_such_a_member_gets_as_long_as_the_others_need() -> None:
    assert set(kinds(SlowMembers(db2="db1", db3="db2"), "db2").values()) == {REFUSED}


def test_all_other_members_are_waited_for() -> None:
    assert set(kinds(SlowMembers(db2="db1")).values()) == {REFUSED}
