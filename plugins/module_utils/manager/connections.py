# SPDX-License-Identifier: BSD-2-Clause
"""Non-blocking connections to all members of all clusters, polled from one thread.

No step of connecting can block other connections. The TCP connect and the wait for the server greeting are events of
the loop, so a host that is down or hangs costs no thread; only DNS lookups and logins run in a few worker threads.
After login this module owns the socket: a poll is one write, and one response that is read when it arrives.

* A member that misses the deadline is ``timed_out`` for this tick. A late response is discarded, and only then is the
  member queried again, so a response is never attributed to a later query.
* A deadline expires only after all data received by then has been read, so a process that was suspended still finds the
  responses.
* A broken connection wakes the loop immediately, and again when the result of the reconnect is known. This detects a
  mysqld exit within milliseconds.
* No round starts while a new member's first connection attempt is under way: it would report that member unreachable.
"""

from __future__ import annotations

import collections
import concurrent.futures
import dataclasses
import errno
import functools
import heapq
import ipaddress
import itertools
import os
import selectors
import socket
import ssl
import time
from typing import Any, Callable, Mapping, Optional, Sequence, Union

from ..errors import HaError
from ..mysql_errors import ER
from ..server import dialect, witness
from ..server.administrators import read_administrators
from ..server.session import ConnectFailed, Login, Session
from ..server.state import FAILED, LOGIN_FAILED, NOT_SUPPORTED, REFUSED, TIMED_OUT, TLS_FAILED, UNREACHABLE, Member
from . import probe, protocol
from .sample import PollFailure, Sample

REACH_SECONDS = 1.0
"""Timeout for the TCP connect, and again for the server greeting. A healthy host needs a few milliseconds."""

LOGIN_SECONDS = 3.0
"""Timeout for TLS and login in a worker. A loaded server or a full password hash can be slow."""

FIRST_ATTEMPT_SECONDS = 2 * REACH_SECONDS + LOGIN_SECONDS
"""How long a cluster's first round waits for the first attempts. A cluster that is being polled waits less."""

RETRY_SECONDS = 1.0
"""Interval between the starts of two connection attempts to a member."""

RETRY_REFUSED_LOGIN_SECONDS = 10.0
"""Retry interval after a login, certificate or version error: these persist, and servers lock accounts."""

STUCK_SECONDS = 3.0
"""Time to wait for a late response before the connection is closed."""

RESOLVE_AGAIN_SECONDS = 60.0
"""Lifetime of a cached DNS result. The old addresses stay in use during the new lookup."""

WORKERS = 8

# Server-side limits on the load that a manager session can cause.
SETTINGS = {"wait_timeout": 30, "lock_wait_timeout": 1, "max_execution_time": 2000}

_IN_PROGRESS = (0, errno.EINPROGRESS, errno.EWOULDBLOCK)
_REFUSED = (errno.ECONNREFUSED, errno.ECONNRESET)

_SEMI_SYNC = (
    "SELECT LOWER(VARIABLE_NAME) AS name FROM performance_schema.global_variables"
    " WHERE VARIABLE_NAME LIKE 'rpl\\_semi\\_sync\\_%'"
)


@dataclasses.dataclass(frozen=True)
class Target:
    """A member to poll, and the login to use."""

    member: Member
    login: Login


@dataclasses.dataclass(frozen=True)
class Established:
    """An established connection: its socket, the query packet to send in each tick, and its detailed form."""

    sock: socket.socket
    question: bytes
    detailed: bytes = b""


LogIn = Callable[[Target, socket.socket], Established]


@functools.lru_cache(maxsize=100)
def _context(ca: str, cert: str, key: str, _changed: float) -> ssl.SSLContext:
    """Return an SSL context shared by all connections with the same files, so certificates are loaded only once."""
    context = ssl.create_default_context(cafile=ca)
    # The certificates that MySQL generates fail the strict verification of Python 3.13.
    context.verify_flags &= ~getattr(ssl, "VERIFY_X509_STRICT", 0)
    if cert:
        context.load_cert_chain(cert, key or None)
    return context


