# SPDX-License-Identifier: BSD-2-Clause
"""A connection to one MySQL server, with a deadline for every statement.

This is the only file that imports PyMySQL. Values are always bound, and identifiers are quoted with ``identifier``. A
statement that exceeds its deadline closes the connection: its outcome is unknown, and no later statement may run as if
it were known.
"""

from __future__ import annotations

import dataclasses
import datetime
import decimal
import errno
import functools
import socket
import ssl
import struct
import threading
import time
import traceback
from contextlib import closing, contextmanager, suppress
from typing import Any, Callable, Iterator, Mapping, Optional, Sequence

from ..errors import HaError
from ..mysql_errors import ER
from ..version import VERSION
from . import dialect, reserved_connection, session_variables, stall_watch, tls
from .deadline import Deadline, StallTimeout, total_timeout
from .state import FAILED, LOGIN_FAILED, NEXT_STEP, NOT_SUPPORTED, REFUSED, TIMED_OUT, TLS_FAILED, UNREACHABLE

try:
    import pymysql
    import pymysql.cursors

    class _Connection(tls.RequiresTls, pymysql.connections.Connection):
        pass

    PYMYSQL_IMPORT_ERROR: Optional[str] = None
except ImportError:
    PYMYSQL_IMPORT_ERROR = traceback.format_exc()

OLDEST_PYMYSQL = (1, 0, 2)
"""Older releases lack the TLS arguments."""

Row = dict[str, Any]
Statement = tuple[str, Sequence[Any]]
"""SQL and its values."""

PROGRAM = "lossless.mysql_ha"
"""The ``program_name`` connection attribute that the server shows."""

VERSION_ATTRIBUTE = "lossless_ha_version"
KNOWS_WITNESSES = "lossless_ha_witnesses"
"""A connection attribute that sets this release's services apart from those that would overlook a witness."""
EXPIRED = frozenset({ER.MUST_CHANGE_PASSWORD, ER.MUST_CHANGE_PASSWORD_LOGIN})
"""Errors for a correct but expired password: 1862 at login or, with ``disconnect_on_expired_password`` off, 1820 on the
first statement.
"""
NO_PLUGIN = ER.PLUGIN_IS_NOT_LOADED
"""Error for an authentication plugin that is not loaded, such as ``mysql_native_password`` on 8.4."""
_MULTI_STATEMENTS = 1 << 16
"""The client capability CLIENT_MULTI_STATEMENTS."""

LOCAL_USER = "lossless_local"
"""Socket account for the host's root user, used if MySQL's root has a password (``local_account.py``)."""


@dataclasses.dataclass(frozen=True)
class Login:
    """Login credentials. TCP always uses TLS. With ``ca``, the server's certificate and host name are verified.

    ``password`` is a secret and hidden from ``repr``.
    """

    user: str
    password: str = dataclasses.field(repr=False, default="")
    ca: str = ""
    cert: str = ""
    key: str = ""
    unix_socket: str = ""


@dataclasses.dataclass(frozen=True)
class CloneLogin:
    """The clone account on the donor. ``ca``: CA file on the recipient; empty for TLS without verification."""

    user: str
    password: str = dataclasses.field(repr=False)
    ca: str = ""


@dataclasses.dataclass(frozen=True)
class RawResult:
    """A result set with unconverted values, suitable for comparing two servers.

    :param columns: the column names in order; names may repeat.
    :param rows: int, Decimal, float, str, bytes, date, datetime, timedelta and None. A date that Python cannot
        represent (``0000-00-00``) is a string.
    :param more: there were more rows than requested; they were read and discarded.
    """

    columns: tuple[str, ...]
    rows: tuple[tuple[Any, ...], ...]
    more: bool


class StatementFailed(HaError):
    """A failed statement. ``errno`` is MySQL's error number, or 0 if there was none.

    ``completed``: in a batch, the rows of the statements before it.
    """

    def __init__(self, code: str, message: str, *, errno: int = 0, **details: Any) -> None:
        super().__init__(code, message, **details)
        self.errno = errno
        self.completed: list[list[Row]] = []


class ConnectFailed(HaError):
    """A failed connection attempt. ``kind`` is one of the kinds of ``NoAnswer``."""

    def __init__(self, kind: str, message: str, *, errno: int = 0, **details: Any) -> None:
        super().__init__(f"connect_{kind}", message, **details)
        self.kind = kind
        self.errno = errno


