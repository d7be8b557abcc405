# SPDX-License-Identifier: GPL-3.0-or-later
"""Which members the manager repairs automatically, and which it leaves alone."""

from __future__ import annotations

import dataclasses
from typing import Any

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.auto_repair import (
    RETRY_FIRST,
    RETRY_MAX,
    can_make_writable,
    members_to_register,
    replicas_with_source_semi_sync,
    retry_delay,
    stopped_receivers,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.sample import PollFailure, Sample
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import TermRow
from ansible_collections.lossless.mysql_ha.tests.unit.topology.situations import member, registered, uuid

MEMBERS = tuple(member(n) for n in (1, 2, 3))
OLD_PRIMARY = registered(1, acknowledges=False)
TERM = TermRow(2, 2, uuid(2), (OLD_PRIMARY, registered(2), registered(3)), 1)
BACK = Sample("db1", 0.0, 0.1, uuid(1), False, receiver="ON", source_uuid=uuid(2))
OTHERS = {
    "db2": Sample("db2", 0.0, 0.1, uuid(2), True),
    "db3": Sample("db3", 0.0, 0.1, uuid(3), False, receiver="ON", source_uuid=uuid(2), replica_enabled=True),
}


def found(answer: Any = BACK, term: TermRow = TERM, members: Any = MEMBERS) -> tuple[str, ...]:
    return members_to_register(term, {"db1": answer, **OTHERS}, members)


def test_rejoined_old_primary_is_registered_again() -> None:
    assert found() == found(dataclasses.replace(BACK, offline=True)) == ("db1",)


def test_interrupted_registration_is_finished() -> None:
    counted = dataclasses.replace(TERM, members=(registered(1), registered(2), registered(3)))
    assert found(term=counted) == ("db1",)
    assert found(dataclasses.replace(BACK, replica_enabled=True), counted) == ()


@pytest.mark.parametrize(
    "answer",
    [
        PollFailure("db1", 0.0, 0.1, "refused", "connection refused"),
        dataclasses.replace(BACK, receiver="CONNECTING"),
        dataclasses.replace(BACK, receiver="OFF"),
        dataclasses.replace(BACK, source_uuid=uuid(3)),
        dataclasses.replace(BACK, writable=True),
        dataclasses.replace(BACK, server_uuid=uuid(9)),
        dataclasses.replace(BACK, server_uuid=uuid(2)),
    ],
)
def test_server_that_has_not_rejoined_is_not_registered(answer: Any) -> None:
    assert found(answer) == ()


@pytest.mark.parametrize(
    "entry", [registered(1), dataclasses.replace(OLD_PRIMARY, out="new disk"), registered(1, acknowledges=True)]
)
def test_registered_or_out_of_service_member_is_not_registered(entry: Any) -> None:
    answer = dataclasses.replace(BACK, replica_enabled=entry.acknowledges)
    assert found(answer, dataclasses.replace(TERM, members=(entry, *TERM.members[1:]))) == ()


def test_member_not_configured_as_semi_sync_is_not_registered() -> None:
    assert found(members=(member(1, acknowledges=False), *MEMBERS[1:])) == ()


def test_refused_repair_is_retried_with_backoff() -> None:
    waits = [retry_delay(n) for n in range(1, 12)]
    assert waits[0] == RETRY_FIRST
    assert waits == sorted(waits)
    assert waits[-1] == RETRY_MAX


# --- a primary that was restarted ------------------------------------------------------------------------------------
CLOSED = Sample("db2", 0.0, 0.1, uuid(2), False)
FOLLOWS = Sample("db3", 0.0, 0.1, uuid(3), False, receiver="ON", source_uuid=uuid(2), replica_enabled=True)


@pytest.mark.parametrize(
    ("primary", "replica", "opens"),
    [
        (CLOSED, FOLLOWS, True),
        (dataclasses.replace(CLOSED, writable=True), FOLLOWS, False),
        (dataclasses.replace(CLOSED, offline=True), FOLLOWS, False),
        (PollFailure("db2", 0.0, 0.1, "refused", "connection refused"), FOLLOWS, False),
        (CLOSED, dataclasses.replace(FOLLOWS, replica_enabled=False), False),
        (CLOSED, dataclasses.replace(FOLLOWS, receiver="CONNECTING"), False),
        (CLOSED, dataclasses.replace(FOLLOWS, source_uuid=uuid(1)), True),  # it is taken back first
        (CLOSED, dataclasses.replace(FOLLOWS, server_uuid=uuid(1)), False),
    ],
)
def test_read_only_primary_may_become_writable_with_k_replicas(primary: Any, replica: Any, opens: bool) -> None:
    assert can_make_writable(TERM, {"db2": primary, "db3": replica}) is opens


@pytest.mark.parametrize(
    ("other", "opens"),
    [
        (dataclasses.replace(FOLLOWS, receiver="", source_uuid=""), True),
        (dataclasses.replace(FOLLOWS, source_uuid=uuid(4)), True),
        (dataclasses.replace(FOLLOWS, receiver="OFF"), False),
    ],
    ids=["without a source", "with another source", "stopped"],
)
def test_read_only_primary_takes_a_replica_back_only_if_all_are_reachable(other: Any, opens: bool) -> None:
    term = dataclasses.replace(TERM, members=(registered(2), registered(3), registered(4)), k=2)
    fourth = dataclasses.replace(FOLLOWS, name="db4", server_uuid=uuid(4))
    assert can_make_writable(term, {"db2": CLOSED, "db3": other, "db4": fourth}) is opens
    assert can_make_writable(term, {"db2": dataclasses.replace(CLOSED, receiver="OFF"), "db3": other, "db4": fourth})
    assert not can_make_writable(term, {"db2": CLOSED, "db3": other})


# --- manually stopped receivers --------------------------------------------------------------------------------------
STOPPED = dataclasses.replace(FOLLOWS, receiver="OFF")


@pytest.mark.parametrize(
    ("replica", "others", "started"),
    [
        (STOPPED, {}, ("db3",)),
        (dataclasses.replace(STOPPED, offline=True), {}, ()),
        (dataclasses.replace(STOPPED, server_uuid=uuid(9)), {}, ()),
        (dataclasses.replace(STOPPED, receiver="CONNECTING"), {}, ()),
        (STOPPED, {"db1": dataclasses.replace(FOLLOWS, server_uuid=uuid(1))}, ()),
        (STOPPED, {"db1": dataclasses.replace(STOPPED, name="db1", server_uuid=uuid(1))}, ("db1", "db3")),
    ],
)
def test_stopped_receiver_is_started_when_writes_are_unavailable(replica: Any, others: Any, started: Any) -> None:
    all_registered = dataclasses.replace(TERM, members=tuple(registered(n) for n in (1, 2, 3)))
    primary = dataclasses.replace(CLOSED, writable=True)
    assert stopped_receivers(all_registered, {"db2": primary, "db3": replica, **others}) == started


# --- replicas with source-side semi-sync enabled ---------------------------------------------------------------------
ARMED = dataclasses.replace(FOLLOWS, source_enabled=True, wait_count=1, clients=0)


@pytest.mark.parametrize(
    ("replica", "freed"),
    [
        (ARMED, ("db3",)),
        (FOLLOWS, ()),
        (dataclasses.replace(ARMED, clients=1), ()),
        (dataclasses.replace(ARMED, writable=True), ()),
        (dataclasses.replace(ARMED, receiver="OFF"), ()),
        (dataclasses.replace(ARMED, server_uuid=uuid(9)), ()),
    ],
)
def test_replica_with_source_semi_sync_is_selected_for_repair(replica: Any, freed: Any) -> None:
    primary = dataclasses.replace(CLOSED, writable=True, source_enabled=True, wait_count=1, clients=0)
    assert replicas_with_source_semi_sync(TERM, {"db2": primary, "db3": replica}) == freed