def log_in(target: Target, sock: socket.socket) -> Established:
    """Negotiate TLS, log in and build the poll query for this server's version. Runs in a worker.

    :raises HaError: ``ConnectFailed`` with its kind, or ``StatementFailed``.
    """
    login, member = target.login, target.member
    try:
        context = _context(login.ca, login.cert, login.key, os.stat(login.ca).st_mtime) if login.ca else None
    except (OSError, ssl.SSLError) as error:
        sock.close()
        raise ConnectFailed(TLS_FAILED, f"{member.name}: {login.ca}: {error}") from error
    session = Session.connect(
        member.name,
        member.host,
        member.port,
        login,
        within=LOGIN_SECONDS,
        settings=SETTINGS,
        program="lossless.mysql_ha manager",
        sock=sock,
        context=context,
    )
    try:
        if witness.is_witness(session):
            asked, detailed = protocol.query(probe.WITNESS_STATEMENT), b""
        else:
            names = {str(row["name"]): "" for row in session.query(_SEMI_SYNC, within=LOGIN_SECONDS)}
            trusted = read_administrators(session, within=LOGIN_SECONDS)
            statement = functools.partial(probe.statement, dialect.probe(session.version, names), names.keys(), trusted)
            asked, detailed = protocol.query(statement()), protocol.query(statement(detailed=True))
        taken = session.take_socket()
    finally:
        session.close()
    return Established(taken, asked, detailed)


# --- events ----------------------------------------------------------------------------------------------------------
@dataclasses.dataclass(frozen=True)
class Round:
    """The results of one completed poll of one cluster."""

    cluster: str
    asked_at: float
    ended_at: float
    answers: Mapping[str, Union[Sample, PollFailure]]


@dataclasses.dataclass(frozen=True)
class ConnectionChanged:
    """A connection of this cluster changed state: poll the cluster now."""

    cluster: str
    member: str
    why: str


Event = Union[Round, ConnectionChanged]


# --- connection state ------------------------------------------------------------------------------------------------
_IDLE, _RESOLVING, _CONNECTING, _GREETING, _LOGGING_IN, _READY = range(6)


class _OpenRound:
    """A polling round in progress."""

    def __init__(self, cluster: str, asked_at: float) -> None:
        self.cluster = cluster
        self.asked_at = asked_at
        self.waiting = 0
        self.answers: dict[str, Union[Sample, PollFailure]] = {}


class _Link:
    """One member's connection. ``token`` invalidates the timers and workers of earlier attempts."""

    def __init__(self, cluster: str, target: Target) -> None:
        self.cluster = cluster
        self.target = target
        self.name = target.member.name
        self.state = _IDLE
        self.token = 0
        self.sock: Optional[socket.socket] = None
        self.question = self.detailed = b""
        self.asked_details = False
        self.parser = protocol.AnswerParser()
        self.reader = probe.Reader(self.name)
        self.asked: Optional[_OpenRound] = None
        self.asked_at = 0.0
        self.pending = False
        self.failure = (TIMED_OUT, f"{self.name}: connecting", 0)
        self.broke = False
        self.attempt_at = 0.0
        self.turn = 0
        self.awaited_until = 0.0


