# SPDX-License-Identifier: BSD-2-Clause
"""Embedded HTTP server for the services.

It has a bounded number of threads, one deadline for each whole request, and one request per connection. When all
threads are busy, it returns 503.

``Site.answer`` handles the requests. Errors are JSON: ``{code, message, evidence, next_step}``.
"""

from __future__ import annotations

import contextlib
import dataclasses
import hmac
import http
import http.server
import io
import json
import socket
import socketserver
import ssl
import struct
import sys
import threading
import time
from pathlib import Path
from typing import Any, Callable, Iterator, Mapping, Optional, Protocol

from ..errors import HaError

POLL_S = 0.2
"""Interval in seconds at which a listener checks for shutdown."""
READ_S, WRITE_S, DRAIN_S = 5.0, 10.0, 1.0
"""Timeouts in seconds for reading the whole request, sending the reply, and draining an unread body."""
DRAIN_LIMIT = 1 << 20
BODY_LIMIT = 64 * 1024
_NO_LOGIN = 2**32 - 1
JSON = "application/json; charset=utf-8"

HEADERS: Mapping[str, str] = {
    "Cache-Control": "no-store",
    "Cross-Origin-Resource-Policy": "same-origin",
    "Referrer-Policy": "no-referrer",
    "X-Content-Type-Options": "nosniff",
    "X-Frame-Options": "DENY",
}
"""Headers sent with every reply."""

_STATUS: Mapping[str, int] = {
    "request_invalid": 400,
    "token_missing": 401,
    "token_wrong": 401,
    "not_found": 404,
    "method_not_allowed": 405,
    "request_timed_out": 408,
    "request_too_large": 413,
    "defect": 500,
    "too_busy": 503,
}

LogFunction = Callable[[int, str], None]
"""A function that logs one line with a syslog priority."""


@dataclasses.dataclass(frozen=True)
class Request:
    """An HTTP request. ``target``: the raw path and query. ``trusted``: it arrived through the Unix socket.

    ``peer``: the client's IP address, or its user on a Unix socket. ``from_haproxy``: with ``http-check send-state``.
    """

    method: str
    target: str
    host: str = ""
    authorization: str = ""
    body: bytes = b""
    trusted: bool = False
    peer: str = ""
    from_haproxy: bool = False


@dataclasses.dataclass(frozen=True)
class Reply:
    status: int
    content_type: str
    body: bytes
    headers: tuple[tuple[str, str], ...] = ()


def as_json(value: Any, status: int = 200, headers: tuple[tuple[str, str], ...] = ()) -> Reply:
    return Reply(status, JSON, json.dumps(value, allow_nan=False).encode() + b"\n", headers)


def failure(error: HaError, status: Optional[int] = None) -> Reply:
    """Build the JSON reply for an error, with the matching HTTP status."""
    status = status or _STATUS.get(error.code, 409)
    body = {"code": error.code, "message": error.message, "evidence": error.evidence, "next_step": error.next_step}
    headers = [("Allow", str(error.evidence["allowed"]))] if status == 405 else []
    headers += [("WWW-Authenticate", 'Bearer realm="lossless-mysql-ha"')] if status == 401 else []
    return as_json(body, status, tuple(headers))


def check_token(authorization: str, token: str, what: str, next_step: str) -> None:
    """Check the bearer token of a request. ``what`` names the operation in the error, for example "a change".

    :raises HaError: ``token_missing``, ``token_wrong``.
    """
    identify_token(authorization, {"": token}, what, next_step)


def identify_token(authorization: str, tokens: Mapping[str, str], what: str, next_step: str) -> str:
    """Return the name of the request's bearer token. Otherwise like ``check_token``."""
    scheme, _space, given = authorization.partition(" ")
    if scheme.lower() != "bearer" or not given.strip():
        raise HaError("token_missing", f"{what} requires the token", next_step=next_step)
    sent = given.strip().encode("utf-8", "replace")
    names = [name for name, token in tokens.items() if hmac.compare_digest(sent, token.encode("utf-8"))]
    if not names:
        raise HaError("token_wrong", "the token does not match the configured token", next_step="Check the token file.")
    return names[0]


