# SPDX-License-Identifier: BSD-2-Clause
"""The witness service: it listens for clients, and runs the receiver and the background tasks."""

from __future__ import annotations

import contextlib
import itertools
import os
import socket
import ssl
import sys
import threading
from typing import Callable, Optional, Sequence

from ..errors import HaError
from ..files import durable_file
from ..mysql_errors import ER
from ..server.witness import VERSION_SUFFIX
from ..service_runner import Systemd, argument_parser, exit_code, on_stop_signal
from ..services.service_log import ERROR, INFO, WARNING, log, write_in_background
from . import config
from .accounts import CONTROL, REJOIN, Authenticator
from .catch_up import CatchUp
from .checkpoint import STORE_EVERY
from .client_session import ClientSession, Locks
from .core import Witness
from .retention import POLL_EVERY, Retention
from .scrub import Scrub
from .wire import Wire

LOGIN_TIMEOUT = 5.0
MAX_LOGINS = 64
"""Connections that have not logged in yet. Another one replaces the oldest, so idle ones cannot block a failover."""
MAX_SESSIONS = 64
"""For each role, so that clients that leak connections cannot lock out a failover."""
MAX_THREADS = 512
"""With the limits above, this leaves the receiver enough file descriptors."""


class Server:
    """Accepts clients, each in its own thread."""

    def __init__(self, witness: Witness) -> None:
        """Load the TLS certificate, and open the listening socket.

        :raises OSError: the port is taken, or the certificate is unreadable.
        """
        settings = witness.config
        self._witness = witness
        self._locks = Locks()
        self._authenticator = Authenticator(settings.accounts)
        self._loaded_at = 0
        self._load_certificate()
        both = not settings.bind_address and socket.has_dualstack_ipv6()
        family = socket.AF_INET6 if both or ":" in settings.bind_address else socket.AF_INET
        self._listener = socket.create_server(
            (settings.bind_address, settings.port), family=family, dualstack_ipv6=both
        )
        self._logging_in: dict[int, socket.socket] = {}
        self._guard = threading.Lock()
        self._threads = threading.BoundedSemaphore(MAX_THREADS)
        self._roles: dict[int, str] = {}

    def _load_certificate(self) -> None:
        settings = self._witness.config
        changed_at = os.stat(settings.cert).st_mtime_ns
        if changed_at != self._loaded_at:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.minimum_version = ssl.TLSVersion.TLSv1_2
            context.load_cert_chain(settings.cert, settings.key)
            self._context, self._loaded_at = context, changed_at

    def serve(self) -> None:
        for number in itertools.count(1):
            try:
                connection, address = self._listener.accept()
                with self._guard:
                    self._logging_in[number] = connection.dup()
                    if len(self._logging_in) > MAX_LOGINS:
                        with (
                            contextlib.closing(self._logging_in.pop(min(self._logging_in))) as oldest,
                            contextlib.suppress(OSError),
                        ):
                            oldest.shutdown(socket.SHUT_RDWR)
            except OSError:
                if self._listener.fileno() < 0:
                    return
                continue
            host = str(address[0]).removeprefix("::ffff:")
            if self._threads.acquire(blocking=False):
                try:
                    threading.Thread(target=self._serve_client, args=(connection, number, host), daemon=True).start()
                    continue
                except RuntimeError as error:
                    log(WARNING, f"cannot serve a client from {host}: {error}")
                    self._threads.release()
            self._end_login(number)
            connection.close()

    def _end_login(self, number: int) -> None:
        with self._guard:
            duplicate = self._logging_in.pop(number, None)
        if duplicate is not None:
            duplicate.close()

    def _has_room(self, number: int, role: str) -> bool:
        with self._guard:
            if sum(each == role for each in self._roles.values()) < MAX_SESSIONS:
                self._roles[number] = role
            return number in self._roles

    def close(self) -> None:
        with contextlib.closing(self._listener), contextlib.suppress(OSError):
            self._listener.shutdown(socket.SHUT_RDWR)

    def _serve_client(self, connection: socket.socket, number: int, host: str) -> None:
        client = Wire(connection)
        try:
            session = self._log_in(client, number, host)
            if session is not None:
                session.run()
        except OSError:
            pass
        finally:
            with self._guard:
                self._roles.pop(number, None)
            self._threads.release()
            client.socket.close()

    def _log_in(self, client: Wire, number: int, host: str) -> Optional[ClientSession]:
        try:
            client.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            client.socket.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
            client.socket.settimeout(LOGIN_TIMEOUT)
            # A replica sends GTID tags only to a version that knows them.
            version = self._witness.orders.version + VERSION_SUFFIX
            with contextlib.suppress(OSError):  # the loaded one stays in use, and its expiry is reported
                self._load_certificate()
            user, password = client.log_in(version, number & 0xFFFFFFFF, self._context)
            role = self._authenticator.role(user, password) if password else None
        finally:
            self._end_login(number)
        if role is None:
            log(WARNING, f"access denied for {user[:64]!r} from {host}")
            client.error(ER.ACCESS_DENIED, f"Access denied for user {user[:64]!r} on the witness")
            client.flush()
            return None
        if not self._has_room(number, role):
            client.error(ER.CON_COUNT, f"Too many connections: the witness serves {MAX_SESSIONS} for each role")
            client.flush()
            return None
        client.admit()
        if role == REJOIN and self._witness.config.server and _is_from_this_host(client.socket):
            role = CONTROL
        return ClientSession(self._witness, self._locks, client, role, {"thread": number, "user": user, "host": host})


