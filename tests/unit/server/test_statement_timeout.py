# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests that a statement's time limit kills only that statement, on a fake server that allows every race."""

from __future__ import annotations

import threading
import time
from collections.abc import Callable
from typing import Any, Optional

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.mysql_errors import ER
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import statement_timeout as budgets
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import ConnectFailed, StatementFailed

BLOCK = "SET GLOBAL super_read_only = ON"
THREAD = 42


class Server:
    """A fake server with one executing connection, thread 42, and the connections that kill it.

    ``running``: the current statement. ``mark``: the flag of a late kill, which interrupts the next statement.
    """

    def __init__(self) -> None:
        self.changed = threading.Condition()
        self.running = ""
        self.killed = False
        self.mark = False
        self.log: list[str] = []

    def interrupt(self, mark: bool = False) -> None:
        with self.changed:
            if self.running:
                self.killed = True
            elif mark:
                self.mark = True
            self.changed.notify_all()


class ExecutingSession:
    """The session that executes. A statement runs until it is killed, or until ``ends`` is set."""

    name = "db1"
    thread_id = THREAD

    def __init__(self, server: Server) -> None:
        self.server = server
        self.usable = True
        self.ends = threading.Event()
        self.late: Optional[Callable[[], None]] = None
        """Called after the statement ends on the server, before its response arrives."""

    def execute(self, sql: str, values: Any = (), *, within: float) -> None:
        server = self.server
        with server.changed:
            server.log.append(sql)
            if server.mark:
                server.mark = False
                raise StatementFailed("sql_error", "interrupted", errno=ER.QUERY_INTERRUPTED)
            if sql == BLOCK:
                server.running = sql
                limit = time.monotonic() + within
                while not server.killed and not self.ends.is_set() and time.monotonic() < limit:
                    server.changed.wait(0.005)
            killed, server.killed, server.running = server.killed, False, ""
        if self.late and sql == BLOCK:
            self.late()
        if killed:
            raise StatementFailed("sql_error", "interrupted", errno=ER.QUERY_INTERRUPTED)
        if sql == BLOCK and not self.ends.is_set():
            self.close()
            raise StatementFailed("deadline_exceeded", "no answer")

    def close(self) -> None:
        self.usable = False


class Killer:
    def __init__(self, server: Server) -> None:
        self.server = server
        self.usable = True
        self.sending = threading.Event()
        self.deliver = threading.Event()
        self.deliver.set()
        self.answers: list[StatementFailed] = []
        self.marks = False
        self.closed = 0

    def execute(self, sql: str, values: Any = (), *, within: float) -> None:
        self.sending.set()
        self.deliver.wait(5)
        self.server.log.append(sql)
        for answer in self.answers:
            self.usable = answer.code == "sql_error"
            raise answer
        self.server.interrupt(self.marks)

    def close(self) -> None:
        self.usable = False
        self.closed += 1


@pytest.fixture
def fakes(monkeypatch: pytest.MonkeyPatch) -> tuple[Server, ExecutingSession, Killer]:
    """Send one kill unless a test asks for more; on a busy machine a time-based count is unreliable."""
    monkeypatch.setattr(budgets, "AGAIN_EVERY", 60)
    server = Server()
    return server, ExecutingSession(server), Killer(server)


def block(session: ExecutingSession, killer: Killer, budget: float = 0.05, within: float = 0.2) -> Optional[HaError]:
    try:
        budgets.execute(session, BLOCK, budget=budget, within=within, connect=lambda: killer)  # type: ignore[arg-type]
    except HaError as error:
        return error
    finally:
        assert killer.closed == 1
    return None


def kills(server: Server) -> list[str]:
    return [sql for sql in server.log if sql.startswith("KILL")]


def test_statement_within_limit_is_not_killed(fakes: tuple[Server, ExecutingSession, Killer]) -> None:
    server, session, killer = fakes
    session.ends.set()
    assert block(session, killer, budget=5) is None
    time.sleep(0.05)
    assert server.log == [BLOCK]
    assert not [t for t in threading.enumerate() if t.name == "budget"]


def test_statement_over_limit_is_interrupted_and_connection_stays_usable(
    fakes: tuple[Server, ExecutingSession, Killer],
) -> None:
    server, session, killer = fakes
    began = time.monotonic()
    error = block(session, killer, within=5)
    assert isinstance(error, StatementFailed) and error.errno == ER.QUERY_INTERRUPTED
    assert time.monotonic() - began < 2
    assert session.usable and kills(server) == [f"KILL QUERY {THREAD}"]
    session.execute("SET GLOBAL super_read_only = OFF", within=1)


