# SPDX-License-Identifier: GPL-3.0-or-later
"""The self-fencing threads, step by step, against fake servers."""

from __future__ import annotations

import dataclasses
import json
import threading
from typing import Any

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.keeper import fence_plan, fencing
from ansible_collections.lossless.mysql_ha.plugins.module_utils.keeper.fence_plan import Decision, PeerReport
from ansible_collections.lossless.mysql_ha.plugins.module_utils.keeper.fencing import (
    Fencer,
    FencingState,
    Peer,
    PeerPoller,
    SparedAccounts,
    read_peer,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import (
    ConnectFailed,
    Login,
    StatementFailed,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import Member

ME, OTHER = "aaaa", "bbbb"
CANARY = "k-canary"
END = Decision(fence_plan.END_SESSIONS, "lease_expired", "no commit", 7, 9)
FENCE = Decision(fence_plan.FENCE, "deposed", "deposed", 7, 9)
ASK = Decision(fence_plan.ASK_PEERS, "no_lease", "no commit", 7, 9)
NOTHING = Decision(fence_plan.NOTHING, "lease_young", "fine")
MEMBERS = [
    {"name": "db1", "host": "h1", "port": 33062, "server_uuid": ME.upper()},
    {"name": "db2", "host": "h2", "port": 33062, "server_uuid": OTHER.upper()},
    {"name": "db3", "host": "h3", "port": 33062, "server_uuid": "cccc", "acknowledges": False},
]
PEER = Member("db2", "h2", server_uuid=OTHER)
SPARED = SparedAccounts(frozenset({"lossless_keeper", "lossless_admin"}), "lossless_repl_")


class Server:
    """A fake session that answers from its fields and records the statements it receives."""

    version = "9.7.4"

    def __init__(self) -> None:
        self.usable = True
        self.uuid, self.term, self.revision, self.primary = ME, 7, 9, ME
        self.read_only = self.super_read_only = self.offline = 0
        self.sessions = {11: "app", 12: "app", 13: "report"}
        self.errors: dict[str, StatementFailed] = {}
        self.said: list[str] = []
        self.after: Any = lambda sql: None
        self.receiver: Any = "ON"

    def query(self, sql: str, values: Any = (), *, within: float) -> list[dict[str, Any]]:
        assert within > 0
        assert "information_schema" not in sql, "that hangs with the data disk"
        if "performance_schema.threads" in sql:
            return [{"id": number, "user": user, "killed": 0} for number, user in self.sessions.items()]
        if "replication_connection_status" in sql:
            return [
                {
                    "server_uuid": self.uuid,
                    "revision": self.revision,
                    "term": self.term,
                    "primary_uuid": self.primary,
                    "proof": "proven",
                    "receiver": self.receiver,
                    "source_uuid": ME,
                }
            ]
        if "members" in sql:
            if "term" in self.errors:
                raise self.errors["term"]
            row = {
                "revision": self.revision,
                "term": self.term,
                "primary_uuid": self.primary,
                "k": 1,
                "written_at": 1.0,
            }
            extra = dict.fromkeys(("wait_point", "acknowledgement", "proof", "run_id", "reason"), "x")
            return [{**row, **extra, "no_tx_base": 0, "members": json.dumps(MEMBERS)}]
        return [
            {
                "server_uuid": self.uuid,
                "read_only": self.read_only,
                "super_read_only": self.super_read_only,
                "offline": self.offline,
                "term": self.term,
                "revision": self.revision,
                "primary_uuid": self.primary,
                "k": 1,
            }
        ]

    def one(self, sql: str, values: Any = (), *, within: float) -> dict[str, Any]:
        return self.query(sql, values, within=within)[0]

    def execute(self, sql: str, values: Any = (), *, within: float) -> None:
        self.said.append(sql)
        self.after(sql)
        for part, error in self.errors.items():
            if part in sql:
                raise error
        if "offline_mode" in sql:
            self.offline = 1
        if "super_read_only" in sql:
            self.super_read_only = 1

    def close(self) -> None:
        self.usable = False


def failed(errno: int) -> StatementFailed:
    return StatementFailed("sql_error", f"error {errno}", errno=errno)


@pytest.fixture
def fencing_state() -> FencingState:
    return FencingState(lambda: None)


def fencer(fencing_state: FencingState, server: Server) -> Fencer:
    return Fencer(fencing_state, lambda: server, lambda: 100.0, SPARED, deadline=0.5)


def execute_decision(fencing_state: FencingState, server: Server, order: Decision) -> Fencer:
    worker = fencer(fencing_state, server)
    fencing_state.order(order)
    worker.execute_decision(order)
    return worker


# --- ending sessions -------------------------------------------------------------------------------------------------
@pytest.mark.parametrize(
    ("user", "spared"),
    [
        ("app", False),
        ("root", False),
        ("lossless_repl", False),
        ("lossless_repl_3", True),
        ("lossless_keeper", True),
        ("lossless_admin", True),
    ],
)
def test_collection_accounts_are_spared(user: str, spared: bool) -> None:
    assert SPARED.spares(user) is spared
    assert not SparedAccounts().spares("lossless_repl_3"), "an empty prefix must not match every account"


def test_only_application_sessions_are_ended(fencing_state: FencingState) -> None:
    server = Server()
    server.sessions[14], server.sessions[15] = "lossless_admin", "lossless_repl_2"
    execute_decision(fencing_state, server, END)
    assert server.said == ["KILL CONNECTION 11", "KILL CONNECTION 12", "KILL CONNECTION 13"]
    assert fencing_state.done() == fencing.FencingResult(ended=3)


def test_blocked_commit_stays_in_the_process_list_and_is_counted_once(fencing_state: FencingState) -> None:
    server = Server()
    worker = execute_decision(fencing_state, server, END)
    server.sessions = {12: "app", 16: "app"}
    worker.execute_decision(END)
    assert fencing_state.done().ended == 4
    assert len(server.said) == 5, "it is killed again, because the ID may belong to another session"


def test_unkillable_session_is_reported_and_closed_session_is_ignored(fencing_state: FencingState) -> None:
    server = Server()
    server.errors = {"KILL CONNECTION 11": failed(1094), "KILL CONNECTION 13": failed(1095)}
    execute_decision(fencing_state, server, END)
    assert fencing_state.done() == fencing.FencingResult(ended=1, refused=("report",))
    assert fencing_state.trouble() == ()


def test_no_further_session_is_ended_once_the_lease_is_back(fencing_state: FencingState) -> None:
    server = Server()
    server.after = lambda sql: fencing_state.order(NOTHING)
    execute_decision(fencing_state, server, END)
    assert server.said == ["KILL CONNECTION 11"]


@pytest.mark.parametrize("changes", [{"read_only": 1}, {"offline": 1}, {"revision": 10}, {"primary": OTHER}], ids=str)
def test_server_whose_state_changed_is_not_fenced(fencing_state: FencingState, changes: dict[str, Any]) -> None:
    server = Server()
    for name, value in changes.items():
        setattr(server, name, value)
    execute_decision(fencing_state, server, END)
    assert server.said == []


def test_withdrawn_decision_is_not_executed(fencing_state: FencingState) -> None:
    server = Server()
    worker = fencer(fencing_state, server)
    fencing_state.order(NOTHING)
    worker.execute_decision(END)
    worker.execute_decision(FENCE)
    assert server.said == []


# --- the fence -------------------------------------------------------------------------------------------------------
def test_fence_sets_offline_mode_before_super_read_only(fencing_state: FencingState) -> None:
    server = Server()
    worker = execute_decision(fencing_state, server, FENCE)
    assert server.said == ["SET GLOBAL offline_mode = ON", "SET GLOBAL super_read_only = ON"]
    worker.execute_decision(FENCE)
    assert len(server.said) == 2, "the statements are not repeated"
    assert fencing_state.done().waits == ""


def test_super_read_only_blocked_by_a_commit_is_retried(fencing_state: FencingState) -> None:
    server = Server()
    server.errors = {"super_read_only": failed(1205)}
    worker = execute_decision(fencing_state, server, FENCE)
    assert server.offline
    assert "restart mysqld" in fencing_state.done().waits
    assert fencing_state.trouble() == (fencing_state.done().waits,)
    server.errors = {}
    worker.execute_decision(FENCE)
    assert server.said == ["SET GLOBAL offline_mode = ON", *["SET GLOBAL super_read_only = ON"] * 2]
    assert fencing_state.trouble() == ()


def test_fencer_never_opens_a_server_or_changes_semi_sync(fencing_state: FencingState) -> None:
    server = Server()
    for order in (END, FENCE, ASK, END, NOTHING, FENCE):
        execute_decision(fencing_state, server, order)
    assert not [s for s in server.said if "OFF" in s or "semi_sync" in s]


def test_fencing_error_is_reported_and_cleared_afterwards(fencing_state: FencingState) -> None:
    server = Server()
    server.errors = {"offline_mode": StatementFailed("deadline_exceeded", "no answer within 0.5 s")}
    worker = execute_decision(fencing_state, server, FENCE)
    assert fencing_state.trouble() == ("self-fencing: no answer within 0.5 s",)
    server.errors = {}
    worker.execute_decision(FENCE)
    assert fencing_state.trouble() == ()


def test_fencing_connection_is_opened_in_advance(fencing_state: FencingState) -> None:
    opened = []
    worker = Fencer(fencing_state, lambda: opened.append(1) or Server(), lambda: 0.0, SPARED, deadline=0.5)  # type: ignore
    worker.keep_alive()
    worker.keep_alive()
    assert opened == [1]
    assert fencing_state.acknowledgers() == {OTHER}
    fencing_state.order(ASK)
    question = fencing_state.wait_for_question(0.0)
    assert question is not None
    assert [m.name for m in question[1]] == ["db2", "db3"], "all registered members except the local server"


def test_server_without_the_ha_schema_has_no_peers(fencing_state: FencingState) -> None:
    server = Server()
    server.errors = {"term": failed(1146)}
    fencer(fencing_state, server).keep_alive()
    assert fencing_state.acknowledgers() == frozenset()


@pytest.mark.parametrize("members", ["{", "[1]", '[{"name": "db2"}]'])
def test_malformed_membership_record_stops_no_thread(
    fencing_state: FencingState, monkeypatch: pytest.MonkeyPatch, members: str
) -> None:
    monkeypatch.setattr(json, "dumps", lambda _members: members)
    worker = execute_decision(fencing_state, Server(), ASK)
    assert "cannot parse the latest membership record" in fencing_state.trouble()[0]
    monkeypatch.undo()
    worker.execute_decision(ASK)
    assert fencing_state.trouble() == ()
    assert fencing_state.acknowledgers() == {OTHER}


# --- polling the peers -----------------------------------------------------------------------------------------------
def test_peer_report_is_parsed() -> None:
    server = Server()
    server.uuid, server.primary, server.receiver = OTHER, OTHER, "CONNECTING"
    assert read_peer(server, PEER, 5.0, within=0.5) == PeerReport(
        "db2", OTHER, 5.0, 7, 9, OTHER, "proven", "CONNECTING", ME
    )
    server.receiver = server.term = server.revision = server.primary = None
    found = read_peer(server, PEER, 5.0, within=0.5)
    assert (found.receiver, found.term, found.revision, found.primary_uuid) == ("OFF", 0, 0, "")


def test_different_server_at_the_peer_address_is_not_trusted() -> None:
    server = Server()
    server.uuid = "dddd"
    with pytest.raises(HaError) as caught:
        read_peer(server, PEER, 5.0, within=0.5)
    assert caught.value.code == "another_server"


def said(receiver: str, at: float, **more: Any) -> PeerReport:
    return PeerReport("db2", OTHER, at, receiver=receiver, **more)


def test_receiver_stop_time_is_tracked(fencing_state: FencingState) -> None:
    fencing_state.order(ASK)
    for receiver, at, since in (
        ("OFF", 10.0, 10.0),
        ("OFF", 11.0, 10.0),
        ("CONNECTING", 12.0, None),
        ("OFF", 13.0, 13.0),
        ("ON", 14.0, None),
    ):
        fencing_state.put_report(0, said(receiver, at))
        assert fencing_state.reported()[0].off_since == since


def test_peer_reports_are_cleared_when_the_lease_returns_and_late_ones_dropped(fencing_state: FencingState) -> None:
    fencing_state.order(ASK)
    fencing_state.put_report(0, said("ON", 10.0))
    fencing_state.put_unreachable(0, "db3", "timed out")
    fencing_state.order(END)
    assert fencing_state.reported() and fencing_state.unreachable()
    fencing_state.order(NOTHING)
    assert not fencing_state.reported() and not fencing_state.unreachable()
    fencing_state.put_report(0, said("ON", 11.0))
    fencing_state.put_unreachable(0, "db3", "timed out")
    assert not fencing_state.reported() and not fencing_state.unreachable()
    fencing_state.order(ASK)
    fencing_state.put_report(1, said("ON", 12.0))
    assert fencing_state.reported()


def test_only_a_changed_report_wakes_the_loop() -> None:
    woken = []
    fencing_state = FencingState(lambda: woken.append(1))
    fencing_state.order(ASK)
    for answer in (said("ON", 1.0), said("ON", 2.0), said("OFF", 3.0), said("OFF", 4.0), said("OFF", 5.0, term=8)):
        fencing_state.put_report(0, answer)
    assert len(woken) == 3


def asked(monkeypatch: pytest.MonkeyPatch, connect: Any) -> tuple[FencingState, list[Any]]:
    fencing_state, logins = FencingState(lambda: None), []

    def opened(name: str, host: str, port: int, login: Login, *, within: float) -> Server:
        logins.append((name, host, port, login))
        return connect(name)

    monkeypatch.setattr(fencing.Session, "connect", opened)
    fencing_state.order(ASK)
    fencer(fencing_state, Server()).execute_decision(ASK)
    question = fencing_state.wait_for_question(0.0)
    assert question is not None
    asker = PeerPoller(
        fencing_state, lambda: Login("lossless_keeper", CANARY, ca="/ca.pem"), lambda: 100.0, deadline=0.5
    )
    asker.ask(*question)
    return fencing_state, logins


def test_all_peers_are_polled_and_unreachable_ones_reported(monkeypatch: pytest.MonkeyPatch) -> None:
    def connect(name: str) -> Server:
        if name == "db3":
            raise ConnectFailed("timed_out", "db3: timed out")
        server = Server()
        server.uuid, server.term, server.primary = OTHER, 8, OTHER
        return server

    fencing_state, logins = asked(monkeypatch, connect)
    assert [(h.name, h.term, h.primary_uuid) for h in fencing_state.reported()] == [("db2", 8, OTHER)]
    assert fencing_state.unreachable() == {"db3": "db3: timed out"}
    assert sorted(login[:3] for login in logins) == [("db2", "h2", 33062), ("db3", "h3", 33062)]
    assert {login[3].unix_socket for login in logins} == {""}
    assert CANARY not in repr(logins)


def test_hanging_peer_is_not_queried_twice_at_once(monkeypatch: pytest.MonkeyPatch) -> None:
    hangs, attempts = threading.Event(), []

    def connect(*_arguments: Any, **_named: Any) -> Server:
        attempts.append(1)
        hangs.wait(5)
        raise ConnectFailed("timed_out", "timed out")

    monkeypatch.setattr(fencing.Session, "connect", connect)
    fencing_state = FencingState(lambda: None)
    peer = Peer(PEER, lambda: Login("k"), lambda: 0.0, 0.5)
    first = threading.Thread(target=peer.ask, args=(fencing_state, 0))
    first.start()
    while not attempts:
        pass
    peer.ask(fencing_state, 0)
    hangs.set()
    first.join()
    assert attempts == [1]


def test_fencer_has_work_while_an_action_or_a_record_read_is_pending(fencing_state: FencingState) -> None:
    assert fencing_state.wait_for_work(0.0) is None
    fencing_state.order(ASK)
    assert fencing_state.wait_for_work(0.0) == ASK, "its peers are not known yet"
    fencing_state.put_row(ME, 9, ())
    assert fencing_state.wait_for_work(0.0) is None
    for order in (END, FENCE):
        fencing_state.order(order)
        assert fencing_state.wait_for_work(0.0) == order
    fencing_state.order(dataclasses.replace(FENCE, text="another text"))
    assert fencing_state.is_current(FENCE)
    fencing_state.order(dataclasses.replace(FENCE, revision=10))
    assert not fencing_state.is_current(FENCE)
    fencing_state.stop()
    assert fencing_state.wait_for_work(0.0) is None
    assert fencing_state.wait_for_question(0.0) is None


def test_demoted_server_that_hangs_is_work_for_the_fencer(fencing_state: FencingState) -> None:
    silent = dataclasses.replace(ASK, code="server_silent")
    fencing_state.put_row(ME, 9, ())
    fencing_state.order(silent)
    assert fencing_state.wait_for_work(0.0) is None
    demoted = dataclasses.replace(silent, deposed_by=said("ON", 1.0))
    fencing_state.order(demoted)
    assert fencing_state.wait_for_work(0.0) == demoted
