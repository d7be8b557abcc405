# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests of reading a server's state, from the recorded responses in ``answers/``."""

from __future__ import annotations

import json
import re
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import EMPTY, GtidSet
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import read, schema
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.dialect import log_number, receiver_gives_up
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import StatementFailed
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.settings import NAMES, drift
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import ServerState
from ansible_collections.lossless.mysql_ha.tests.unit.fake_batch import Batches

ANSWERS = Path(__file__).parent / "answers"


class RecordedSession(Batches):
    """A fake session that replays recorded responses, limited to the variables that the query selects."""

    def __init__(self, answers: dict[str, Any]) -> None:
        self.name = "db2"
        self.answers = answers
        self.version = next(row["value"] for row in answers["variables"] if row["name"] == "version")
        self.dialect = None
        self.statements: list[str] = []
        self.deadlines: list[float] = []

    def query(self, sql: str, values: Sequence[Any] = (), *, within: float, secret: bool = False) -> list[Any]:
        self.statements.append(sql)
        self.deadlines.append(within)
        if "global_variables" in sql:
            assert sql.count("%s") == len(values)
            return [row for row in self.answers["variables"] if self._asked_for(row["name"], sql, values)]
        which = {
            "SHOW REPLICA STATUS": "replica_status",
            read._CONNECTION: "connection",
            schema.SELECT_TERM: "term",
            schema.SELECT_HEARTBEATS: "heartbeats",
            read.KEEPER_VARIABLES: "words",
            read.ADMIN_PORT_USERS: "admitted",
        }[sql]
        answer = self.answers.get(which, []) if which in ("words", "admitted") else self.answers[which]
        if isinstance(answer, dict):
            raise StatementFailed("sql_error", "no", errno=answer["errno"])
        return list(answer)

    rows = query

    def one(self, sql: str, values: Sequence[Any] = (), *, within: float) -> Any:
        rows = self.query(sql, values, within=within)
        return rows[0] if rows else {}

    @staticmethod
    def _asked_for(name: str, sql: str, values: Sequence[str]) -> bool:
        if name == "@clock":
            return "UNIX_TIMESTAMP(NOW(6))" in sql
        if name.startswith("@persisted."):
            return "persisted_variables" in sql
        if name.startswith("@filter."):
            return "replication_applier_filters" in sql
        if name in ("gtid_executed", "gtid_purged"):
            return f"SELECT '{name}', @@GLOBAL.{name}" in sql
        return name in values or name == "uptime" or name.startswith("rpl_semi_sync_")


def load(name: str) -> dict[str, Any]:
    answers = json.loads((ANSWERS / f"{name}.json").read_text())
    assert answers["source"].startswith("recorded from MySQL")
    return answers


def state_of(answers: dict[str, Any]) -> ServerState:
    return read.read_state(RecordedSession(answers), within=1.0)  # type: ignore[arg-type]