class Links:
    """All connections. Single-threaded, except for ``wake``. Tests can replace ``log_in``."""

    def __init__(self, *, log_in: LogIn = log_in, clock: Callable[[], float] = time.monotonic) -> None:
        self._log_in = log_in
        self._clock = clock
        self._selector = selectors.DefaultSelector()
        self._workers = concurrent.futures.ThreadPoolExecutor(WORKERS, thread_name_prefix="login")
        self._done: collections.deque[tuple[_Link, int, concurrent.futures.Future[Any]]] = collections.deque()
        self._wakeup_reader, self._wakeup_writer = socket.socketpair()
        for end in (self._wakeup_reader, self._wakeup_writer):
            end.setblocking(False)
        self._selector.register(self._wakeup_reader, selectors.EVENT_READ, None)
        self._clusters: dict[str, list[_Link]] = {}
        self._open: dict[str, _OpenRound] = {}
        self._timers: list[tuple[float, int, Union[_Link, _OpenRound], int]] = []
        self._count = itertools.count()
        self._events: list[Event] = []
        self._addresses: dict[str, tuple[float, list[Any]]] = {}

    # --- public methods ----------------------------------------------------------------------------------------------
    def set(self, cluster: str, targets: Sequence[Target]) -> None:
        """Set the members to poll for a cluster, keeping the connections to unchanged ones."""
        existing = {link.target: link for link in self._clusters.get(cluster, [])}
        awaited_until = self._clock() + (REACH_SECONDS if existing else FIRST_ATTEMPT_SECONDS)
        links = []
        for target in targets:
            link = existing.pop(target, None)
            if link is None:
                link = _Link(cluster, target)
                link.awaited_until = awaited_until
                self._attempt(link)
            links.append(link)
        for link in existing.values():
            self._drop(link)
        self._forget_round(cluster)
        if links:
            self._clusters[cluster] = links
        else:
            self._clusters.pop(cluster, None)

    def _forget_round(self, cluster: str) -> None:
        """Abandon the cluster's current round; its outstanding responses count as late."""
        if self._open.pop(cluster, None) is not None:
            for link in self._clusters.get(cluster, []):
                link.asked = None

    def ask(self, cluster: str, deadline: float) -> bool:
        """Start a polling round. Return False if one is already in progress, or a new member is still connecting.

        :param deadline: seconds to wait for the responses.
        """
        now = self._clock()
        if cluster in self._open or any(now < link.awaited_until for link in self._clusters.get(cluster, ())):
            return False
        opened = _OpenRound(cluster, now)
        self._open[cluster] = opened
        for link in self._clusters.get(cluster, ()):
            if link.state == _READY and not link.pending and self._send(link):
                link.asked, link.asked_at, link.pending = opened, now, True
                opened.waiting += 1
            elif link.state == _READY and link.pending:
                self._record_failure(
                    opened, link, TIMED_OUT, f"{link.name}: the previous query is still pending", 0, now
                )
            else:
                self._record_failure(opened, link, *link.failure, now)
        if opened.waiting:
            self._schedule(now + deadline, opened, 0)
        else:
            self._finish(opened, now)
        return True

    def poll(self, until: float) -> list[Event]:
        """Wait for I/O or a timer, at most until ``until``, handle it and return the resulting events."""
        now = self._clock()
        if not self._events:
            first = self._timers[0][0] if self._timers else until
            ready = self._selector.select(max(min(first, until) - now, 0.0))
        else:
            ready = self._selector.select(0)
        for key, _mask in ready:
            if key.data is None:
                self._drain_wakeups()
            else:
                self._on_ready(key.data)
        while self._done:
            self._on_done(*self._done.popleft())
        # Fire only timers that were due before the sockets were read, so all data received by then has been seen.
        while self._timers and self._timers[0][0] <= now:
            _when, _number, what, token = heapq.heappop(self._timers)
            if isinstance(what, _OpenRound):
                self._expire(what)
            elif what.token == token:
                self._on_timer(what)
        events, self._events = self._events, []
        return events

    def wake(self) -> None:
        """Make ``poll`` return. Safe to call from any thread and from a signal handler."""
        try:
            self._wakeup_writer.send(b"\0")
        except OSError:
            return  # a wake-up is already pending, or the loop has ended

    def close(self) -> None:
        for links in self._clusters.values():
            for link in links:
                self._drop(link)
        self._clusters.clear()
        self._workers.shutdown(wait=False)
        self._selector.close()
        self._wakeup_reader.close()
        self._wakeup_writer.close()

    # --- rounds ------------------------------------------------------------------------------------------------------
    def _record_failure(
        self, opened: _OpenRound, link: _Link, kind: str, message: str, number: int, now: float
    ) -> None:
        opened.answers[link.name] = PollFailure(link.name, opened.asked_at, now, kind, message, number)

    def _expire(self, opened: _OpenRound) -> None:
        if self._open.get(opened.cluster) is not opened:
            return
        now = self._clock()
        for link in self._clusters.get(opened.cluster, ()):
            if link.asked is opened:
                link.asked = None
                self._record_failure(opened, link, TIMED_OUT, f"{link.name}: query timed out", 0, now)
        self._finish(opened, now)

    def _finish(self, opened: _OpenRound, now: float) -> None:
        del self._open[opened.cluster]
        self._events.append(Round(opened.cluster, opened.asked_at, now, opened.answers))

    def _answered(self, link: _Link, answer: Union[Sample, PollFailure], now: float) -> None:
        opened, link.asked = link.asked, None
        if opened is None:
            return  # late response: discard it
        opened.answers[link.name] = answer
        opened.waiting -= 1
        if not opened.waiting:
            self._finish(opened, now)

    def _send(self, link: _Link, *, details: bool = True) -> bool:
        """Send the poll query and return whether that worked. It fits the buffer: nothing else is in flight."""
        sock = link.sock
        if sock is None:
            return False
        link.asked_details = details and bool(link.detailed) and link.reader.takes_details(self._clock())
        question = link.detailed if link.asked_details else link.question
        try:
            sent = sock.send(question)
        except (OSError, ValueError) as error:
            self._broken(link, str(error))
            return False
        if sent < len(question):
            self._broken(link, "the query did not fit into the socket buffer")
            return False
        return True

    def _read(self, link: _Link) -> None:
        sock = link.sock
        if sock is None:
            return
        while True:
            try:
                data = sock.recv(65536)
            except (BlockingIOError, ssl.SSLWantReadError, ssl.SSLWantWriteError):
                return
            except (OSError, ValueError) as error:
                self._broken(link, str(error))
                return
            if not data:
                self._broken(link, "the server closed it")
                return
            now = self._clock()
            try:
                answer = link.parser.feed(data)
                if answer is not None:
                    self._on_answer(link, answer, now)
            except ValueError as error:
                self._broken(link, str(error))
                return
            if link.sock is not sock or not (isinstance(sock, ssl.SSLSocket) and sock.pending()):
                return

    def _on_answer(self, link: _Link, answer: protocol.Answer, now: float) -> None:
        """Handle a complete response.

        :raises ValueError: no query was pending, or the response is not a sample.
        """
        if not link.pending:
            raise ValueError(answer.message if isinstance(answer, protocol.Failed) else "unsolicited response")
        if isinstance(answer, protocol.Failed) and link.asked_details and answer.errno != ER.SERVER_SHUTDOWN:
            self._send(link, details=False)  # failure detection does not depend on the details
            return
        link.pending = False
        if isinstance(answer, protocol.Failed):
            silence = PollFailure(link.name, link.asked_at, now, FAILED, f"{link.name}: {answer.message}", answer.errno)
            self._answered(link, silence, now)
            if answer.errno == ER.UNKNOWN_SYSTEM_VARIABLE:
                raise ValueError("the server's plugins have changed")
            return
        self._answered(link, link.reader.read(answer, link.asked_at, now), now)

    # --- connections -------------------------------------------------------------------------------------------------
    def _schedule(self, when: float, what: Union[_Link, _OpenRound], token: int) -> None:
        heapq.heappush(self._timers, (when, next(self._count), what, token))

    def _set_state(self, link: _Link, state: int, within: Optional[float] = None) -> None:
        link.state = state
        link.token += 1
        if within is not None:
            self._schedule(self._clock() + within, link, link.token)

    def _close(self, link: _Link) -> None:
        sock, link.sock = link.sock, None
        if sock is not None:
            self._unregister(sock)
            sock.close()
        link.parser = protocol.AnswerParser()
        link.pending = False

    def _unregister(self, sock: socket.socket) -> None:
        if sock in self._selector.get_map():
            self._selector.unregister(sock)

    def _drop(self, link: _Link) -> None:
        self._close(link)
        self._set_state(link, _IDLE)

    def _broken(self, link: _Link, why: str) -> None:
        """Report the loss of an established connection and reconnect as soon as possible."""
        self._close(link)
        link.failure = (TIMED_OUT, f"{link.name}: connection lost ({why}); reconnecting", 0)
        link.broke = True
        now = self._clock()
        if link.asked is not None:
            self._answered(link, PollFailure(link.name, link.asked_at, now, *link.failure), now)
        self._events.append(ConnectionChanged(link.cluster, link.name, why))
        if now - link.attempt_at >= RETRY_SECONDS:
            self._attempt(link)
        else:
            self._set_state(link, _IDLE, RETRY_SECONDS - (now - link.attempt_at))

    def _failed(self, link: _Link, kind: str, message: str, number: int = 0) -> None:
        """Record a failed connection attempt and schedule the next one."""
        self._close(link)
        link.failure, link.awaited_until = (kind, message, number), 0.0
        if link.broke:
            link.broke = False
            self._events.append(ConnectionChanged(link.cluster, link.name, message))
        persistent = kind in (LOGIN_FAILED, TLS_FAILED, NOT_SUPPORTED)
        pause = RETRY_REFUSED_LOGIN_SECONDS if persistent else RETRY_SECONDS
        self._set_state(link, _IDLE, max(link.attempt_at + pause - self._clock(), RETRY_SECONDS / 10))

    def _attempt(self, link: _Link) -> None:
        link.attempt_at = self._clock()
        host = link.target.member.host
        found = self._addresses_of(host, link.target.member.port)
        if found:
            self._connect(link, found[link.turn % len(found)])
        else:
            self._set_state(link, _RESOLVING)
            self._submit(link, functools.partial(self._resolve, host, link.target.member.port))

    def _addresses_of(self, host: str, port: int) -> list[Any]:
        try:
            family = socket.AF_INET6 if ipaddress.ip_address(host).version == 6 else socket.AF_INET
        except ValueError:
            at, found = self._addresses.get(host, (0.0, []))
            if found and self._clock() - at > RESOLVE_AGAIN_SECONDS:
                self._addresses[host] = (self._clock(), found)
                self._workers.submit(self._resolve, host, port)
            return [(kind, (address[0], port, *address[2:])) for kind, address in found]
        return [(family, (host, port))]

    def _resolve(self, host: str, port: int) -> None:
        """Resolve a host name. Runs in a worker.

        :raises OSError: the name does not resolve.
        """
        found = socket.getaddrinfo(host, port, type=socket.SOCK_STREAM)
        self._addresses[host] = (self._clock(), [(entry[0], entry[4]) for entry in found])

    def _connect(self, link: _Link, place: Any) -> None:
        family, address = place
        try:
            sock = socket.socket(family, socket.SOCK_STREAM)
            sock.setblocking(False)
            sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            sock.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
            number = sock.connect_ex(address)
        except OSError as error:
            self._failed(link, UNREACHABLE, f"{link.name}: {error.strerror or error}", error.errno or 0)
            return
        link.sock = sock
        if number not in _IN_PROGRESS:
            self._on_connect_error(link, number)
            return
        self._selector.register(sock, selectors.EVENT_WRITE, link)
        self._set_state(link, _CONNECTING, REACH_SECONDS)

    def _on_connect_error(self, link: _Link, number: int) -> None:
        link.turn += 1
        kind = REFUSED if number in _REFUSED else TIMED_OUT if number == errno.ETIMEDOUT else UNREACHABLE
        member = link.target.member
        self._failed(link, kind, f"{link.name} ({member.host}:{member.port}): {os.strerror(number)}", number)

    def _on_ready(self, link: _Link) -> None:
        sock = link.sock
        if sock is None:
            return  # closed while handling an earlier event
        if link.state == _READY:
            self._read(link)
        elif link.state == _CONNECTING:
            number = sock.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR)
            if number:
                self._on_connect_error(link, number)
                return
            self._selector.modify(sock, selectors.EVENT_READ, link)
            self._set_state(link, _GREETING, REACH_SECONDS)
        elif link.state == _GREETING:
            self._selector.unregister(sock)
            link.sock = None
            self._set_state(link, _LOGGING_IN)
            self._submit(link, functools.partial(self._log_in, link.target, sock))

    def _on_timer(self, link: _Link) -> None:
        if link.state == _IDLE:
            self._attempt(link)
        elif link.state in (_CONNECTING, _GREETING):
            link.turn += 1
            what = "no connection" if link.state == _CONNECTING else "no greeting"
            member = link.target.member
            message = f"{link.name} ({member.host}:{member.port}): {what} within {REACH_SECONDS:g} s"
            self._failed(link, TIMED_OUT, message)
        elif link.state == _READY:
            if link.pending and self._clock() - link.asked_at >= STUCK_SECONDS:
                self._broken(link, f"no response within {STUCK_SECONDS:g} s")
            else:
                self._set_state(link, _READY, STUCK_SECONDS)

    # --- workers -----------------------------------------------------------------------------------------------------
    def _submit(self, link: _Link, work: Callable[[], Any]) -> None:
        token = link.token
        future = self._workers.submit(work)

        def on_done(done: concurrent.futures.Future[Any]) -> None:
            self._done.append((link, token, done))
            self.wake()

        future.add_done_callback(on_done)

    def _on_done(self, link: _Link, token: int, done: concurrent.futures.Future[Any]) -> None:
        error = done.exception()
        if link.token != token:
            if error is None and isinstance(done.result(), Established):
                done.result().sock.close()
            return
        if error is not None:
            self._failed(link, *_describe_failure(link, error))
        elif link.state == _RESOLVING:
            found = self._addresses_of(link.target.member.host, link.target.member.port)
            self._connect(link, found[link.turn % len(found)])
        else:
            self._on_logged_in(link, done.result())

    def _on_logged_in(self, link: _Link, opened: Established) -> None:
        sock = opened.sock
        sock.setblocking(False)
        link.sock, link.question, link.detailed = sock, opened.question, opened.detailed
        link.parser = protocol.AnswerParser()
        link.failure = (TIMED_OUT, f"{link.name}: not polled yet", 0)
        self._selector.register(sock, selectors.EVENT_READ, link)
        self._set_state(link, _READY, STUCK_SECONDS)
        self._events.append(ConnectionChanged(link.cluster, link.name, "connected"))
        link.broke, link.awaited_until = False, 0.0

    def _drain_wakeups(self) -> None:
        try:
            while self._wakeup_reader.recv(4096):
                continue
        except BlockingIOError:
            return


def _describe_failure(link: _Link, error: BaseException) -> tuple[str, str, int]:
    """Return the kind, message and errno of a failed attempt. Unexpected errors are reported, never raised."""
    if isinstance(error, ConnectFailed):
        return error.kind, error.message, error.errno
    if isinstance(error, HaError):
        return FAILED, error.message, 0
    if isinstance(error, OSError):
        return UNREACHABLE, f"{link.name} ({link.target.member.host}): {error.strerror or error}", error.errno or 0
    return FAILED, f"{link.name}: {type(error).__name__}: {error}", 0