def _to_json_value(value: Any) -> Any:
    """Convert a column value to a JSON type: Decimal to int or str, times to str or seconds, bytes to str."""
    if isinstance(value, decimal.Decimal):
        return int(value) if value == value.to_integral_value() else str(value)
    if isinstance(value, datetime.timedelta):
        return value.total_seconds()
    if isinstance(value, (datetime.datetime, datetime.date)):
        return value.isoformat(sep=" ") if isinstance(value, datetime.datetime) else value.isoformat()
    if isinstance(value, (bytes, bytearray)):
        try:
            return bytes(value).decode("utf-8")
        except UnicodeDecodeError:
            return bytes(value).hex()
    return value


def _to_json_rows(rows: Sequence[Row]) -> list[Row]:
    return [{key: _to_json_value(value) for key, value in row.items()} for row in rows]


def _kind_of(error: BaseException) -> str:
    """Classify a failed connection attempt by its root cause."""
    if isinstance(error, (FileNotFoundError, PermissionError, IsADirectoryError)):
        # PyMySQL wraps network errors. An unwrapped error concerns a file: the CA, the certificate or the key.
        return TLS_FAILED
    seen: Optional[BaseException] = error
    chain = []
    while seen is not None and seen not in chain:
        chain.append(seen)
        seen = getattr(seen, "original_exception", None) or seen.__cause__ or seen.__context__
    for cause in chain:
        if isinstance(cause, ssl.SSLError):
            return TLS_FAILED
        if isinstance(cause, ConnectionRefusedError):
            return REFUSED
        if isinstance(cause, (socket.timeout, TimeoutError)):
            return TIMED_OUT
        if isinstance(cause, (socket.gaierror, OSError)) and not isinstance(cause, ConnectionError):
            return UNREACHABLE
    number = error.args[0] if error.args and isinstance(error.args[0], int) else 0
    if number in ER.LOGIN_ERRORS:
        return LOGIN_FAILED
    if number == ER.SSL_CONNECTION:
        return TLS_FAILED
    # A connection closed before the login completes indicates a server that is stopping or starting.
    broke = number in ER.CONNECTION_LOST or any(isinstance(cause, ConnectionError) for cause in chain)
    return REFUSED if broke else FAILED


def _dial(host: str, port: int, within: float) -> socket.socket:
    """Open a TCP connection, rejecting a self-connection.

    If nothing listens on a local port and the kernel picks that same port as the source port (33062 is in the ephemeral
    range), TCP connects the socket to itself. Whether kept open or closed normally (TIME_WAIT), that socket would stop
    mysqld from binding the port for a minute. It is therefore reset at once and reported as a refused connection.

    :raises pymysql.err.OperationalError: in the form that PyMySQL raises it.
    """
    try:
        dialled = socket.create_connection((host, port), within)
        if dialled.getsockname()[:2] == dialled.getpeername()[:2]:
            dialled.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            dialled.close()
            raise ConnectionRefusedError(errno.ECONNREFUSED, "nothing is listening on that port")
    except OSError as error:
        failed = pymysql.err.OperationalError(ER.CONN_HOST, f"Can't connect to MySQL server on {host!r} ({error})")
        failed.original_exception = error  # type: ignore[attr-defined]
        raise failed from error
    dialled.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    dialled.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
    return dialled


def _require_pymysql() -> None:
    """Check that a supported version of PyMySQL is installed.

    :raises HaError: ``pymysql_missing``, ``pymysql_too_old``.
    """
    if PYMYSQL_IMPORT_ERROR:
        raise HaError(
            "pymysql_missing",
            "PyMySQL is not installed for this Python interpreter",
            next_step="Install python3-pymysql (and python3-cryptography) on that host.",
        )
    # __version__ imitates that of mysqlclient.
    installed = tuple(pymysql.VERSION[:3])
    if installed < OLDEST_PYMYSQL:
        found, required = (".".join(map(str, version)) for version in (installed, OLDEST_PYMYSQL))
        raise HaError(
            "pymysql_too_old",
            f"this Python interpreter has PyMySQL {found}, but {required} or later is required",
            next_step="Install a newer PyMySQL on that host. On RHEL 8 and 9, install python3.12-PyMySQL and"
            " python3.12-cryptography, and set ansible_python_interpreter to /usr/bin/python3.12.",
        )