@pytest.mark.parametrize(
    ("primary", "replica"),
    [
        ("8.0.33-primary-old-plugins", "8.0.33-replica-old-plugins"),
        ("8.0.33-primary", "8.0.33-replica"),
        ("8.4.2-primary", "8.4.2-replica"),
        ("9.7.4-primary", "9.7.4-replica"),
    ],
)
def test_primary_and_replica_state_is_read_on_every_version(primary: str, replica: str) -> None:
    source, state = state_of(load(f"recorded-{primary}")), state_of(load(f"recorded-{replica}"))
    semi = source.semi_sync
    assert (source.writable, source.receiver, source.applier, source.channels) == (True, None, None, ())
    assert (semi.source_installed, semi.source_enabled, semi.source_active) == (True, True, True)
    assert (semi.wait_count, semi.timeout_ms, semi.wait_point, semi.wait_no_replica) == (
        1,
        4294967295,
        "AFTER_SYNC",
        True,
    )
    assert semi.clients > 0 and semi.yes_tx > 0 and not semi.replica_enabled

    assert (state.writable, state.super_read_only) == (False, True)
    assert state.follows(source.server_uuid) and state.receiver and state.applier
    assert (state.receiver.state, state.receiver.source_port) == ("ON", int(source.settings["port"]))
    assert log_number(state.receiver.source_log) > 0
    assert (state.receiver.auto_position, state.receiver.ssl, state.receiver.ssl_verify) == (True, True, True)
    assert state.receiver.user == f"lossless_repl_{state.server_id}"
    assert (state.receiver.connect_retry, state.receiver.heartbeat_period) == (1, 0.5)
    assert not receiver_gives_up(state.version, state.receiver.retry_count)
    assert (state.receiver.error_number, state.receiver.error, state.receiver.no_space) == (0, "", False)
    heard = state.receiver.last_queued_committed_at, state.receiver.last_queued_at, state.receiver.last_heartbeat_at
    assert list(heard) == sorted(heard) and state.clock - 1.0 < heard[2] < state.clock
    assert (state.applier.state, state.applier.delay, state.applier.filtered) == ("ON", 0, False)
    assert (state.unapplied, state.received) == (EMPTY, source.executed)
    semi = state.semi_sync
    assert (semi.source_enabled, semi.source_active) == (False, False)
    assert (semi.replica_installed, semi.replica_enabled, semi.replica_active) == (True, True, True)
    assert (state.term, state.heartbeats) == (source.term, source.heartbeats)
    assert drift(state.settings) == ()


@pytest.mark.parametrize(("version", "tagged"), [("8.0.33", ""), ("8.4.2", "nightly:")])
def test_receiver_and_applier_errors_are_read(version: str, tagged: str) -> None:
    primary, state = (state_of(load(f"recorded-{version}-{what}")) for what in ("primary", "replica-failed"))
    assert state.receiver is not None and state.applier is not None
    assert (state.receiver.state, state.receiver.error_number) == ("CONNECTING", 2003)
    assert "Can't connect to MySQL server" in state.receiver.error
    assert state.received - primary.executed == state.unapplied != EMPTY
    assert tagged in str(state.unapplied)
    assert (state.applier.state, state.applier.error_number, state.applier.delay) == ("OFF", 1062, 2)
    assert state.applier.filtered
    assert state.channels == ("", "reporting")
    assert [d.name for d in drift(state.settings)] == ["replicate_ignore_db"]


def test_primary_with_purged_binlogs_and_a_persisted_variable() -> None:
    state = state_of(load("recorded-8.4.2-primary"))
    assert state.purged == state.executed != EMPTY
    assert [d.name for d in drift(state.settings)] == ["persisted super_read_only"]


@pytest.mark.parametrize("plugins", ["-old-plugins", ""])
def test_the_counters_of_semi_sync_are_not_mixed_up(plugins: str) -> None:
    answers = load(f"recorded-8.0.33-primary{plugins}")
    side = "master" if plugins else "source"
    counted = {"clients": 3, "no_tx": 4, "yes_tx": 5, "wait_sessions": 6}
    values = {f"rpl_semi_sync_{side}_{name}": str(count) for name, count in counted.items()}
    rows = [dict(row, value=values.get(row["name"], row["value"])) for row in answers["variables"]]
    semi = state_of({**answers, "variables": rows}).semi_sync
    assert {name: getattr(semi, name) for name in counted} == counted


def test_recorded_9_7_primary_state_is_read() -> None:
    state = state_of(load("recorded-9.7.4-primary"))
    assert (state.version, state.version_comment, state.writable) == ("9.7.4-2", "(Debian)", True)
    assert state.executed == GtidSet.parse(f"{state.server_uuid}:1-4243")
    assert (state.receiver, state.channels) == (None, ())
    semi = state.semi_sync
    assert (semi.source_installed, semi.source_enabled, semi.source_active) == (True, True, True)
    assert (semi.clients, semi.wait_count, semi.timeout_ms, semi.no_tx, semi.yes_tx) == (2, 1, 4294967295, 0, 1019)
    assert (semi.wait_point, semi.wait_no_replica, semi.replica_enabled) == ("AFTER_SYNC", True, False)
    assert state.term is not None
    assert (state.term.primary_uuid, state.term.n, state.term.k) == (state.server_uuid, 2, 1)
    assert [(m.name, m.zone, m.city) for m in state.term.acknowledgers] == [("db2", "b", "one"), ("db3", "c", "one")]
    assert [beat.server_uuid for beat in state.heartbeats] == [state.server_uuid]
    assert 0 < state.clock - state.term.written_at < 3600
    assert drift(state.settings) == ()


