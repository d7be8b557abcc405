# SPDX-License-Identifier: GPL-3.0-or-later
"""Table tests of the cluster status: semi-sync role, connected replicas and heartbeat age."""

from __future__ import annotations

import dataclasses
from typing import Any

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.effects import ReplicationLogin
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.config import ClusterConfig
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.policy import NoAction
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.sample import PollFailure, Sample
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.status import cluster_status
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.ui import metrics, page
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.verdict import (
    ClusterState,
    MemberState,
    Verdict,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.view import View
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Login
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import TIMED_OUT, Member, TermRow

from .fake_mysqld import uuid_of

NOW = 1000.0
"""On the manager's monotonic clock. At the same moment the primary's clock reads 50 and the others' 90."""


def sample(number: int, **changes: Any) -> Sample:
    """Build a healthy sample from half a second ago; the primary wrote its heartbeat row 0.2 s before that."""
    primary = number == 1
    values: dict[str, Any] = {
        "server_uuid": uuid_of(number),
        "clock": 49.5 if primary else 89.5,
        "beat_term": 2,
        "beat_sequence": 7,
        "beat_written_at": 49.3,
        "receiver": "" if primary else "ON",
        "source_uuid": "" if primary else uuid_of(1),
        "replica_enabled": not primary,
        "source_enabled": primary,
        "clients": 2 if primary else None,
    }
    return Sample(f"db{number}", NOW - 0.6, NOW - 0.5, writable=primary, **{**values, **changes})


def shown(*marks: MemberState, term: bool = True, registered: tuple[int, ...] = (1, 2, 3)) -> dict[str, Any]:
    """Return the cluster's status as the UI receives it."""
    members = tuple(Member(f"db{n}", f"10.0.0.{n}") for n in (1, 2, 3))
    row = TermRow(
        3,
        2,
        uuid_of(1),
        tuple(dataclasses.replace(m, server_uuid=uuid_of(n)) for n, m in enumerate(members, 1) if n in registered),
        1,
    )
    config = ClusterConfig("ledger", members, Login("x"), ReplicationLogin("r", ""))
    watched = ClusterState({m.answer.name: m for m in marks}, row if term else None)
    view = View(config, watched, Verdict("healthy", (), "db1", uuid_of(1)), NoAction(), 0.0, 0.0)
    return cluster_status(view, None, None, (), 1_763_700_000.0, NOW)


def mark(number: int, **changes: Any) -> MemberState:
    found = sample(number, **changes)
    return MemberState(found, found)


def unreachable(number: int, **changes: Any) -> MemberState:
    """Build the state of a member that responded once and is now unreachable."""
    return MemberState(
        PollFailure(f"db{number}", NOW - 0.4, NOW - 0.1, TIMED_OUT, "no answer"), sample(number, **changes)
    )


def never(number: int) -> MemberState:
    return MemberState(PollFailure(f"db{number}", NOW - 0.4, NOW - 0.1, TIMED_OUT, "no answer"))


ALL = (mark(1), mark(2), mark(3))


@pytest.mark.parametrize(
    ("status", "expected"),
    [
        (shown(*ALL), [None, True, True]),
        (shown(mark(1), mark(2), mark(3, replica_enabled=False)), [None, True, False]),
        (shown(*ALL, registered=(1, 2)), [None, True, False]),
        (shown(mark(1), mark(2), mark(3, server_uuid=uuid_of(9))), [None, True, False]),
        (shown(mark(1), mark(2), unreachable(3)), [None, True, None]),
        (shown(mark(1), mark(2)), [None, True, None]),
        (shown(*ALL, term=False), [None, None, None]),
    ],
    ids=["all", "switched off", "not registered", "another server", "no answer", "not asked", "no membership record"],
)
def test_member_semi_sync_role(status: dict[str, Any], expected: list[Any]) -> None:
    assert [m["acknowledges"] for m in status["members"].values()] == expected


@pytest.mark.parametrize(
    ("status", "expected"),
    [
        (shown(*ALL), 2),
        (shown(mark(1, clients=0), mark(2)), 0),
        (shown(mark(1, clients=None), mark(2)), None),
        (shown(unreachable(1), mark(2)), None),
        (shown(never(1), mark(2)), None),
        (shown(), None),
    ],
    ids=["both", "none", "semi-sync is off", "no answer", "never an answer", "not polled"],
)
def test_semi_sync_clients_come_from_latest_primary_response(status: dict[str, Any], expected: Any) -> None:
    assert status["semi_sync_clients"] == expected


@pytest.mark.parametrize(
    ("status", "expected"),
    [
        (shown(*ALL), 0.7),
        (shown(mark(2), mark(1), mark(3)), 0.7),
        (shown(mark(1, beat_sequence=8, beat_written_at=49.4), mark(2)), 0.6),
        # The primary is unreachable: the age comes from a replica, whose clock is 40 s ahead.
        (shown(unreachable(1), mark(2, beat_sequence=8, beat_written_at=49.9)), 40.1),
        # A new primary's term and its heartbeat rows take precedence immediately.
        (shown(unreachable(1, beat_sequence=900), mark(2, beat_term=3, beat_sequence=1, beat_written_at=89.4)), 0.6),
        # With a clock behind the writer's, the age is still at least the time since the response.
        (shown(mark(2, beat_written_at=95.0)), 0.5),
        (shown(mark(1, beat_sequence=-1), mark(2, beat_sequence=-1)), None),
        (shown(never(1)), None),
        (shown(), None),
    ],
)
def test_heartbeat_age(status: dict[str, Any], expected: Any) -> None:
    assert status["heartbeat_age_s"] == expected


def test_ui_shows_fields_of_status() -> None:
    found = shown(mark(1), mark(2), mark(3, replica_enabled=False))
    text = metrics.render({"manager": {"tick_duration_s": 0.03}, "clusters": {"ledger": found}}, [], NOW)
    assert 'mysql_ha_cluster_semi_sync_clients{cluster="ledger"} 2\n' in text
    assert 'mysql_ha_cluster_heartbeat_age_seconds{cluster="ledger"} 0.7\n' in text
    assert "mysql_ha_tick_duration_seconds 0.03\n" in text
    drawn = page._topology(found)
    assert drawn.count("semi-sync") == 2 and drawn.count("not semi-sync") == 1