class Session:
    """A MySQL connection: call ``Session.connect``, then ``query`` or ``execute``, then ``close``.

    Several threads may share it. Statements are serialized, because PyMySQL would mix up concurrent responses. A
    statement waits for the connection to be free; ``when_idle`` skips the statement instead.
    """

    def __init__(self, connection: Any, name: str, version: str, batches: bool = False) -> None:
        self._batches = batches
        self._connection = connection
        self._statement_lock = threading.Lock()
        self._connect_again: Optional[Callable[[], Session]] = None
        self.name = name
        self.version = version
        self.dialect: Optional[dialect.Dialect] = None

    @classmethod
    def connect(
        cls,
        name: str,
        host: str,
        port: int,
        login: Login,
        *,
        within: float,
        settings: Optional[Mapping[str, Any]] = None,
        program: str = PROGRAM,
        sock: Optional[socket.socket] = None,
        context: Optional[ssl.SSLContext] = None,
        batches: bool = False,
    ) -> Session:
        """Open a connection and set the session variables that all statements rely on (``session_variables``).

        :param within: timeout in seconds for connecting and logging in.
        :param settings: additional or overriding session variables, for example ``{"wait_timeout": 4}``.
        :param program: the ``program_name`` connection attribute.
        :param sock: a socket that is already connected to the server; it is closed on failure.
        :param context: a TLS context to use instead of building one from the login; for callers with many connections.
        :param batches: let ``batch`` use one round trip. Never set it for a connection that runs a user's SQL: one
            string could then hold several statements.
        :raises ConnectFailed: with ``kind``, which is ``not_supported`` for an unsupported server.
        """
        _require_pymysql()
        attempt = functools.partial(
            cls._connect_once, name, host, port, login, within, settings, program, sock, context, batches
        )
        try:
            return attempt()
        except ConnectFailed as error:
            is_full = login.unix_socket and error.errno == ER.CON_COUNT
            session = _connect_to_full_server(login.unix_socket, attempt, float(within)) if is_full else None
            if session is None:
                raise
            return session

    @classmethod
    def _connect_once(
        cls,
        name: str,
        host: str,
        port: int,
        login: Login,
        within: float,
        settings: Optional[Mapping[str, Any]],
        program: str,
        sock: Optional[socket.socket],
        context: Optional[ssl.SSLContext],
        batches: bool,
    ) -> Session:
        arguments: dict[str, Any] = {
            "user": login.user,
            # PyMySQL would encode a str as latin1, but the server hashed the password as UTF-8.
            "password": login.password.encode("utf-8"),
            "connect_timeout": max(within, 0.001),
            "read_timeout": max(within, 0.001),
            "write_timeout": max(within, 0.001),
            "charset": "utf8mb4",
            # PyMySQL would trust the handshake, which reports ON whatever value the session inherits.
            "autocommit": None,
            "cursorclass": pymysql.cursors.DictCursor,
            "program_name": program,
            "client_flag": _MULTI_STATEMENTS if batches else 0,
        }
        if login.unix_socket:
            # PyMySQL 1.2 prefers TLS even on a socket, and loads the system's CA certificates for each connection.
            arguments.update(unix_socket=login.unix_socket, ssl_disabled=not login.ca)
        else:
            arguments.update(host=host, port=port)
            if context is not None:
                arguments["ssl"] = context
            elif login.ca:
                arguments.update(
                    ssl_ca=login.ca,
                    ssl_cert=login.cert or None,
                    ssl_key=login.key or None,
                    ssl_verify_cert=True,
                    ssl_verify_identity=True,
                )
        evidence = {"member": name, "host": host, "port": port, "user": login.user, "ca": login.ca}
        connection = None
        try:
            if not (login.unix_socket or login.ca or context):
                arguments["ssl"] = tls.unverified_context(login.cert, login.key)
            connection = _Connection(defer_connect=True, **arguments)
            attributes = {KNOWS_WITNESSES: "1", VERSION_ATTRIBUTE: VERSION}
            connection._connect_attrs.update(attributes)  # type: ignore[attr-defined]
            if sock is None and not login.unix_socket:
                sock = _dial(host, port, arguments["connect_timeout"])
            connection.connect(sock)
        except (pymysql.err.MySQLError, OSError, RuntimeError) as error:
            # After a failed login, PyMySQL 1.0 leaves the TLS socket open until the garbage collector finds it.
            if connection is not None:
                connection._force_close()  # type: ignore[attr-defined]
            kind, text = _kind_of(error), _text(error)
            number = error.args[0] if error.args and isinstance(error.args[0], int) else 0
            is_local_root = login.unix_socket and login.user == "root" and not login.password
            if is_local_root and number in (ER.ACCESS_DENIED, ER.ACCESS_DENIED_NO_PASSWORD):
                local_login = dataclasses.replace(login, user=LOCAL_USER)
                try:
                    session = cls._connect_once(
                        name, host, port, local_login, within, settings, program, None, None, False
                    )
                except ConnectFailed as second:
                    # Otherwise report root's error: that is the one an operator can fix.
                    if second.errno == ER.CON_COUNT:
                        raise
                else:
                    return session
            # An unsupported server usually fails at login or TLS, after its handshake has revealed its version.
            greeting_version = str(getattr(connection, "server_version", ""))
            problem = dialect.unsupported(greeting_version, "") if greeting_version else None
            if problem:
                kind, text, evidence["version"] = NOT_SUPPORTED, problem, greeting_version
            raise ConnectFailed(
                kind,
                f"{name} ({host}:{port}): {text}",
                errno=number,
                evidence=dict(evidence, errno=number),
                next_step=NEXT_STEP[kind],
            ) from error
        session = cls(connection, name, str(connection.get_server_info()), batches)  # type: ignore[no-untyped-call]
        session._connect_again = lambda: cls.connect(name, host, port, login, within=float(within), context=context)
        try:
            problem = dialect.unsupported(session.version, "")
            if problem:
                raise ConnectFailed(
                    NOT_SUPPORTED,
                    f"{name} ({host}:{port}): {problem}",
                    evidence=dict(evidence, version=session.version),
                    next_step=NEXT_STEP[NOT_SUPPORTED],
                )
            session.execute(*session_variables.statement(settings or {}), within=within)
        except HaError as error:
            session.close()
            if isinstance(error, StatementFailed) and error.errno in EXPIRED:
                raise ConnectFailed(
                    LOGIN_FAILED,
                    error.message,
                    errno=error.errno,
                    evidence=dict(evidence, errno=error.errno),
                    next_step=NEXT_STEP[LOGIN_FAILED],
                ) from error
            raise
        return session

    @property
    def usable(self) -> bool:
        return self._connection is not None and self._connection.open

    @property
    def thread_id(self) -> int:
        """Return the server's ID of this connection, for ``KILL QUERY`` from another connection."""
        return int(self._connection.thread_id())

    def query(self, sql: str, values: Sequence[Any] = (), *, within: float, secret: bool = False) -> list[Row]:
        """Run one statement and return its rows, with JSON-compatible values.

        :param within: seconds from sending the statement until the connection is closed. The same limit applies to the
            wait for another thread's statement. A ``StallTimeout`` starts again whenever the statement makes progress.
        :param secret: the bound values contain a secret, so the server's error message, which may quote the statement,
            is suppressed.
        :raises StatementFailed: ``sql_error`` with ``errno``; ``deadline_exceeded`` or ``connection_lost`` if there is
            no response, in which case the outcome is unknown. If the wait for another thread times out, the code is
            ``deadline_exceeded``, nothing was sent, and the connection is still ``usable``.
        """
        with self._exclusive(sql, within):
            return self._query(sql, values, within, secret)

    def batch(self, statements: Sequence[Statement], *, within: float, secret: bool = False) -> list[list[Row]]:
        """Run statements in order until one fails, and return the rows of each. Otherwise like ``query``.

        :param secret: the first statement has a secret. It must be the first: the server shows what it has not parsed.
        """
        results: list[list[Row]] = []
        deadline = Deadline(within)
        try:
            with self._exclusive(statements[0][0], within):
                if self._batches:
                    self._send_together(statements, results, within, secret)
                else:
                    for sql, values in statements:
                        results.append(self._query(sql, values, deadline.for_polling, secret and not results))
        except StatementFailed as error:
            error.completed = results
            raise
        return results

    def _send_together(
        self, statements: Sequence[Statement], results: list[list[Row]], within: float, secret: bool
    ) -> None:
        connection = self._ready(within)
        started = time.monotonic()
        try:
            with connection.cursor() as cursor:
                cursor.execute(";\n".join(cursor.mogrify(sql, tuple(values) or None) for sql, values in statements))
                results.append(_to_json_rows(cursor.fetchall()))
                while cursor.nextset():
                    results.append(_to_json_rows(cursor.fetchall()))
        except (pymysql.err.MySQLError, OSError) as error:
            sql, secret = statements[len(results)][0], secret and not results
            raise self._failure(error, sql, time.monotonic() - started, within, secret) from (None if secret else error)

    def query_exact(self, sql: str, *, within: float, most: int) -> RawResult:
        """Run a query like ``query``, but return raw values for comparison, and keep at most ``most`` rows in memory.

        :param within: timeout in seconds for the whole result, including the discarded rows.
        """
        rows: list[tuple[Any, ...]] = []

        def take(row: tuple[Any, ...]) -> None:
            if len(rows) <= most:
                rows.append(row)

        columns = self.each_row(sql, take, within=within)
        return RawResult(columns, tuple(rows[:most]), len(rows) > most)

    def each_row(self, sql: str, take: Callable[[tuple[Any, ...]], None], *, within: float) -> tuple[str, ...]:
        """Run a query like ``query``, and stream its rows, with raw values, to ``take``.

        :param take: called for each row. If it raises, the caller must close the session.
        :param within: timeout in seconds for the whole result.
        :returns: the column names.
        """
        with self._exclusive(sql, within):
            return self._each_row(sql, take, within)

    @contextmanager
    def _exclusive(self, sql: str, within: float) -> Iterator[None]:
        if not self._statement_lock.acquire(timeout=max(within, 0.001)):
            raise StatementFailed(
                "deadline_exceeded",
                f"{self.name}: waited {within:g} s for another statement of this run; nothing was sent",
                evidence={"member": self.name, "statement": sql},
                next_step="Check the server's status again.",
            )
        try:
            if self._connect_again is not None and self._is_watched(within):
                with stall_watch.watched(self._ready(within).thread_id(), within, self._connect_again, self.abort):
                    yield
            else:
                yield
        finally:
            self._statement_lock.release()

    def _is_watched(self, within: float) -> bool:
        return isinstance(within, StallTimeout) and self._connect_again is not None

    def when_idle(self, sql: str, values: Sequence[Any] = (), *, within: float) -> Optional[list[Row]]:
        """Run a query like ``query``; if another thread is using the connection, send nothing and return ``None``."""
        if not self._statement_lock.acquire(blocking=False):
            return None
        try:
            return self._query(sql, values, within, False)
        finally:
            self._statement_lock.release()

    def _ready(self, within: float) -> Any:
        """Return the connection with its read and write timeouts set to ``within`` seconds."""
        # Another thread may close the session concurrently, so check and use the same reference.
        connection = self._connection
        if connection is None or not connection.open:
            raise StatementFailed(
                "connection_lost",
                f"{self.name}: the connection is closed",
                evidence={"member": self.name},
                next_step="Check the server's status again before making any change.",
            )
        # PyMySQL accepts timeouts only at connect time, but reads these attributes before every packet.
        connection._read_timeout = None if self._is_watched(within) else max(within, 0.001)
        connection._write_timeout = max(within, 0.001)
        return connection

    def _query(self, sql: str, values: Sequence[Any], within: float, secret: bool) -> list[Row]:
        connection = self._ready(within)
        started = time.monotonic()
        try:
            with connection.cursor() as cursor:
                cursor.execute(sql, tuple(values) or None)
                rows = cursor.fetchall()
        except (pymysql.err.MySQLError, OSError) as error:
            raise self._failure(error, sql, time.monotonic() - started, within, secret) from (None if secret else error)
        return _to_json_rows(rows)

    def _each_row(self, sql: str, take: Callable[[tuple[Any, ...]], None], within: float) -> tuple[str, ...]:
        connection = self._ready(within)
        started = time.monotonic()
        cursor = connection.cursor(pymysql.cursors.SSCursor)
        try:
            cursor.execute(sql)
            columns = tuple(str(column[0]) for column in cursor.description or ())
            while True:
                row = cursor.fetchone()
                if row is None:
                    break
                take(row)
                if self._is_watched(within):
                    continue
                # The read timeout applies to each packet, so enforce the overall deadline here.
                left = within - (time.monotonic() - started)
                if left <= 0:
                    raise TimeoutError("timed out reading the result set")
                connection._read_timeout = left
            cursor.close()
        except (pymysql.err.MySQLError, OSError) as error:
            raise self._failure(error, sql, time.monotonic() - started, within, False) from error
        finally:
            # Otherwise the discarded cursor would try to read its remaining rows from a closed connection.
            if cursor._result is not None:
                cursor._result.unbuffered_active = False
        return columns

    def execute(self, sql: str, values: Sequence[Any] = (), *, within: float, secret: bool = False) -> None:
        """Run one statement and discard its rows. Raises the same errors as ``query``."""
        self.query(sql, values, within=within, secret=secret)

    def one(self, sql: str, values: Sequence[Any] = (), *, within: float) -> Row:
        """Return the first row, or an empty dict."""
        rows = self.query(sql, values, within=within)
        return rows[0] if rows else {}

    def _failure(self, error: Exception, sql: str, took: float, within: float, secret: bool) -> StatementFailed:
        number = error.args[0] if error.args and isinstance(error.args[0], int) else 0
        evidence = {"member": self.name, "statement": sql, "errno": number, "took_ms": round(took * 1000, 1)}
        lost = number in ER.CONNECTION_LOST or number == 0 or isinstance(error, OSError)
        if not lost:
            text = f"error {number}" if secret else _text(error)
            return StatementFailed(
                "sql_error",
                f"{self.name}: {text}",
                errno=number,
                evidence=evidence,
                next_step="See the server's error log.",
            )
        self.close()
        if took >= within * 0.9:
            return StatementFailed(
                "deadline_exceeded",
                f"{self.name}: no response within {total_timeout(within):g} s",
                evidence=evidence,
                next_step="The statement's outcome is unknown: check the server's status again.",
            )
        return StatementFailed(
            "connection_lost",
            f"{self.name}: the connection was lost",
            errno=number,
            evidence=evidence,
            next_step="The statement's outcome is unknown: check the server's status again.",
        )

    @property
    def certificate_expiry(self) -> Optional[float]:
        """Return when the server's certificate expires, in epoch seconds; None unless it was verified."""
        connected = getattr(self._connection, "_sock", None)
        found = connected.getpeercert() if isinstance(connected, ssl.SSLSocket) else None
        return ssl.cert_time_to_seconds(str(found["notAfter"])) if found else None

    def take_socket(self) -> socket.socket:
        """Detach and return the socket, for a caller that speaks the MySQL protocol itself. This closes the session.

        :raises StatementFailed: ``connection_lost``.
        """
        connection, self._connection = self._connection, None
        if connection is None or not connection.open:
            raise StatementFailed("connection_lost", f"{self.name}: the connection is closed")
        # PyMySQL closes whatever these attributes hold when its connection is finalized.
        taken: socket.socket = connection._sock
        connection._sock = connection._rfile = None
        return taken

    def abort(self) -> None:
        """Cut the connection from any thread, which also ends a statement's wait. ``close`` would wait for that."""
        if (connected := getattr(self._connection, "_sock", None)) is not None:
            with suppress(OSError):
                # The method of a TLS socket would first turn off the encryption.
                socket.socket.shutdown(connected, socket.SHUT_RDWR)

    def close(self) -> None:
        """Close the connection immediately, without sending COM_QUIT, which could block."""
        connection, self._connection = self._connection, None
        if connection is not None and connection.open:
            connection._force_close()


