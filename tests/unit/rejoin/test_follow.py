# SPDX-License-Identifier: GPL-3.0-or-later
"""The rejoin service that runs after mysqld starts, with fake servers."""

from __future__ import annotations

import dataclasses
import json
from pathlib import Path
from types import SimpleNamespace
from typing import Any
from unittest import mock

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.clone import facts as clone_facts
from ansible_collections.lossless.mysql_ha.plugins.module_utils.clone.progress import (
    COMPLETED,
    LOCAL,
    RUNNING,
    Progress,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import GtidSet
from ansible_collections.lossless.mysql_ha.plugins.module_utils.refusal import Reason
from ansible_collections.lossless.mysql_ha.plugins.module_utils.rejoin import (
    compare,
    config,
    errant,
    follow,
    peers,
    record,
    self_clone,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.rejoin.plan import NewPrimary
from ansible_collections.lossless.mysql_ha.plugins.module_utils.rejoin.verdict import (
    Replica,
    StillPrimary,
    Unknown,
    Verdict,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import (
    Applier,
    Member,
    SemiSync,
    ServerState,
)
from ansible_collections.lossless.mysql_ha.tests.unit.fake_time import replace_time
from ansible_collections.lossless.mysql_ha.tests.unit.rejoin.test_gate import config_values_
from ansible_collections.lossless.mysql_ha.tests.unit.topology.situations import (
    bare,
    beat,
    gtids,
    primary,
    receiver,
    registered,
    replica,
    term,
    uuid,
)

AFTER_FAILOVER = term(3, 1, primary=2, members=(registered(1, acknowledges=False), registered(2), registered(3)))
COUNTED = term(3, 1, primary=2)
assert config_values_, "the fixture of that name"


class Scene:
    """The rejoining server db1 and the new primary db2. ``log``: the actions, in order."""

    def __init__(self, settings: dict[str, Any], tmp_path: Path) -> None:
        self.own: ServerState = bare(1, executed=gtids("1:1-100"), term=AFTER_FAILOVER)
        self.there: ServerState = primary(AFTER_FAILOVER, 2, executed=gtids("1:1-100,2:1-5"))
        self.found: list[Verdict] = [Replica(AFTER_FAILOVER, self.there)]
        self.verdict = compare.EQUAL
        self.for_good = False
        self.just_cloned = False
        self.log: list[Any] = []
        self.lines: list[str] = []
        self.records = settings["record_directory"]

    def pending(self) -> None:
        record.write(
            record.Record(
                record.CUTTING, uuid(1), uuid(2), 2, str(gtids("1:101")), "f", 1, 2, "/archive", "/kept", "", 1.0
            ),
            self.records,
        )


@pytest.fixture(name="scene")
def scene_(config_values: dict[str, Any], tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Any:
    scene = Scene(config_values, tmp_path)

    class Pool:
        def __init__(self, members: Any, *_args: Any, **_kwargs: Any) -> None:
            self.members = tuple(members)

        def session(self, name: str) -> Any:
            return SimpleNamespace(name=name, one=lambda *_args, **_kwargs: {"path": "/relay.index"})

        def read(self, name: str, **_kwargs: Any) -> ServerState:
            return follow.read_state(self.session(name), within=1)

        def member(self, name: str) -> Member:
            return next(m for m in self.members if m.name == name)

        def close(self) -> None:
            pass

    class Locks:
        def __init__(self, *_args: Any, **_kwargs: Any) -> None:
            pass

        def take(self, *_args: Any, **_kwargs: Any) -> None:
            scene.log.append("lock")

        def release(self) -> None:
            scene.log.append("release")

    def read_state(session: Any, **_kwargs: Any) -> ServerState:
        found: ServerState = scene.own if session.name == "db1" else scene.there
        return found

    def ask(*_args: Any, **_kwargs: Any) -> Verdict:
        return scene.found.pop(0) if len(scene.found) > 1 else scene.found[0]

    def repoint(_session: Any, _state: Any, target: Member, user: str, *_args: Any, **how: Any) -> None:
        scene.log.append(("repoint", target.name, user, how["acknowledge"]))

    monkeypatch.setattr(follow, "Members", Pool)
    monkeypatch.setattr(follow, "Locks", Locks)
    monkeypatch.setattr(peers, "ask", ask)
    monkeypatch.setattr(
        follow, "read_state", lambda session, **_kwargs: scene.own if session.name == "db1" else scene.there
    )
    monkeypatch.setattr(follow, "_just_cloned", lambda *_args: scene.just_cloned)
    monkeypatch.setattr(follow, "_cloned_at", lambda *_args: 0.0)
    monkeypatch.setattr(follow, "read_progress", lambda *_args, **_kwargs: Progress())
    monkeypatch.setattr(
        follow, "_executed", lambda session: scene.own.executed if session.name == "db1" else scene.there.executed
    )
    for name in ("wait_connected", "wait_executed"):
        monkeypatch.setattr(follow.repoint, name, lambda *_args, **_kwargs: None)
    monkeypatch.setattr(follow.repoint, "stop_receiver", lambda *_args, **_kwargs: scene.log.append("stop receiver"))
    monkeypatch.setattr(follow.repoint, "stop_applier", lambda *_args, **_kwargs: scene.log.append("stop applier"))
    monkeypatch.setattr(follow.repoint, "repoint", repoint)
    monkeypatch.setattr(
        follow,
        "compare",
        lambda *_args, **_kwargs: SimpleNamespace(
            verdict=scene.verdict, why=f"rows are {scene.verdict}", for_good=scene.for_good
        ),
    )
    monkeypatch.setattr(
        follow,
        "announce",
        lambda row, there, _login, **_kwargs: scene.log.append((there.name, row.state, row.gtids)),
    )

    def successor(_pool: Any, found: Replica, origin: str, **_kwargs: Any) -> NewPrimary:
        """Only db3 has been primary before."""
        before = term(3, 1, primary=3) if origin == uuid(3) else None
        there = found.primary
        return NewPrimary(there.name, there.server_uuid, found.term, there.executed, before, before and beat(before))

    def archive_transactions(wanted: Any, place: Any, *_args: Any, **_kwargs: Any) -> str:
        if record.read(scene.records) and gtids("1:101") <= wanted:
            raise HaError("gtids_not_in_binlog", "the rewind has truncated them")
        if place.index == "/relay.index":
            scene.log.append("archive relay logs")
        return "/archive/made"

    monkeypatch.setattr(peers, "successor", successor)
    monkeypatch.setattr(errant, "archive_transactions", archive_transactions)
    monkeypatch.setattr(follow.repoint, "discard_relay_logs", lambda *_args, **_kwargs: scene.log.append("discard"))
    loaded = config.parse(json.dumps(config_values))
    scene.service = follow.RejoinService(loaded, scene.lines.append, now=lambda: 1.0, host="db1")
    return scene


def test_server_without_errant_gtids_replicates_without_semi_sync(scene: Any) -> None:
    assert scene.service.run() == 0
    assert scene.log == ["lock", ("repoint", "db2", "lossless_repl_1", False), "release"]


@pytest.mark.parametrize(
    ("source", "alive", "replicates"), [("db2:3306", True, False), ("db2:3306", False, True), (LOCAL, True, True)]
)
def test_only_a_running_remote_clone_keeps_it_from_replicating(scene, monkeypatch, source, alive, replicates):
    monkeypatch.setattr(follow, "read_progress", lambda *_args, **_kwargs: Progress(RUNNING, "now", source))
    monkeypatch.setattr(clone_facts, "is_alive", lambda *_args, **_kwargs: alive)
    assert scene.service.run() == 0
    assert (scene.log != ["lock", "release"]) == replicates


def test_a_registered_replica_acknowledges_again(scene: Any) -> None:
    scene.found = [Replica(COUNTED, scene.there)]
    assert scene.service.run() == 0
    assert ("repoint", "db2", "lossless_repl_1", True) in scene.log


def test_a_replica_does_not_acknowledge_while_its_registration_waits_on_the_primary(scene: Any) -> None:
    registering = dataclasses.replace(COUNTED, term=AFTER_FAILOVER.term, revision=AFTER_FAILOVER.revision + 1)
    scene.found = [Replica(registering, scene.there)]
    assert scene.service.run() == 0
    assert scene.log == ["lock", ("repoint", "db2", "lossless_repl_1", False), "release"]


@pytest.mark.parametrize("just_cloned", [False, True])
def test_unreadable_relay_logs_are_copied_without_the_lock_and_discarded_with_it(
    scene: Any, monkeypatch: pytest.MonkeyPatch, just_cloned: bool
) -> None:
    monkeypatch.setattr(follow.relay_discard.Discard, "prepare", lambda *_args: scene.log.append("copy"))
    monkeypatch.setattr(follow.relay_discard.Discard, "finish", lambda *_args: scene.log.append("discard"))
    scene.found, scene.just_cloned = [Replica(COUNTED, scene.there)], just_cloned
    broken = Applier("OFF", error_number=13121)
    scene.own = replica(COUNTED, 1, receiver=receiver(2), executed=gtids("1:1-100"), applier=broken)
    assert scene.service.run() == 0
    assert scene.log == ["copy", "lock", "discard", ("repoint", "db2", "lossless_repl_1", True), "release"]


def test_running_replication_is_left_alone(scene: Any) -> None:
    row = COUNTED
    scene.found = [Replica(row, scene.there)]
    scene.own = replica(row, 1, receiver=receiver(2), executed=gtids("1:1-100"))
    assert scene.service.run() == 0
    assert scene.log == ["lock", "release"]


@pytest.mark.parametrize(
    ("verdict", "state", "code"),
    [(compare.EQUAL, "verified", 0), (compare.DIFFERENT, "different", 0), (compare.UNKNOWN, "pending", 75)],
)
def test_rewound_server_is_compared_without_the_lock(scene: Any, verdict: str, state: str, code: int) -> None:
    scene.pending()
    scene.verdict = verdict
    scene.found = [Replica(COUNTED, scene.there)]
    assert scene.service.run() == code
    unacknowledged = str(gtids("1:101"))
    assert scene.log[:4] == [
        "lock",
        ("db2", "pending", unacknowledged),
        ("repoint", "db2", "lossless_repl_1", False),
        "release",
    ]
    assert scene.log[-1] == ("db2", state, unacknowledged)
    assert ("stop receiver" in scene.log) == (verdict == compare.DIFFERENT)
    written = record.read(scene.records)
    assert written is not None
    assert written.pending == (code != 0)


def test_permanently_uncomparable_server_must_be_cloned_and_is_not_retried(scene: Any) -> None:
    scene.pending()
    scene.verdict, scene.for_good = compare.UNKNOWN, True
    assert scene.service.run() == 0
    assert scene.log[-1] == ("db2", "to_be_cloned", str(gtids("1:101")))
    assert "Clone this server" in scene.lines[-1]
    written = record.read(scene.records)
    assert written is not None
    assert not written.pending


def test_rewound_server_is_compared_while_convergence_holds_the_lock(scene: Any) -> None:
    """Convergence waits for the verdict, so the service must not wait for its lock."""
    scene.pending()
    quiet = SemiSync(source_installed=True, replica_installed=True)
    scene.own = replica(AFTER_FAILOVER, 1, receiver=receiver(2), executed=gtids("1:1-100"), semi_sync=quiet)
    assert scene.service.run() == 0
    assert scene.log == [("db2", "verified", str(gtids("1:101")))]


def test_rewound_server_that_committed_errant_gtids_is_not_verified(scene: Any) -> None:
    """A start crashed before opening a new binlog file: the truncation came too late, and the GTIDs show it."""
    scene.pending()
    scene.own = dataclasses.replace(scene.own, executed=gtids("1:1-101"))
    assert scene.service.run() == 0
    assert scene.log == ["lock", ("db2", "to_be_cloned", str(gtids("1:101"))), "release"]
    assert "archived in /archive. Clone this server: ansible-playbook" in scene.lines[-1]


def test_errant_transactions_are_archived_and_block_replication(scene: Any) -> None:
    scene.own = dataclasses.replace(scene.own, executed=gtids("1:1-102"))
    assert scene.service.run() == 0
    assert scene.log == ["lock", ("db2", "to_be_cloned", str(gtids("1:101-102"))), "release"]
    assert "archived in /archive/made" in scene.lines[-1]


def received(scene: Any, text: str) -> None:
    scene.own = replica(
        AFTER_FAILOVER, 1, receiver=receiver(3, state="OFF", retrieved=gtids(text)), executed=gtids("1:1-100")
    )


def test_unacknowledged_transactions_in_the_relay_logs_are_archived_then_discarded(scene: Any) -> None:
    received(scene, "3:1")
    assert scene.service.run() == 0
    assert scene.log == [
        "lock",
        "stop receiver",
        "stop applier",
        "archive relay logs",
        "discard",
        ("repoint", "db2", "lossless_repl_1", False),
        "release",
    ]


def test_relay_logs_that_only_mysqld_can_decrypt_are_applied_and_never_discarded(scene: Any, monkeypatch) -> None:
    def start_applier(*_args: Any, **_kwargs: Any) -> None:
        scene.own = dataclasses.replace(scene.own, executed=scene.own.received)

    received(scene, "3:1")
    monkeypatch.setattr(errant, "read_index", lambda *_args: ["relay-bin.000001"])
    monkeypatch.setattr(errant.log_file, "lacks_key", lambda *_paths: True)
    monkeypatch.setattr(follow.repoint, "start_applier", start_applier)
    assert scene.service.run() == 0
    assert ("db2", "to_be_cloned", str(gtids("3:1"))) in scene.log and "discard" not in scene.log


@pytest.mark.parametrize("doubt", ["unproven promotion", "never a primary's", "binlogs purged"])
def test_relay_logs_that_may_matter_are_archived_and_kept(scene: Any, doubt: str) -> None:
    received(scene, "4:1" if doubt == "never a primary's" else "3:1")
    if doubt == "unproven promotion":
        scene.found = [Replica(dataclasses.replace(AFTER_FAILOVER, proof="unproven"), scene.there)]
    if doubt == "binlogs purged":
        scene.there = dataclasses.replace(scene.there, purged=gtids("2:1"))
    assert scene.service.run() == 0
    assert scene.log == ["lock", "stop receiver", "stop applier", "archive relay logs", "release"]


def test_gtids_from_the_primary_are_not_errant(scene: Any) -> None:
    scene.own = dataclasses.replace(scene.own, executed=gtids("1:1-100,2:1-6"))
    assert scene.service.run() == 0
    assert any(step[0] == "repoint" for step in scene.log)


def test_purged_binlogs_require_a_clone(scene: Any) -> None:
    scene.there = dataclasses.replace(scene.there, purged=gtids("2:1-3"))
    assert scene.service.run() == 0
    assert scene.log == ["lock", "release"]
    assert "has purged the binlogs" in scene.lines[-1] and "Clone this server" in scene.lines[-1]


LEFT_ALONE: list[tuple[str, dict[str, Any]]] = [
    ("is writable", {"own": primary(AFTER_FAILOVER, 1)}),
    ("no other server is primary", {"found": [StillPrimary(AFTER_FAILOVER)]}),
    ("not in the membership record", {"own": bare(9, executed=GtidSet())}),
    ("was just cloned", {"just_cloned": True}),
]


@pytest.mark.parametrize(("message", "change"), LEFT_ALONE, ids=[message for message, _change in LEFT_ALONE])
def test_service_does_nothing_when_not_applicable(message: str, change: dict[str, Any], scene: Any) -> None:
    for name, value in change.items():
        setattr(scene, name, value)
    assert scene.service.run() == 0
    assert scene.log == []
    assert message in scene.lines[-1]


def test_unreachable_peers_cause_a_retry(scene: Any) -> None:
    scene.found = [Unknown(Reason("too_few_peers_answer", "0 of 2 peers answer"))]
    assert scene.service.run() == follow.EXIT_AGAIN
    assert scene.log == []


def test_failover_between_poll_and_lock_is_detected(scene: Any) -> None:
    later = dataclasses.replace(COUNTED, term=3, revision=9, primary_uuid=uuid(3))
    scene.found = [Replica(COUNTED, scene.there), Replica(later, primary(later, 3))]
    assert scene.service.run() == follow.EXIT_AGAIN
    assert scene.log == ["lock", "release"]


def test_lock_is_released_on_failure(scene: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    def fails(*_args: Any, **_kwargs: Any) -> None:
        raise HaError("receiver_still_on", "it does not stop")

    monkeypatch.setattr(follow.repoint, "repoint", fails)
    with pytest.raises(HaError):
        scene.service.run()
    assert scene.log == ["lock", "release"]


def test_connection_to_the_primary_is_awaited_without_the_lock(scene: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    """If that primary dies, the failover needs the lock."""

    def waits(*_args: Any, **_kwargs: Any) -> None:
        scene.log.append("waits")
        raise HaError("receiver_not_connected", "the receiver did not connect")

    monkeypatch.setattr(follow.repoint, "wait_connected", waits)
    with pytest.raises(HaError):
        scene.service.run()
    assert scene.log[-2:] == ["release", "waits"]


@pytest.mark.parametrize(
    "hindrance", ["", "unproven promotion", "its own transaction", "read replica", "out of service", "turned off"]
)
def test_replica_that_applied_unacknowledged_transactions_is_cloned(
    scene: Any, config_values: dict[str, Any], monkeypatch: pytest.MonkeyPatch, hindrance: str
) -> None:
    entry = registered(1, acknowledges=False, read_replica=hindrance == "read replica")
    entry = dataclasses.replace(entry, out="maintenance" if hindrance == "out of service" else "")
    row = dataclasses.replace(AFTER_FAILOVER, members=(entry, *AFTER_FAILOVER.members[1:]))
    row = dataclasses.replace(row, proof="unproven" if hindrance == "unproven promotion" else "proven")
    scene.found = [Replica(row, scene.there)]
    scene.own = bare(1, executed=gtids("1:1-101" if hindrance == "its own transaction" else "1:1-100,3:1"), term=row)
    started = []
    monkeypatch.setattr(self_clone.Cloner, "start", lambda _self, it: started.append(it) or self_clone.UNDER_WAY)
    loaded = config.parse(json.dumps({**config_values, "clone_user": "" if hindrance == "turned off" else "c"}))
    code = follow.RejoinService(loaded, scene.lines.append, now=lambda: 1.0, host="db1").run()
    expected = [] if hindrance else [self_clone.Attempt(uuid(1), str(gtids("3:1")), "/archive/made")]
    assert (code, started) == (0 if hindrance else follow.EXIT_AGAIN, expected)


def clones_started(scene, config_values, monkeypatch, now=1.0):
    started = []
    monkeypatch.setattr(self_clone.Cloner, "_start", lambda _self, it: started.append(it.gtids) or self_clone.UNDER_WAY)
    loaded = config.parse(json.dumps({**config_values, "clone_user": "c"}))
    follow.RejoinService(loaded, scene.lines.append, now=lambda: now, host="db1").run()
    return started


@pytest.mark.parametrize(("covered", "cloned"), [("1:101-102", True), ("1:101", False)])
def test_old_primary_is_cloned_only_if_the_proof_covers_all_its_writes(
    scene, config_values, monkeypatch, covered, cloned
):
    scene.own = bare(1, executed=gtids("1:1-102"), term=AFTER_FAILOVER)
    monkeypatch.setattr(follow.ProofCheck, "run", lambda *_args, **_kwargs: follow.Finding(None, (), gtids(covered)))
    monkeypatch.setattr(follow.errant, "find_acknowledgement_risks", lambda *_args: ())
    assert clones_started(scene, config_values, monkeypatch) == [str(gtids("1:101-102"))] * cloned


@pytest.mark.parametrize(("verdict", "cloned"), [(compare.UNKNOWN, True), (compare.DIFFERENT, False)])
def test_rewound_server_is_cloned_if_it_cannot_be_compared(scene, config_values, monkeypatch, verdict, cloned):
    scene.pending()
    scene.verdict, scene.for_good = verdict, True
    assert clones_started(scene, config_values, monkeypatch) == [str(gtids("1:101"))] * cloned


@pytest.mark.parametrize("times", [(0, 1, 2, 1799, 1800), (0, 86_400, 86_401), (86_400, 0, 1, 1800)])
def test_rewound_server_is_cloned_after_half_an_hour_and_three_inconclusive_comparisons(
    scene, config_values, monkeypatch, times
):
    """The second host was down for a day; the clock of the third was set back."""
    scene.pending()
    scene.verdict = compare.UNKNOWN
    cloned = [bool(clones_started(scene, config_values, monkeypatch, now)) for now in times]
    assert cloned == [False] * (len(times) - 1) + [True]
    assert "no attempt in 30 minutes was conclusive" in record.read(scene.records).why


@pytest.mark.parametrize("stored", ['{"rewound_at": 0.5, "since": 0, "attempts": 9}', "[]", "{}", '{"rewo'])
def test_comparisons_of_an_earlier_rewind_and_a_damaged_count_are_ignored(scene, config_values, monkeypatch, stored):
    scene.pending()
    scene.verdict = compare.UNKNOWN
    Path(scene.records, follow.inconclusive.NAME).write_text(stored)
    assert not clones_started(scene, config_values, monkeypatch, now=86_400)


def test_no_automatic_clone_starts_during_an_operators_rejoin(scene, config_values, monkeypatch):
    scene.pending()
    scene.verdict, scene.for_good = compare.UNKNOWN, True
    with self_clone.excluded(scene.records, uuid(1)):
        assert not clones_started(scene, config_values, monkeypatch)


def test_operators_rejoin_waits_for_the_automatic_clone(scene, monkeypatch):
    attempt = self_clone.Attempt(uuid(1), "x", "/archive", 1)

    def completes(_seconds):
        self_clone.write(scene.records, attempt, self_clone.COMPLETED_NAME)
        self_clone.forget(scene.records)

    self_clone.write(scene.records, attempt)
    replace_time(monkeypatch, sleep=completes)
    for expected in (attempt, None):
        with self_clone.excluded(scene.records, uuid(1)) as cloned:
            assert cloned == expected


def test_transactions_of_a_primary_that_continued_alone_are_never_discarded(scene: Any) -> None:
    known = term(3, 1, primary=3)
    received(scene, "3:1")
    scene.own = dataclasses.replace(scene.own, term=dataclasses.replace(known, revision=known.revision + 1, k=0))
    assert scene.service.run() == 0
    assert "discard" not in scene.log and "archive relay logs" in scene.log


def test_cloned_replica_replicates_although_the_first_attempt_found_the_lock_taken(
    scene: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    scene.just_cloned = True
    self_clone.write(scene.records, self_clone.Attempt(uuid(1), "", "/archive", 1, {"donor": "db2", "seen": {}}))
    monkeypatch.setattr(self_clone, "read_progress", lambda *_args, **_kwargs: Progress(COMPLETED, "now"))
    monkeypatch.setattr(self_clone, "announce", lambda *_args, **_kwargs: None)
    monkeypatch.setattr(self_clone.copy, "finish", lambda *_args, **_kwargs: None)
    with mock.patch.object(follow.Locks, "take", side_effect=HaError("locked", "taken")), pytest.raises(HaError):
        scene.service.run()
    assert scene.service.run() == 0
    assert ("repoint", "db2") in [entry[:2] for entry in scene.log]
    assert self_clone.read(scene.records, uuid(1)) is None


def test_replica_that_missed_a_failover_rejoins_although_mysqld_last_started_after_a_clone(scene: Any) -> None:
    scene.just_cloned = True
    older = dataclasses.replace(AFTER_FAILOVER, term=AFTER_FAILOVER.term - 1)
    scene.own = replica(older, 1, receiver=receiver(3))
    assert scene.service.run() == 0
    assert ("repoint", "db2") in [entry[:2] for entry in scene.log]
