# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests of a session without a server: error classification, no leaked secrets, and no hangs."""

from __future__ import annotations

import contextlib
import datetime
import decimal
import errno
import json
import re
import socket
import ssl
import threading
import time
import traceback
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pymysql
import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import session as sessions
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import session_variables
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.deadline import Deadline, RemainingTime
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import (
    ConnectFailed,
    Login,
    Session,
    StatementFailed,
    _kind_of,
    _to_json_value,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.sql_text import identifier

PASSWORD = "correct-horse'battery\\staple"
SECRET = "correct-horse"
"""A part of the password that repr and JSON do not escape. A search for the whole password could never match."""
LOGIN = Login("lossless_admin", PASSWORD)


# --- a scripted fake PyMySQL connection ------------------------------------------------------------------------------
class Cursor:
    def __init__(self, connection: Connection) -> None:
        self.connection = connection
        self.rows: list[dict[str, Any]] = []

    def __enter__(self) -> Cursor:
        return self

    def __exit__(self, *_error: object) -> None:
        return None

    def execute(self, sql: str, values: tuple[Any, ...] | None) -> None:
        self.connection.statements.append((sql, values))
        for part, answer in self.connection.answers.items():
            if part in sql:
                if isinstance(answer, BaseException):
                    raise answer
                self.rows = answer
                return

    def fetchall(self) -> list[dict[str, Any]]:
        return self.rows


class Connection:
    """The part of a PyMySQL connection that ``Session`` uses, without any blocking call."""

    def __init__(self, version: str = "9.7.4", **answers: Any) -> None:
        self.version = version
        self.answers: dict[str, Any] = answers
        self.statements: list[tuple[str, Any]] = []
        self.open = True
        self.forced = 0
        self.dialled: Any = None
        self._connect_attrs: dict[str, str] = {}

    def connect(self, dialled: Any) -> None:
        self.dialled = dialled

    def cursor(self) -> Cursor:
        return Cursor(self)

    def get_server_info(self) -> str:
        return self.version

    def thread_id(self) -> int:
        return 42

    def _force_close(self) -> None:
        self.open = False
        self.forced += 1

    def close(self) -> None:
        raise AssertionError("close() sends COM_QUIT, which can block")


class Connect:
    """A fake ``pymysql.connect``."""

    def __init__(self) -> None:
        self.outcome: Any = Connection()
        self.arguments: dict[str, Any] = {}

    def __call__(self, **arguments: Any) -> Any:
        self.arguments = arguments
        if isinstance(self.outcome, BaseException):
            raise self.outcome  # pylint: disable=raising-non-exception
        return self.outcome


@pytest.fixture
def connect(monkeypatch: pytest.MonkeyPatch) -> Connect:
    stand_in = Connect()
    monkeypatch.setattr(sessions, "_Connection", stand_in)
    monkeypatch.setattr(sessions, "_dial", lambda host, port, within: f"{host}:{port}")
    return stand_in


def opened(**changes: Any) -> Session:
    return Session.connect("db1", "10.0.0.1", 33062, LOGIN, within=1.0, **changes)


def wrapped(cause: BaseException, number: int = 2003) -> pymysql.err.OperationalError:
    """Wrap an error as PyMySQL does before the handshake."""
    error = pymysql.err.OperationalError(number, f"Can't connect to MySQL server on '10.0.0.1' ({cause})")
    error.original_exception = cause
    return error


def during_query(cause: BaseException) -> BaseException:
    """Wrap an error as PyMySQL does during a read: as the context of its own error."""
    try:
        try:
            raise cause
        except type(cause):
            raise pymysql.err.OperationalError(2013, f"Lost connection to MySQL server during query ({cause})")  # noqa: B904
    except pymysql.err.OperationalError as error:
        return error


# --- classification of connection failures ---------------------------------------------------------------------------
KINDS = [
    (wrapped(ConnectionRefusedError(111, "Connection refused")), "refused"),
    (wrapped(TimeoutError("timed out")), "timed_out"),
    (wrapped(TimeoutError(errno.ETIMEDOUT, "Connection timed out")), "timed_out"),
    (during_query(TimeoutError("timed out")), "timed_out"),
    (during_query(TimeoutError("The handshake operation timed out")), "timed_out"),
    (wrapped(socket.gaierror(-2, "Name or service not known")), "unreachable"),
    (wrapped(OSError(errno.EHOSTUNREACH, "No route to host")), "unreachable"),
    (wrapped(OSError(errno.ENETUNREACH, "Network is unreachable")), "unreachable"),
    (wrapped(FileNotFoundError(2, "No such file or directory")), "unreachable"),
    (wrapped(ssl.SSLCertVerificationError("certificate verify failed: certificate has expired")), "tls_failed"),
    (wrapped(ssl.SSLError("WRONG_VERSION_NUMBER")), "tls_failed"),
    (ssl.SSLError("no certificate or crl found"), "tls_failed"),
    (FileNotFoundError(2, "No such file or directory", "/etc/ca.pem"), "tls_failed"),
    (PermissionError(13, "Permission denied", "/etc/client-key.pem"), "tls_failed"),
    (pymysql.err.OperationalError(2026, "SSL connection error"), "tls_failed"),
    (pymysql.err.OperationalError(1045, "Access denied"), "login_failed"),
    (pymysql.err.OperationalError(1044, "Access denied to database"), "login_failed"),
    (pymysql.err.OperationalError(1130, "Host is not allowed to connect"), "login_failed"),
    (pymysql.err.OperationalError(1524, "Plugin 'mysql_native_password' is not loaded"), "login_failed"),
    (pymysql.err.OperationalError(1862, "password has expired"), "login_failed"),
    (pymysql.err.OperationalError(3118, "Account is locked"), "login_failed"),
    (pymysql.err.OperationalError(3159, "Connections using insecure transport are prohibited"), "login_failed"),
    # closed before the handshake: the server is stopping or starting
    (pymysql.err.OperationalError(2013, "Lost connection to MySQL server during query"), "refused"),
    (during_query(ConnectionResetError(104, "Connection reset by peer")), "refused"),
    (wrapped(ConnectionResetError(104, "Connection reset by peer")), "refused"),
    (wrapped(BrokenPipeError(32, "Broken pipe")), "refused"),
    (wrapped(ConnectionAbortedError(103, "Software caused connection abort")), "refused"),
    # a MySQL server responded, so it is up
    (pymysql.err.OperationalError(1040, "Too many connections"), "failed"),
    (pymysql.err.OperationalError(1129, "Host is blocked because of many connection errors"), "failed"),
    (pymysql.err.OperationalError(1203, "User already has more than max_user_connections"), "failed"),
    (RuntimeError("cryptography is required"), "failed"),
    (pymysql.err.InternalError("Packet sequence number wrong"), "failed"),
]


@pytest.mark.parametrize(("error", "kind"), KINDS, ids=[f"{kind}-{error}" for error, kind in KINDS])
def test_kinds_of_failed_connections(error: BaseException, kind: str, connect: Connect) -> None:
    assert _kind_of(error) == kind
    connect.outcome = error
    with pytest.raises(ConnectFailed) as caught:
        opened()
    assert (caught.value.kind, caught.value.code) == (kind, f"connect_{kind}")
    assert "db1 (10.0.0.1:33062)" in caught.value.message
    assert caught.value.next_step
    assert caught.value.evidence["member"] == "db1"


def test_mysql_error_number_is_kept(connect: Connect) -> None:
    connect.outcome = pymysql.err.OperationalError(1045, "Access denied")
    with pytest.raises(ConnectFailed) as caught:
        opened()
    assert (caught.value.errno, caught.value.evidence["errno"]) == (1045, 1045)


def test_failed_login_closes_its_socket(connect: Connect, monkeypatch: pytest.MonkeyPatch) -> None:
    def refuse(_dialled: Any) -> None:
        raise pymysql.err.OperationalError(3032, "The server is currently in offline mode")

    monkeypatch.setattr(connect.outcome, "connect", refuse)
    with pytest.raises(ConnectFailed):
        opened()
    assert not connect.outcome.open


def test_cyclic_exception_chain_terminates() -> None:
    first, second = pymysql.err.OperationalError(1, "a"), OSError("b")
    first.__context__, second.__context__ = second, first
    assert _kind_of(first) == "unreachable"


def test_programming_error_in_connect_propagates(connect: Connect) -> None:
    connect.outcome = KeyError("a defect")
    with pytest.raises(KeyError):
        opened()


def test_real_sockets_that_refuse_or_time_out() -> None:
    with socket.socket() as unbound:
        unbound.bind(("127.0.0.1", 0))
        with pytest.raises(ConnectFailed) as refused:
            Session.connect("db1", "127.0.0.1", unbound.getsockname()[1], LOGIN, within=1.0)
    assert refused.value.kind == "refused"
    with socket.create_server(("127.0.0.1", 0)) as hung:
        began = time.monotonic()
        with pytest.raises(ConnectFailed) as timed_out:
            Session.connect("db1", "127.0.0.1", hung.getsockname()[1], LOGIN, within=0.1)
    assert timed_out.value.kind == "timed_out"
    assert time.monotonic() - began < 1.0


def test_disconnect_before_handshake_counts_as_refused() -> None:
    with socket.create_server(("127.0.0.1", 0)) as server:

        def hang_up() -> None:
            server.accept()[0].close()

        thread = threading.Thread(target=hang_up)
        thread.start()
        with pytest.raises(ConnectFailed) as caught:
            Session.connect("db1", "127.0.0.1", server.getsockname()[1], LOGIN, within=1.0)
        thread.join()
    assert caught.value.kind == "refused"


@pytest.mark.parametrize(
    ("version", "kind", "says"),
    [
        ("5.5.5-10.11.6-MariaDB", "not_supported", "MariaDB"),
        ("5.7.44-log", "not_supported", "5.7.44"),
        ("8.0.25", "not_supported", "8.0.26 and later"),
        ("8.0.36", "tls_failed", "offers no TLS"),
    ],
)
def test_unsupported_server_is_detected_from_its_handshake(version: str, kind: str, says: str) -> None:
    """It also offers no TLS, which would mislead the operator into checking the certificates."""
    greeting = b"\x0a" + version.encode() + b"\0" + bytes(4) + b"12345678\0" + b"\x05\xa2\x21\x02\0\x08\0\x15"
    greeting += bytes(10) + b"123456789012\0" + b"mysql_native_password\0"
    received = []

    def packet(number: int, payload: bytes) -> bytes:
        return len(payload).to_bytes(3, "little") + bytes([number]) + payload

    with socket.create_server(("127.0.0.1", 0)) as server:

        def greet() -> None:
            client = server.accept()[0]
            with client:
                client.sendall(packet(0, greeting))
                received.append(client.recv(4096))

        thread = threading.Thread(target=greet)
        thread.start()
        with pytest.raises(ConnectFailed) as caught:
            Session.connect("db1", "127.0.0.1", server.getsockname()[1], LOGIN, within=1.0)
        thread.join()
    assert caught.value.kind == kind
    assert says in caught.value.message
    assert received == [b""]


def test_self_connection_is_refused_and_frees_the_port(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    met = socket.socket()
    met.bind(("127.0.0.1", 0))
    port = met.getsockname()[1]
    met.connect(("127.0.0.1", port))
    assert met.getsockname() == met.getpeername(), "the test forces what the kernel does by chance"
    monkeypatch.setattr(socket, "create_connection", lambda *_arguments, **_more: met)
    began = time.monotonic()
    with pytest.raises(ConnectFailed) as caught:
        Session.connect("db1", "127.0.0.1", port, LOGIN, within=5.0)
    assert caught.value.kind == "refused"
    assert time.monotonic() - began < 1.0, "it must not wait for a handshake"
    with socket.socket() as server:
        server.bind(("127.0.0.1", port))  # like mysqld; fails if a TIME_WAIT socket remains


def test_missing_pymysql_is_reported(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sessions, "PYMYSQL_IMPORT_ERROR", "Traceback")
    with pytest.raises(HaError) as caught:
        opened()
    assert caught.value.code == "pymysql_missing"


# --- connecting ------------------------------------------------------------------------------------------------------
def test_the_deadline_bounds_every_part_of_connecting(connect: Connect) -> None:
    opened()
    given = connect.arguments
    assert (given["connect_timeout"], given["read_timeout"], given["write_timeout"]) == (1.0, 1.0, 1.0)
    Session.connect("db1", "10.0.0.1", 33062, LOGIN, within=0.0)
    assert connect.arguments["connect_timeout"] > 0, "PyMySQL treats 0 as no timeout, or as an error"


def test_with_a_ca_the_server_is_verified_by_name(connect: Connect) -> None:
    Session.connect("db1", "10.0.0.1", 33062, Login("u", "p", ca="/ca", cert="/cert", key="/key"), within=1.0)
    given = connect.arguments
    assert (given["ssl_ca"], given["ssl_cert"], given["ssl_key"]) == ("/ca", "/cert", "/key")
    assert given["ssl_verify_cert"] is True
    assert given["ssl_verify_identity"] is True
    Session.connect("db1", "10.0.0.1", 33062, Login("u", "p", ca="/ca"), within=1.0)
    assert (connect.arguments["ssl_cert"], connect.arguments["ssl_key"]) == (None, None)


@pytest.mark.parametrize("password", ["Łódź-2024", "Straße-2024"])
def test_non_ascii_password_is_sent_as_utf8(connect: Connect, password: str) -> None:
    """PyMySQL would send text as latin1."""
    Session.connect("db1", "10.0.0.1", 33062, Login("u", password), within=1.0)
    assert connect.arguments["password"] == password.encode("utf-8")


def test_a_socket_takes_the_place_of_host_and_port(connect: Connect) -> None:
    Session.connect("db1", "10.0.0.1", 33062, Login("u", unix_socket="/run/mysqld.sock", ca="/ca"), within=1.0)
    assert connect.arguments["unix_socket"] == "/run/mysqld.sock"
    assert not {"host", "port", "ssl_ca"} & set(connect.arguments)


def test_session_variables_are_set_first_in_one_statement(connect: Connect) -> None:
    session = opened(settings={"wait_timeout": 8, "lock_wait_timeout": 1}, program="a drill")
    ((sql, values),) = connect.outcome.statements
    said = dict(zip(re.findall(r"SESSION (\w+) = %s", sql), values, strict=True))
    assert sql.startswith("SET NAMES utf8mb4")
    assert said == {**session_variables.VARIABLES, "wait_timeout": 8, "lock_wait_timeout": 1}
    assert connect.arguments["autocommit"] is None, "PyMySQL would trust the handshake"
    assert connect.arguments["program_name"] == "a drill"
    assert (session.version, session.thread_id) == ("9.7.4", 42)


def test_session_variables_need_no_privilege() -> None:
    """Check against the variables restricted in any version (reference manual, "System Variable Privileges")."""
    restricted = {
        *("auto_increment_increment", "auto_increment_offset", "binlog_format", "binlog_row_image", "gtid_next"),
        *("binlog_row_value_options", "binlog_rows_query_log_events", "binlog_direct_non_transactional_updates"),
        *("bulk_insert_buffer_size", "character_set_database", "character_set_filesystem", "collation_database"),
        *("default_collation_for_utf8mb4", "explicit_defaults_for_timestamp", "innodb_strict_mode", "sql_log_bin"),
        *("sql_log_off", "sql_require_primary_key", "transaction_write_set_extraction", "pseudo_thread_id"),
        *("sql_generate_invisible_primary_key", "binlog_transaction_compression", "original_server_version"),
    }
    assert not restricted & set(session_variables.VARIABLES)


@pytest.mark.parametrize("version", ["8.0.25", "5.5.5-10.11.6-MariaDB", "5.7.44-log", ""])
def test_unsupported_server_is_rejected_and_closed(connect: Connect, version: str) -> None:
    connect.outcome = Connection(version)
    with pytest.raises(ConnectFailed) as caught:
        opened(settings={"wait_timeout": 8})
    assert (caught.value.kind, caught.value.evidence["version"]) == ("not_supported", version)
    assert (connect.outcome.open, connect.outcome.forced) == (False, 1)
    assert not connect.outcome.statements, "nothing may be set on an unsupported server"


def test_expired_password_is_a_login_failure(connect: Connect) -> None:
    """With disconnect_on_expired_password off, the server accepts the login but rejects every statement."""
    connect.outcome.answers["SET NAMES"] = pymysql.err.OperationalError(1820, "You must reset your password")
    with pytest.raises(ConnectFailed) as caught:
        opened()
    assert (caught.value.kind, caught.value.errno) == ("login_failed", 1820)
    assert not connect.outcome.open


def failing(connect: Connect, error: BaseException, **options: Any) -> StatementFailed:
    session = opened()
    connect.outcome.answers["DO SOMETHING"] = error
    with pytest.raises(StatementFailed) as caught:
        session.query("DO SOMETHING %s", ("x",), **{"within": 1.0, **options})
    return caught.value


def test_sql_error_leaves_the_connection_open(connect: Connect) -> None:
    failed = failing(connect, pymysql.err.ProgrammingError(1146, "Table 'a.b' doesn't exist"))
    assert (failed.code, failed.errno) == ("sql_error", 1146)
    assert "Table 'a.b' doesn't exist (1146)" in failed.message
    assert failed.evidence["statement"] == "DO SOMETHING %s"
    assert connect.outcome.open


@pytest.mark.parametrize(
    "error",
    [
        pymysql.err.OperationalError(2013, "Lost connection"),
        pymysql.err.OperationalError(2006, "Gone away"),
        pymysql.err.OperationalError(2014, "Command Out of Sync"),
        pymysql.err.InterfaceError(0, ""),
        pymysql.err.InternalError("Packet sequence number wrong - got 5 expected 1"),
        ConnectionResetError(104, "Connection reset by peer"),
        BrokenPipeError(32, "Broken pipe"),
    ],
    ids=str,
)
def test_a_broken_connection_has_an_unknown_outcome(connect: Connect, error: BaseException) -> None:
    failed = failing(connect, error)
    assert failed.code == "connection_lost"
    assert "check the server's status again" in failed.next_step
    assert not connect.outcome.open, "no statement may follow an unknown outcome"


@pytest.mark.parametrize(
    "error", [TimeoutError("timed out"), pymysql.err.OperationalError(2013, "Lost connection (timed out)")], ids=str
)
def test_a_statement_that_outlives_its_deadline_closes_the_connection(connect: Connect, error: BaseException) -> None:
    failed = failing(connect, error, within=0.0)
    assert failed.code == "deadline_exceeded"
    assert not connect.outcome.open


def test_timeout_error_reports_the_total_deadline(connect: Connect) -> None:
    """A timeout after several statements must not report only the remainder, such as "within 0.03 s"."""
    rest = Deadline(Deadline(1.5).left).left
    assert (type(rest), rest.whole) == (RemainingTime, 1.5)
    failed = failing(connect, TimeoutError("timed out"), within=RemainingTime(0.0, rest.whole))
    assert failed.message == "db1: no response within 1.5 s"


def test_late_sql_error_is_not_a_timeout(connect: Connect) -> None:
    failed = failing(connect, pymysql.err.OperationalError(1205, "Lock wait timeout exceeded"), within=0.0)
    assert (failed.code, failed.errno) == ("sql_error", 1205)
    assert connect.outcome.open


def test_every_statement_gets_its_own_deadline(connect: Connect) -> None:
    session = opened()
    session.execute("DO 1", within=0.25)
    assert (connect.outcome._read_timeout, connect.outcome._write_timeout) == (0.25, 0.25)
    session.execute("DO 1", within=-5.0)
    assert connect.outcome._read_timeout > 0


def test_no_statement_is_sent_on_a_broken_connection(connect: Connect) -> None:
    session = opened()
    session.close()
    sent = len(connect.outcome.statements)
    with pytest.raises(StatementFailed) as caught:
        session.execute("DO 1", within=1.0)
    assert (caught.value.code, session.usable, len(connect.outcome.statements)) == ("connection_lost", False, sent)


def test_programming_error_in_query_propagates(connect: Connect) -> None:
    session = opened()
    connect.outcome.answers["DO 1"] = TypeError("a defect")
    with pytest.raises(TypeError):
        session.execute("DO 1", within=1.0)


def test_rows_have_json_values(connect: Connect) -> None:
    session = opened()
    connect.outcome.answers["SELECT a"] = [{"a": decimal.Decimal("1.000"), "b": b"x", "c": None}]
    assert session.query("SELECT a", within=1.0) == [{"a": 1, "b": "x", "c": None}]
    assert session.one("SELECT a", within=1.0)["a"] == 1
    connect.outcome.answers["SELECT a"] = []
    assert session.one("SELECT a", within=1.0) == {}


def test_percent_sign_is_literal_without_bound_values(connect: Connect) -> None:
    session = opened()
    session.execute("SELECT 'a%'", within=1.0)
    assert connect.outcome.statements[-1] == ("SELECT 'a%'", None)


# --- one statement at a time -----------------------------------------------------------------------------------------
class Slow(Connection):
    """A connection that responds when ``answer`` is set. Like PyMySQL, it cannot run two statements at once."""

    def __init__(self) -> None:
        super().__init__()
        self.answer = threading.Event()
        self.at_work = threading.Event()
        self.together = 0

    def cursor(self) -> Cursor:
        connection = self

        class Waiting(Cursor):
            def execute(self, sql: str, values: tuple[Any, ...] | None) -> None:
                connection.together += connection.at_work.is_set()
                connection.at_work.set()
                if "SLOW" in sql:
                    connection.answer.wait(5)
                super().execute(sql, values)
                connection.at_work.clear()

        return Waiting(self)


@pytest.fixture
def busy(connect: Connect) -> Iterator[tuple[Session, Slow]]:
    """Yield a session on which another thread's statement is running."""
    connection = connect.outcome = Slow()
    session = opened()
    thread = threading.Thread(target=lambda: session.execute("SLOW", within=5))
    thread.start()
    assert connection.at_work.wait(5)
    yield session, connection
    connection.answer.set()
    thread.join(5)


def test_statement_waits_for_another_threads_statement(busy: tuple[Session, Slow]) -> None:
    session, connection = busy
    threading.Timer(0.05, connection.answer.set).start()
    session.execute("DO 1", within=5)
    assert [sql for sql, _values in connection.statements[-2:]] == ["SLOW", "DO 1"]
    assert connection.together == 0


def test_statement_that_times_out_waiting_is_not_sent(busy: tuple[Session, Slow]) -> None:
    session, connection = busy
    with pytest.raises(StatementFailed) as caught:
        session.execute("DO 1", within=0.05)
    assert caught.value.code == "deadline_exceeded" and "nothing was sent" in caught.value.message
    assert session.usable
    connection.answer.set()
    session.execute("DO 2", within=5)
    assert "DO 1" not in [sql for sql, _values in connection.statements]


def test_when_idle_skips_a_busy_connection(busy: tuple[Session, Slow]) -> None:
    session, connection = busy
    assert session.when_idle("DO 1", within=5) is None
    connection.answer.set()
    session.execute("DO 2", within=5)
    assert session.when_idle("DO 1", within=5) == []
    assert connection.together == 0


def test_failed_statement_releases_the_statement_lock(connect: Connect) -> None:
    session = opened()
    connect.outcome.answers["DO BAD"] = pymysql.err.ProgrammingError(1064, "syntax")
    for call in (session.query, session.when_idle):
        with pytest.raises(StatementFailed):
            call("DO BAD", within=1.0)
    session.execute("DO 1", within=1.0)


# --- closing ---------------------------------------------------------------------------------------------------------
def test_close_is_idempotent_and_sends_no_quit(connect: Connect) -> None:
    session = opened()
    session.close()
    session.close()
    assert connect.outcome.forced == 1


@contextlib.contextmanager
def full_socket() -> Iterator[socket.socket]:
    """Yield a socket with full buffers whose peer has stopped reading, on which COM_QUIT would block forever."""
    ours, theirs = socket.socketpair()
    with ours, theirs:
        ours.setblocking(False)
        with contextlib.suppress(BlockingIOError):
            while True:
                ours.send(b"x" * 65536)
        ours.setblocking(True)
        yield ours


def test_close_does_not_wait_for_a_server_that_hangs() -> None:
    connection = pymysql.Connection(user="u", defer_connect=True)
    with full_socket() as sock:
        connection._sock, connection._rfile = sock, sock.makefile("rb")
        connection._closed = False
        session = Session(connection, "db1", "9.7.4")
        assert session.usable
        began = time.monotonic()
        session.close()
        assert time.monotonic() - began < 0.5
        assert not session.usable


# --- secrets ---------------------------------------------------------------------------------------------------------
def test_a_login_does_not_show_its_password() -> None:
    assert SECRET not in repr(LOGIN)
    assert SECRET not in str(LOGIN)
    assert "lossless_admin" in repr(LOGIN)


def visible_text(error: HaError) -> str:
    """Return every part of an error that can reach a result, a journal, a log or a screen."""
    shown = "".join(traceback.format_exception(type(error), error, error.__traceback__))
    return shown + json.dumps(error.as_result()) + str(error) + repr(error)


def test_no_password_in_the_error_of_a_failed_login(connect: Connect) -> None:
    for error, _kind in KINDS:
        connect.outcome = error
        with pytest.raises(ConnectFailed) as caught:
            opened()
        assert SECRET not in visible_text(caught.value)
        assert SECRET not in json.dumps(caught.value.as_result())


def test_a_secret_statement_hides_what_the_server_quotes(connect: Connect) -> None:
    quoted = f"You have an error in your SQL syntax near '{PASSWORD}'"
    failed = failing(connect, pymysql.err.ProgrammingError(1064, quoted), secret=True)
    assert failed.message == "db1: error 1064"
    assert failed.__cause__ is None
    assert SECRET not in visible_text(failed)
    assert "battery" not in visible_text(failed)


@pytest.mark.parametrize("within", [0.0, 1.0])
def test_secret_statement_is_hidden_when_the_connection_is_lost(connect: Connect, within: float) -> None:
    failed = failing(
        connect, pymysql.err.OperationalError(2013, f"Lost connection near {PASSWORD}"), secret=True, within=within
    )
    assert SECRET not in visible_text(failed)


def test_other_statements_keep_their_cause(connect: Connect) -> None:
    error = pymysql.err.ProgrammingError(1064, "syntax")
    assert failing(connect, error).__cause__ is error


def test_bound_values_are_not_in_the_evidence(connect: Connect) -> None:
    session = opened()
    connect.outcome.answers["SET x"] = pymysql.err.ProgrammingError(1193, "Unknown system variable")
    with pytest.raises(StatementFailed) as caught:
        session.execute("SET x = %s", (PASSWORD,), within=1.0)
    assert SECRET not in json.dumps(caught.value.as_result())


# --- helpers ---------------------------------------------------------------------------------------------------------
@pytest.mark.parametrize(
    ("name", "quoted"), [("a", "`a`"), ("a`b", "`a``b`"), ("`", "````"), ("a b;--", "`a b;--`"), ("", "``")]
)
def test_identifiers_are_quoted(name: str, quoted: str) -> None:
    assert identifier(name) == quoted


@pytest.mark.parametrize(
    ("value", "plain"),
    [
        (None, None),
        (7, 7),
        (1.5, 1.5),
        ("text", "text"),
        (decimal.Decimal("12"), 12),
        (decimal.Decimal("12.0"), 12),
        (decimal.Decimal("1790000000.123456"), "1790000000.123456"),
        (decimal.Decimal("0.000000"), 0),
        (datetime.timedelta(minutes=1, milliseconds=500), 60.5),
        (datetime.datetime(2026, 11, 21, 3, 4, 5, 6), "2026-11-21 03:04:05.000006"),
        (datetime.date(2026, 11, 21), "2026-11-21"),
        (b"abc", "abc"),
        (bytearray(b"abc"), "abc"),
        (b"\xff\x00", "ff00"),
        ("grün".encode(), "grün"),
    ],
)
def test_values_are_converted_to_json_types(value: Any, plain: Any) -> None:
    assert _to_json_value(value) == plain
    assert type(_to_json_value(value)) is type(plain)
    json.dumps(_to_json_value(value))


def test_missing_ca_file_is_a_tls_failure(tmp_path: Path) -> None:
    login = Login("u", "p", ca=str(tmp_path / "absent.pem"))
    with pytest.raises(ConnectFailed) as caught:
        Session.connect("db1", "127.0.0.1", 9, login, within=0.5)
    assert caught.value.kind == "tls_failed"
    assert caught.value.evidence["ca"] == login.ca


def test_pymysql_of_rhel_9_is_refused_by_name(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sessions.pymysql, "VERSION", (0, 10, 1, None))
    with pytest.raises(HaError, match=r"PyMySQL 0\.10\.1, but 1\.0\.2") as caught:
        opened()
    assert caught.value.code == "pymysql_too_old"