def test_membership_record_and_heartbeats_are_read() -> None:
    state = state_of(load("recorded-8.4.2-primary"))
    term, (beat,) = state.term, state.heartbeats
    assert term is not None
    assert (term.revision, term.term, term.primary_uuid, term.k, term.n) == (1, 1, state.server_uuid, 1, 1)
    assert (term.wait_point, term.acknowledgement, term.proof) == ("AFTER_SYNC", "disk", "proven")
    assert term.reason == "the first registration" and term.run_id
    (other,) = term.acknowledgers
    replica = state_of(load("recorded-8.4.2-replica"))
    assert (other.name, other.server_uuid) == ("db2", replica.server_uuid)
    assert (other.zone, other.city, other.priority) == ("zone2", "one", 100)
    assert (beat.server_uuid, beat.term, beat.sequence) == (state.server_uuid, 1, 1)
    assert (beat.source_active, beat.no_tx, beat.wait_count, beat.clients) == (True, 0, 1, 1)
    assert (beat.wait_point, beat.timeout_ms, beat.wait_no_replica) == ("AFTER_SYNC", 4294967295, True)
    assert state.clock - 60 < term.written_at <= beat.written_at < state.clock


def test_server_uuid_is_lower_cased() -> None:
    answers = load("recorded-8.4.2-replica")
    rows = [
        dict(row, value=row["value"].upper()) if row["name"] == "server_uuid" else row for row in answers["variables"]
    ]
    status = dict(answers["replica_status"][0])
    source = status["Source_UUID"]
    status["Source_UUID"] = source.upper()
    state = state_of({**answers, "variables": rows, "replica_status": [status]})
    assert state.server_uuid == state_of(answers).server_uuid and state.follows(source)


def test_a_bare_server_has_no_plugins_no_source_and_no_rows() -> None:
    state = state_of(load("recorded-8.4.2-bare"))
    assert (state.term, state.heartbeats, state.executed, state.offline_mode) == (None, (), EMPTY, True)
    assert not state.semi_sync.source_installed
    assert not state.semi_sync.replica_installed


@pytest.mark.parametrize("number", [1049, 1146])
def test_a_missing_schema_is_no_error(number: int) -> None:
    answers = {**load("recorded-8.4.2-primary"), "heartbeats": {"errno": number}}
    assert (state_of(answers).term, state_of(answers).heartbeats) == (None, ())


def test_rows_that_may_not_be_read_are_an_error() -> None:
    """A denied read differs from an empty table: the caller must not conclude that there is no membership record."""
    with pytest.raises(StatementFailed):
        state_of({**load("recorded-8.4.2-primary"), "term": {"errno": 1142}})


def test_empty_tables_are_no_rows() -> None:
    state = state_of({**load("recorded-8.4.2-primary"), "term": [], "heartbeats": []})
    assert (state.term, state.heartbeats) == (None, ())


def test_named_channel_is_not_the_default_channel() -> None:
    answers = load("recorded-8.4.2-replica-failed")
    state = state_of({**answers, "replica_status": answers["replica_status"][1:]})
    assert (state.receiver, state.applier, state.channels) == (None, None, ("reporting",))


@pytest.mark.parametrize(
    ("running", "state"), [("Yes", "ON"), ("Connecting", "CONNECTING"), ("No", "OFF"), ("Preparing", "OFF")]
)
def test_replica_io_running_maps_to_the_receiver_state(running: str, state: str) -> None:
    answers = load("recorded-8.4.2-replica-failed")
    status = dict(answers["replica_status"][0], Replica_IO_Running=running)
    read_back = state_of({**answers, "replica_status": [status]}).receiver
    assert read_back is not None
    assert read_back.state == state