def _connect_to_full_server(unix_socket: str, connect: Callable[[], Session], within: float) -> Optional[Session]:
    """Connect through the socket with MySQL's reserved connection. Return None if that is not possible."""

    def attempt() -> Optional[Session]:
        try:
            return connect()
        except ConnectFailed as error:
            if error.errno != ER.CON_COUNT:
                raise
            return None

    with reserved_connection.admin_access(unix_socket, within=within) as access:
        if access is None:
            return None
        login = Login(access.user, access.password, ca=access.ca)
        try:
            admin = Session.connect("this server", access.host, access.port, login, within=within)
        except HaError:
            return None
        with closing(admin), suppress(StatementFailed):
            return reserved_connection.take(admin, attempt, within=within)
    return None


def _text(error: Exception) -> str:
    if len(error.args) >= 2:
        return f"{error.args[1]} ({error.args[0]})"
    return str(error) or type(error).__name__


def get_dialect(session: Session, *, within: float) -> dialect.Dialect:
    """Return the server's dialect.

    It is queried if no state has been read through this session yet, for example after a reconnect.
    """
    if session.dialect is None:
        rows = session.query(
            "SELECT LOWER(VARIABLE_NAME) AS name FROM performance_schema.global_variables"
            " WHERE VARIABLE_NAME LIKE 'rpl\\_semi\\_sync\\_%'",
            within=within,
        )
        session.dialect = dialect.probe(session.version, {str(row["name"]): "" for row in rows})
    return session.dialect