class Tls(Protocol):
    """What a listener needs of an ``ssl.SSLContext``."""

    def wrap_socket(
        self, sock: socket.socket, *, server_side: bool, do_handshake_on_connect: bool
    ) -> ssl.SSLSocket: ...


@dataclasses.dataclass(frozen=True)
class Site:
    """The request handler and limits of a listener.

    ``service_name``: names the service in internal errors. ``read_s``: timeout in seconds for reading a request.

    ``evict_slow``: when all threads are busy, close the oldest connection instead of refusing the new one. To a load
    balancer, a refusal would mean that the server is down. A request that is being answered is never closed.

    ``tls``: serve HTTPS with this context.
    """

    answer: Callable[[Request], Reply]
    log: LogFunction
    service_name: str
    threads: int
    headers: Mapping[str, str] = dataclasses.field(default_factory=lambda: HEADERS)
    trusted: bool = False
    read_s: float = READ_S
    evict_slow: bool = False
    tls: Optional[Tls] = None


class _Deadline(io.RawIOBase):
    """A socket reader with an absolute deadline, however slowly the bytes arrive."""

    def __init__(self, connection: socket.socket, within: float) -> None:
        self._connection = connection
        self._until = time.monotonic() + within

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        left = self._until - time.monotonic()
        if left <= 0:
            raise socket.timeout("the request took too long")
        self._connection.settimeout(left)
        return self._connection.recv_into(buffer)


class _Handler(http.server.BaseHTTPRequestHandler):
    """Handler for one connection with one request."""

    protocol_version = "HTTP/1.1"
    server: BoundedServer

    def setup(self) -> None:
        super().setup()
        self.close_connection = True
        self.rfile = io.BufferedReader(_Deadline(self.connection, self.server.site.read_s))

    def handle(self) -> None:
        # A reply reads these attributes, and parse_request may fail before it sets them.
        self.command, self.request_version, self.requestline = "", self.protocol_version, ""
        try:
            self.raw_requestline = self.rfile.readline(65537)
            if not self.raw_requestline:
                return
            if len(self.raw_requestline) > 65536:
                self._fail("request_too_large", "the request line is too long")
            elif self.parse_request():
                request = self._request()
                with self.server.protect(self.connection):
                    reply = self.server.site.answer(request)
                self._reply(reply)
        except HaError as error:
            self._reply(failure(error))
            self._drain()
        except socket.timeout:
            self._fail("request_timed_out", "timed out reading the request")
        except ConnectionError:
            return  # the client has disconnected

    def _request(self) -> Request:
        return Request(
            method=self.command,
            target=self.path,
            host=self.headers.get("Host", ""),
            authorization=self.headers.get("Authorization", ""),
            body=self._body(),
            from_haproxy="X-Haproxy-Server-State" in self.headers,
            trusted=self.server.site.trusted,
            peer=self._peer(),
        )

    def _peer(self) -> str:
        if self.connection.family != socket.AF_UNIX:
            return str(self.client_address[0]).removeprefix("::ffff:")
        pid, uid, _gid = struct.unpack("iII", self.connection.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, 12))
        # The kernel keeps the login user across sudo.
        with contextlib.suppress(OSError, ValueError):
            login = int(Path(f"/proc/{pid}/loginuid").read_bytes())
            if login not in (uid, _NO_LOGIN):
                return f"uid {uid} (login uid {login})"
        return f"uid {uid}"

    def _body(self) -> bytes:
        if "Transfer-Encoding" in self.headers:
            raise HaError(
                "request_invalid", "the body requires a Content-Length", next_step="Send it without chunked encoding."
            )
        given = self.headers.get("Content-Length", "0").strip()
        if not (given.isascii() and given.isdigit()):
            raise HaError("request_invalid", "the Content-Length is not a number", next_step="Correct the header.")
        if len(given) > 9 or int(given) > BODY_LIMIT:
            raise HaError(
                "request_too_large",
                f"the request body exceeds the limit of {BODY_LIMIT} bytes",
                next_step="Send only the operator's name, the reason and the expiry time.",
            )
        body = self.rfile.read(int(given))
        if len(body) < int(given):
            raise HaError(
                "request_invalid", "the body is shorter than its Content-Length", next_step="Send the whole body."
            )
        return body

    def _reply(self, reply: Reply) -> None:
        # Otherwise a request with an unknown HTTP version would get a reply without headers.
        self.request_version = self.protocol_version
        self.connection.settimeout(WRITE_S)
        self.send_response(reply.status)
        for name, value in (*self.server.site.headers.items(), *reply.headers):
            self.send_header(name, value)
        self.send_header("Content-Type", reply.content_type)
        self.send_header("Content-Length", str(len(reply.body)))
        self.send_header("Connection", "close")
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(reply.body)

    def _fail(self, code: str, message: str) -> None:
        try:
            self._reply(failure(HaError(code, message, next_step="Send the request again, as HTTP/1.1.")))
        except OSError:
            return  # the client has disconnected or is not reading

    def _drain(self) -> None:
        """Read the rest of the request. Closing a connection with unread data would discard the reply in transit."""
        self.connection.shutdown(socket.SHUT_WR)
        rest = _Deadline(self.connection, DRAIN_S)
        buffer = bytearray(65536)
        left = DRAIN_LIMIT
        while left > 0:
            got = rest.readinto(buffer)
            if not got:
                return
            left -= got

    def send_error(self, code: int, message: Optional[str] = None, explain: Optional[str] = None) -> None:
        """Report a request error that the standard library detected, in the JSON error format."""
        self._fail("request_too_large" if code in (414, 431) else "request_invalid", str(message or explain or code))

    def version_string(self) -> str:
        return "lossless-mysql-ha"

    def log_message(self, format: str, *args: Any) -> None:
        """Log nothing: changes are logged where they are made, and reads are too frequent."""


