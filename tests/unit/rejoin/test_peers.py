# SPDX-License-Identifier: GPL-3.0-or-later
"""Which peers a rejoining server polls, and what it reads from the primary."""

from __future__ import annotations

import dataclasses
import json
from typing import Any

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.rejoin import peers
from ansible_collections.lossless.mysql_ha.plugins.module_utils.rejoin.verdict import (
    PeerTimeouts,
    Replica,
    StillPrimary,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.schema import member_as_dict
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Login
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import Observation, TermRow
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology.observe import Members
from ansible_collections.lossless.mysql_ha.tests.unit.topology.situations import (
    beat,
    member,
    no_answer,
    primary,
    receiver,
    replica,
    term,
    uuid,
)

BEFORE = term(4, 1)
NOW = dataclasses.replace(term(4, 1, primary=4), term=3, revision=9)


def test_member_missing_from_the_local_configuration_is_polled(monkeypatch: pytest.MonkeyPatch) -> None:
    """db4 was added later and is primary; db1's configuration lists only db2 and db3."""
    pool = Members([member(2), member(3)], Login("u"))
    states = {f"db{n}": replica(NOW, n, receiver=receiver(4)) for n in (2, 3)} | {"db4": primary(NOW, 4)}
    looks: list[tuple[str, ...]] = []

    def observe(*, within: float) -> Observation:
        looks.append(tuple(m.name for m in pool.members))
        return Observation(pool.members, {m.name: states[m.name] for m in pool.members})

    monkeypatch.setattr(pool, "observe", observe)
    found = peers.ask(pool, uuid(1), PeerTimeouts(30, 3), lambda line: None, sleep=lambda seconds: None)
    assert isinstance(found, Replica)
    assert found.primary.name == "db4"
    assert looks == [("db2", "db3"), ("db2", "db3", "db4")]


@pytest.mark.parametrize("own_term", [None, BEFORE], ids=["mysqld is stopped", "mysqld runs"])
def test_a_forced_promotion_is_not_forgotten_when_the_link_fails_again(monkeypatch, tmp_path, own_term):
    forced = dataclasses.replace(NOW, term=2003, revision=2009)
    pool = Members([member(number) for number in (2, 3, 4)], Login("u"))
    states = {f"db{number}": replica(BEFORE, number) for number in (2, 3)}
    monkeypatch.setattr(pool, "observe", lambda within: Observation(pool.members, dict(states)))

    def ask(promoted):
        states["db4"] = promoted
        return peers.ask(pool, uuid(1), PeerTimeouts(0, 0), print, own_term=own_term, directory=str(tmp_path))

    assert isinstance(ask(no_answer(4)), StillPrimary)
    assert not isinstance(ask(primary(forced, 4)), StillPrimary)
    assert "term 2003, which was promoted by force" in ask(no_answer(4)).reason.message


class FakeTermTable:
    """The membership records on the primary."""

    name = "db4"

    def __init__(self, rows: list[TermRow]) -> None:
        self._rows = sorted(rows, key=lambda row: row.revision)

    def query(self, sql: str, *, within: float) -> list[dict[str, Any]]:
        assert "inherited" in sql or "withdrawn" in sql
        return []

    def one(self, sql: str, values: Any, *, within: float) -> dict[str, Any]:
        if "primary_uuid = %s" in sql:
            found = [row for row in reversed(self._rows) if row.primary_uuid == values[0]]
        else:
            assert "term > %s AND proof <> %s ORDER BY revision LIMIT 1" in " ".join(sql.split())
            found = [row for row in self._rows if row.term > values[0] and row.proof != values[1]]
        if not found:
            return {}
        members = json.dumps([member_as_dict(m) for m in found[0].members])
        return {**dataclasses.asdict(found[0]), "members": members}


@pytest.mark.parametrize(
    ("middle", "unproven"), [("proven", None), ("unproven", 2)], ids=["all were proven", "one between was not"]
)
def test_every_later_promotion_is_checked(middle: str, unproven: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    rows = [
        dataclasses.replace(term(4, 1, primary=3), term=0, revision=0, proof="unproven"),
        BEFORE,
        dataclasses.replace(term(4, 1, primary=2), term=2, revision=5, proof=middle),
        NOW,
    ]
    pool = Members([member(4)], Login("u"))
    monkeypatch.setattr(pool, "session", lambda name: FakeTermTable(rows))
    there = primary(NOW, 4, heartbeats=(beat(BEFORE),))
    new_primary = peers.successor(pool, Replica(NOW, there), uuid(1), within=1.0)
    assert new_primary.before is not None and new_primary.before.term == BEFORE.term
    assert new_primary.heartbeat == beat(BEFORE)
    assert (new_primary.unproven.term if new_primary.unproven else None) == unproven
    earlier = peers.successor(pool, Replica(NOW, there), uuid(2), within=1.0, since=BEFORE.term)
    assert (earlier.unproven.term if earlier.unproven else None) == unproven
