# SPDX-License-Identifier: BSD-2-Clause
"""Log in through the Unix socket although clients have filled ``max_connections``.

The host's root user cannot use the admin port, because it has no password. MySQL reserves one more connection for
administrators, but sessions on the admin port count too, and always use it up. So ``max_connections`` is set to the
number of open connections for the moment of the login. That frees the reserved connection, and no other.
"""

from __future__ import annotations

import contextlib
import dataclasses
import fcntl
import json
from typing import IO, Any, Callable, Iterator, Optional, Protocol, Sequence, TypeVar

from .deadline import Deadline

CONFIG_PATH = "/etc/lossless-mysql-ha/rejoin.json"
"""Holds the keeper's login on every database host. Only root can read it."""

_RECOUNT_AFTER = 0.1
_RETRY_EVERY = 0.001
_USAGE = """SELECT @@GLOBAL.max_connections AS allowed, VARIABLE_VALUE AS connected
    FROM performance_schema.global_status WHERE VARIABLE_NAME = 'Threads_connected'"""
# A value that an operator has set in the meantime stays.
_REPLACE = "SET GLOBAL max_connections = IF({0} = %s, %s, {0})".format("CAST(@@GLOBAL.max_connections AS SIGNED)")

Opened = TypeVar("Opened")


class AdminSession(Protocol):
    def one(self, sql: str, values: Sequence[Any] = (), *, within: float) -> dict[str, Any]: ...


@dataclasses.dataclass(frozen=True)
class AdminAccess:
    """The local server's admin port, and an account that can set global variables there."""

    host: str
    port: int
    user: str
    password: str = dataclasses.field(repr=False)
    ca: str


@contextlib.contextmanager
def admin_access(unix_socket: str, *, within: float) -> Iterator[Optional[AdminAccess]]:
    """Yield the access to the server behind this socket, or None. Only one process at a time gets it."""
    with contextlib.ExitStack() as stack:
        access = None
        with contextlib.suppress(OSError, LookupError, TypeError, ValueError):
            file = stack.enter_context(open(CONFIG_PATH, encoding="utf-8"))
            config = json.load(file)
            own = {member["name"]: member for member in config["members"]}[config["name"]]
            if config["unix_socket"] == unix_socket and Deadline(within).wait_until(lambda: _lock(file), 0.01):
                login = config["keeper_user"], config["keeper_password"], config["ca"]
                access = AdminAccess(own["host"], int(own["port"]), *login)
        yield access


def _lock(file: IO[str]) -> bool:
    try:
        fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        return False
    return True


def take(admin: AdminSession, attempt: Callable[[], Optional[Opened]], *, within: float) -> Optional[Opened]:
    """Repeat ``attempt``, which returns None while the server is full, with the reserved connection freed.

    Each client that retries occupies that connection until it is refused, so every round frees one more.
    """
    for spare, _poll in enumerate(Deadline(within).polls(_RETRY_EVERY)):
        usage = admin.one(_USAGE, within=within)
        allowed = int(usage["allowed"])
        raised = max(allowed, int(usage["connected"]) + spare)
        try:
            admin.one(_REPLACE, (allowed, raised), within=within)
            opened = Deadline(_RECOUNT_AFTER).wait_until(attempt, _RETRY_EVERY)
        finally:
            admin.one(_REPLACE, (raised, allowed), within=within)
        if opened is not None:
            return opened
    return None