class BoundedServer(socketserver.ThreadingMixIn, socketserver.TCPServer):
    """A server with a limited number of threads. It returns 503 when all of them are busy."""

    daemon_threads = True
    block_on_close = False
    allow_reuse_address = True
    request_queue_size = 512

    def __init__(self, address: Any, site: Site, family: int) -> None:
        self.site = site
        self.address_family = family
        self._free = threading.BoundedSemaphore(site.threads)
        self._connections: dict[socket.socket, None] = {}
        self._connections_lock = threading.Lock()
        super().__init__(address, _Handler)

    def server_bind(self) -> None:
        if self.address_family == socket.AF_INET6 and not self.server_address[0]:
            self.socket.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, 0)
        super().server_bind()

    def get_request(self) -> tuple[socket.socket, Any]:
        connection, address = super().get_request()
        if self.site.tls is not None:
            # The first read makes the handshake, in the request's thread and under its deadline.
            connection = self.site.tls.wrap_socket(connection, server_side=True, do_handshake_on_connect=False)
        return connection, address

    @contextlib.contextmanager
    def protect(self, connection: socket.socket) -> Iterator[None]:
        """Exempt a connection from eviction. Closing it would free no thread, and lose the result of a change."""
        with self._connections_lock:
            self._connections.pop(connection, None)
        try:
            yield
        finally:
            with self._connections_lock:
                self._connections[connection] = None

    def _evict_oldest(self) -> bool:
        """Shut down the oldest connection, and acquire its thread slot."""
        with self._connections_lock:
            oldest = next(iter(self._connections), None)
            if oldest is not None:
                del self._connections[oldest]
                with contextlib.suppress(OSError):
                    # SSLSocket.shutdown would first turn off TLS for the thread that still uses the connection.
                    socket.socket.shutdown(oldest, socket.SHUT_RDWR)
        return self._free.acquire(timeout=POLL_S)

    def shutdown_request(self, request: Any) -> None:
        with self._connections_lock:
            self._connections.pop(request, None)
        super().shutdown_request(request)

    def process_request(self, request: Any, client_address: Any) -> None:
        if not (self._free.acquire(blocking=False) or (self.site.evict_slow and self._evict_oldest())):
            self._send(request, HaError("too_busy", "all request threads are busy", next_step="Retry in a moment."))
            self.shutdown_request(request)
            return
        with self._connections_lock:
            self._connections[request] = None
        try:
            super().process_request(request, client_address)
        except RuntimeError:
            self._free.release()  # no thread could be started
            raise

    def process_request_thread(self, request: Any, client_address: Any) -> None:
        try:
            super().process_request_thread(request, client_address)
        finally:
            self._free.release()

    def handle_error(self, request: Any, client_address: Any) -> None:
        """Log an unexpected exception. Log only its type and location, because its message may contain secrets."""
        error = sys.exc_info()[1]
        if error is None or isinstance(error, OSError):
            return  # the client has disconnected
        trace = error.__traceback__
        while trace is not None and trace.tb_next is not None:
            trace = trace.tb_next
        place = f" at {Path(trace.tb_frame.f_code.co_filename).name}:{trace.tb_lineno}" if trace else ""
        self.site.log(3, f"HTTP: internal error: {type(error).__name__}{place}")
        self._send(
            request,
            HaError("defect", f"internal error in {self.site.service_name}", next_step="See the service's log."),
        )

    def _send(self, connection: socket.socket, error: HaError) -> None:
        """Send a short error reply without a thread. It is dropped if it does not fit into the socket buffer."""
        reply = failure(error)
        head = (
            f"HTTP/1.1 {reply.status} {http.HTTPStatus(reply.status).phrase}\r\nContent-Type: {reply.content_type}\r\n"
            f"Content-Length: {len(reply.body)}\r\nCache-Control: no-store\r\nConnection: close\r\n\r\n"
        )
        try:
            connection.settimeout(0.0)
            connection.sendall(head.encode() + reply.body)
            connection.recv(65536)  # closing with unread data would discard the reply in transit
        except OSError:
            return