def test_kill_that_precedes_the_statement_is_repeated(
    fakes: tuple[Server, ExecutingSession, Killer], monkeypatch: pytest.MonkeyPatch
) -> None:
    server, session, killer = fakes
    monkeypatch.setattr(budgets, "AGAIN_EVERY", 0.05)
    begin = session.execute

    def late(sql: str, values: Any = (), *, within: float) -> None:
        if sql == BLOCK:
            assert killer.sending.wait(5)
            time.sleep(0.01)
        begin(sql, values, within=within)

    session.execute = late  # type: ignore[method-assign]
    error = block(session, killer, budget=0.01, within=5)
    assert isinstance(error, StatementFailed) and error.errno == ER.QUERY_INTERRUPTED
    first = server.log.index(BLOCK)
    assert kills(server) == [f"KILL QUERY {THREAD}"] * len(kills(server))
    assert first >= 1 and len(kills(server)) > first, "no kill followed the statement"


def test_connection_is_not_reused_while_a_kill_is_in_flight(fakes: tuple[Server, ExecutingSession, Killer]) -> None:
    """The statement ends just as the kill is sent. The kill must not hit the next statement."""
    server, session, killer = fakes
    killer.deliver.clear()

    def end_while_it_is_sent() -> None:
        assert killer.sending.wait(5)
        session.ends.set()
        time.sleep(0.05)
        assert server.log == [BLOCK], "a statement was sent while the kill was in flight"
        killer.deliver.set()

    thread = threading.Thread(target=end_while_it_is_sent)
    thread.start()
    assert block(session, killer, within=5) is None, "the statement succeeded"
    thread.join(5)
    assert server.log == [BLOCK, f"KILL QUERY {THREAD}", "DO 0"]
    session.execute("the next statement", within=1)


def test_no_kill_is_sent_once_the_end_is_known(fakes: tuple[Server, ExecutingSession, Killer]) -> None:
    """The limit expires between the end of the statement and its response. The mutex decides the race."""
    for _attempt in range(50):
        server = Server()
        session, killer = ExecutingSession(server), Killer(server)
        session.ends.set()
        killer.marks = True
        session.late = lambda: time.sleep(0.002)
        error = block(session, killer, budget=0.002)
        # On a busy machine the kill may even come before the statement.
        assert error is None or (isinstance(error, StatementFailed) and error.errno == ER.QUERY_INTERRUPTED)
        session.execute("the next statement", within=1)
        assert server.log[-1] == "the next statement" and not server.mark
        assert (server.log[-2] == "DO 0") == bool(kills(server))


def test_late_kill_flag_is_consumed_by_an_empty_statement(
    fakes: tuple[Server, ExecutingSession, Killer],
) -> None:
    server, session, killer = fakes
    killer.marks = True
    session.ends.set()
    session.late = lambda: killer.sending.wait(5) and None  # type: ignore[func-returns-value]
    assert block(session, killer, budget=0.2, within=5) is None
    assert server.log == [BLOCK, f"KILL QUERY {THREAD}", "DO 0"] and not server.mark
    session.execute("the next statement", within=1)


@pytest.mark.parametrize("code", ["deadline_exceeded", "connection_lost"])
def test_unanswered_kill_closes_the_connection(fakes: tuple[Server, ExecutingSession, Killer], code: str) -> None:
    _server, session, killer = fakes
    killer.answers = [StatementFailed(code, "no answer")]
    session.ends.set()
    session.late = lambda: killer.sending.wait(5) and None  # type: ignore[func-returns-value]
    assert block(session, killer, budget=0.2) is None
    assert not session.usable


def test_kill_of_a_missing_thread_does_not_close_the_connection(fakes: tuple[Server, ExecutingSession, Killer]) -> None:
    server, session, killer = fakes
    killer.answers = [StatementFailed("sql_error", "no such thread", errno=ER.NO_SUCH_THREAD)]
    session.ends.set()
    session.late = lambda: killer.sending.wait(5) and None  # type: ignore[func-returns-value]
    assert block(session, killer, budget=0.2) is None
    assert session.usable and server.log[-1] == "DO 0"


def test_unanswered_statement_has_its_connection_killed(
    fakes: tuple[Server, ExecutingSession, Killer],
) -> None:
    server, session, killer = fakes
    server.interrupt = lambda mark=False: None  # type: ignore[method-assign]
    error = block(session, killer, within=0.1)
    assert error is not None and error.code == "deadline_exceeded"
    assert kills(server) == [f"KILL QUERY {THREAD}", f"KILL CONNECTION {THREAD}"]


def test_statement_is_not_sent_without_a_kill_connection(fakes: tuple[Server, ExecutingSession, Killer]) -> None:
    server, session, _killer = fakes

    def connect() -> Any:
        raise ConnectFailed("refused", "refused")

    with pytest.raises(ConnectFailed):
        budgets.execute(session, BLOCK, budget=1, within=1, connect=connect)  # type: ignore[arg-type]
    assert server.log == []