def _is_from_this_host(connection: socket.socket) -> bool:
    return bool(connection.getpeername()[0] == connection.getsockname()[0])


def run(settings: config.Config) -> None:
    """Serve until SIGTERM.

    :raises HaError: ``witness_damaged``.
    :raises OSError:
    """
    durable_file.make_directory(settings.directory)
    lock = durable_file.lock_file(os.path.join(settings.directory, "lock"))
    witness = Witness(settings)
    server, stopping = Server(witness), threading.Event()
    on_stop_signal(stopping.set)
    witness.resume()
    Retention(witness).start()
    for task in (
        ("store the checkpoint", witness.store_checkpoint, STORE_EVERY),
        ("compare the witness with its source", CatchUp(witness).poll, POLL_EVERY),
        ("verify the older files", Scrub(witness).poll, POLL_EVERY),
    ):
        threading.Thread(target=_repeat, args=(*task, stopping), name=task[0], daemon=True).start()
    threading.Thread(target=server.serve, name="listener", daemon=True).start()
    log(INFO, f"witness {witness.orders.server_uuid} on port {settings.port} has received {witness.tail.view.received}")
    Systemd(os.environ).notify("READY=1")
    stopping.wait()
    server.close()
    witness.close()
    with contextlib.suppress(OSError):
        witness.store_checkpoint()
    os.close(lock)


def _repeat(what: str, action: Callable[[], None], every: float, stopping: threading.Event) -> None:
    logged = ""
    while not stopping.is_set():
        try:
            action()
            logged = ""
        except (HaError, OSError) as error:
            if str(error) != logged:
                log(WARNING, f"cannot {what}: {error}")
            logged = str(error)
        stopping.wait(every)


def main(arguments: Optional[Sequence[str]] = None) -> int:
    parser = argument_parser(None, "Acknowledge commits once they are on disk.", config_path=config.PATH, check=True)
    options = parser.parse_args(arguments)
    # Commits wait for the receiver, so it must not wait long for another thread.
    sys.setswitchinterval(0.0005)
    try:
        settings = config.load(options.config)
        if not options.check:
            write_in_background()
            run(settings)
    except HaError as error:
        log(ERROR, str(error))
        return exit_code(error, "witness_damaged")
    except OSError as error:
        log(ERROR, f"cannot start the witness: {error}")
        return 1
    return 0


if __name__ == "__main__":
    raise SystemExit(main())