class Listeners:
    """The listeners of a process, each in its own thread."""

    def __init__(self) -> None:
        self._running: list[tuple[BoundedServer, threading.Thread]] = []

    def listen(self, address: str, port: int, site: Site) -> int:
        """Listen on TCP and return the port. Port 0 selects any free port.

        :raises HaError: ``listen_failed``.
        """
        try:
            family, target = resolve(address, port)
            listener = BoundedServer(target, site, family)
        except OSError as error:
            raise listen_error(f"{address}, port {port}", error.strerror or str(error)) from error
        self.start(listener, "http")
        return int(listener.server_address[1])

    def start(self, listener: BoundedServer, name: str) -> None:
        thread = threading.Thread(target=listener.serve_forever, args=(POLL_S,), name=name, daemon=True)
        self._running.append((listener, thread))
        thread.start()

    def close(self) -> None:
        """Stop listening, without waiting for requests in progress."""
        while self._running:
            listener, thread = self._running.pop()
            listener.shutdown()
            listener.server_close()
            thread.join()


def resolve(address: str, port: int) -> tuple[int, Any]:
    """Return the address family and the address to bind to. An empty address means all addresses, IPv4 and IPv6.

    :raises OSError:
    """
    if not address:
        return socket.AF_INET6 if socket.has_dualstack_ipv6() else socket.AF_INET, ("", port)
    family, _type, _proto, _name, target = socket.getaddrinfo(
        address, port, type=socket.SOCK_STREAM, flags=socket.AI_PASSIVE
    )[0]
    return family, target


def listen_error(where: str, why: str) -> HaError:
    return HaError(
        "listen_failed",
        f"the HTTP service cannot listen on {where}: {why}",
        evidence={"where": where},
        next_step="Stop the process that listens there, or configure another address, port or path.",
    )