@pytest.mark.parametrize(
    "name",
    [f"Replicate_{what}" for what in ("Do_DB", "Ignore_DB", "Do_Table", "Ignore_Table", "Wild_Do_Table")]
    + ["Replicate_Wild_Ignore_Table", "Replicate_Rewrite_DB"],
)
def test_every_replication_filter_is_detected(name: str) -> None:
    answers = load("recorded-8.0.33-replica-old-plugins")
    status = dict(answers["replica_status"][0], **{name: "scratch"})
    applier = state_of({**answers, "replica_status": [status]}).applier
    assert applier is not None
    assert applier.filtered


def test_channel_and_global_filters_are_in_settings() -> None:
    answers = load("recorded-8.4.2-replica-failed")
    rules = {"@filter.channel:reporting.replicate_do_db": "a,b", "@filter.global.replicate_ignore_db": "c"}
    rows = [{"name": name, "value": value} for name, value in rules.items()]
    settings = state_of({**answers, "variables": [*answers["variables"], *rows]}).settings
    assert rules.items() <= settings.items()


def test_gtid_sets_are_not_read_from_truncated_variables() -> None:
    asked = RecordedSession(load("recorded-8.4.2-replica-failed"))
    read.read_state(asked, within=1.0)  # type: ignore[arg-type]
    assert "SELECT 'gtid_executed', @@GLOBAL.gtid_executed" in asked.statements[0]


@pytest.mark.parametrize(
    ("version", "statement"), [("8.0.36", "SHOW MASTER STATUS"), ("8.4.8", "SHOW BINARY LOG STATUS")]
)
def test_binlog_name_and_filters_are_read(version: str, statement: str) -> None:
    class Log:
        dialect = None

        def one(self, sql: str, *, within: float) -> dict[str, Any]:
            assert (sql, within) == (statement, 0.2)
            return {"File": "binlog.000007", "Position": 197, "Binlog_Do_DB": "", "Binlog_Ignore_DB": "a,b"}

    log: Any = Log()
    log.version = version
    assert read.read_log(log, within=0.2) == ("binlog.000007", {"@filter.binlog.binlog_ignore_db": "a,b"})


def test_unset_timestamps_are_zero() -> None:
    """Unset timestamps are returned as zero. A replica that never had contact with its source is not a witness."""
    answers = load("recorded-8.0.33-replica-old-plugins")
    zero = dict(answers["connection"][0], last_heartbeat_at=0, last_queued_at=0, last_queued_committed_at=None)
    receiver = state_of({**answers, "connection": [zero]}).receiver
    assert receiver is not None
    assert (receiver.last_heartbeat_at, receiver.last_queued_at, receiver.last_queued_committed_at) == (0.0, 0.0, 0.0)


def test_reading_changes_nothing_and_takes_seven_statements() -> None:
    asked = RecordedSession(load("recorded-8.4.2-replica-failed"))
    read.read_state(asked, within=1.0)  # type: ignore[arg-type]
    assert len(asked.statements) == 7
    assert all(re.match(r"\s*(SELECT|SHOW)\b", sql) for sql in asked.statements)


def test_all_statements_share_one_deadline() -> None:
    asked = RecordedSession(load("recorded-8.4.2-replica-failed"))
    read.read_state(asked, within=0.5)  # type: ignore[arg-type]
    assert asked.deadlines == sorted(asked.deadlines, reverse=True)
    assert min(asked.deadlines) > 0
    assert max(asked.deadlines) <= 0.5


def test_the_percent_signs_survive_the_binding_of_values() -> None:
    assert not re.search(r"(?<!%)%(?!%)", read._VARIABLES.replace("%%", ""))


@pytest.mark.parametrize("path", sorted(ANSWERS.glob("*.json")), ids=lambda p: p.stem)
def test_every_recording_is_parsed(path: Path) -> None:
    state = state_of(load(path.stem))
    assert state.server_uuid
    assert set(NAMES) <= set(state.settings)
