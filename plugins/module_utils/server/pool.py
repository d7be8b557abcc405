# SPDX-License-Identifier: BSD-2-Clause
"""Connection pool for the members of one cluster, and parallel execution on them."""

from __future__ import annotations

import concurrent.futures
import dataclasses
import functools
import math
import threading
import time
from typing import Any, Callable, Iterable, Mapping, Optional, Sequence, TypeVar

from ..errors import HaError
from .session import PROGRAM, ConnectFailed, Login, Session, StatementFailed
from .state import FAILED, REFUSED, TIMED_OUT, Member, NoAnswer

Result = TypeVar("Result")


def in_parallel(work: Mapping[str, Callable[[], Result]], *, within: float) -> dict[str, Result | HaError | None]:
    """Run one function for each name, each in its own thread.

    :returns: for each name its result, the ``HaError`` that it raised, or ``None`` if it missed the deadline. Any other
        exception is a bug and is re-raised.
    """
    futures = {name: in_background(function, f"member-{name}") for name, function in work.items()}
    concurrent.futures.wait(futures.values(), timeout=None if math.isinf(within) else within)
    outcome: dict[str, Result | HaError | None] = {}
    for name, future in futures.items():
        if not future.done():
            outcome[name] = None
            continue
        error = future.exception()
        if error is None:
            outcome[name] = future.result()
        elif isinstance(error, HaError):
            outcome[name] = error
        else:
            raise error
    return outcome


def in_background(function: Callable[[], Result], name: str = "member") -> concurrent.futures.Future[Result]:
    """Run a function in a daemon thread. Unlike with an executor, process exit does not wait for a dead connection."""
    future: concurrent.futures.Future[Result] = concurrent.futures.Future()
    threading.Thread(target=_run_into_future, args=(future, function), name=name, daemon=True).start()
    return future


def _run_into_future(future: concurrent.futures.Future[Any], function: Callable[[], Any]) -> None:
    try:
        future.set_result(function())
    except BaseException as error:  # noqa: BLE001 - passed to the caller through the future
        future.set_exception(error)


class Pool:
    """The members of one cluster and the open connections to them.

    A connection is opened on first use and kept. A broken connection is replaced unless it is pinned. A connection that
    holds a lock is never replaced, not even for a status read, because later statements would run without the lock.
    """

    def __init__(
        self,
        members: Sequence[Member],
        login: Login,
        *,
        settings: Optional[Mapping[str, Any]] = None,
        connect_within: float = 1.0,
        program: str = PROGRAM,
        logins: Optional[Mapping[str, Login]] = None,
        batches: bool = False,
    ) -> None:
        """Create the pool without connecting to any member.

        :param logins: logins by member name, for members that do not use ``login``.
        :param batches: see ``Session.connect``.
        """
        self._batches = batches
        self.members = tuple(members)
        self.login = login
        self._logins = dict(logins or {})
        self._settings = dict(settings or {})
        self._connect_within = connect_within
        self._program = program
        self._sessions: dict[str, Session] = {}
        self._adopted: dict[str, Session] = {}
        self._pinned: set[str] = set()
        self._aborted = False

    def separate(self, name: str, *, connect_within: float) -> Pool:
        """Return a new pool with only this member."""
        login = self._logins.get(name, self.login)
        return Pool([self.member(name)], login, connect_within=connect_within, program=self._program)

    def member(self, name: str) -> Member:
        for member in self.members:
            if member.name == name:
                return member
        raise HaError(
            "unknown_member",
            f"there is no member {name!r}",
            evidence={"members": [m.name for m in self.members]},
            next_step="Use a name from the list of members.",
        )

    def add(self, members: Iterable[Member]) -> bool:
        """Add the members whose address is not in the pool yet, and return whether any was added."""
        known = {(m.host, m.port) for m in self.members}
        names = {m.name for m in self.members}
        fresh = [
            m if m.name not in names else dataclasses.replace(m, name=f"{m.name} (registered)")
            for m in members
            if (m.host, m.port) not in known
        ]
        self.members += tuple(fresh)
        return bool(fresh)

    def adopt(self, sessions: Mapping[str, Session]) -> None:
        """Take over idle connections, by member. Each is checked on its first use, and replaced if it is broken."""
        self._adopted.update(sessions)

    def session(self, name: str) -> Session:
        """Return the connection to a member, opening it if necessary.

        :raises ConnectFailed: if no connection can be opened.
        :raises StatementFailed: ``lock_lost`` if a pinned connection is broken.
        """
        self._require_not_aborted(name)
        current = self._sessions.get(name)
        if current is not None and current.usable:
            return current
        if name in self._pinned:
            raise StatementFailed(
                "lock_lost",
                f"{name}: the connection that held the cluster lock was lost",
                evidence={"member": name},
                next_step="Run again: another run may have acted in the meantime.",
            )
        member = self.member(name)
        opened = self._check_adopted(name) or Session.connect(
            name,
            member.host,
            member.port,
            self._logins.get(name, self.login),
            within=self._connect_within,
            settings=self._settings,
            program=self._program,
            batches=self._batches,
        )
        self._sessions[name] = opened
        self._require_not_aborted(name)
        return opened

    def abort(self) -> None:
        """Cut all connections, and hand out no more. Safe to call from any thread."""
        self._aborted = True
        for session in list(self._sessions.values()):
            session.abort()

    def _require_not_aborted(self, name: str) -> None:
        if self._aborted:
            raise StatementFailed(
                "lock_lost", f"{name}: this run was aborted", evidence={"member": name}, next_step="Run again."
            )

    def _check_adopted(self, name: str) -> Optional[Session]:
        session = self._adopted.pop(name, None)
        if session is None:
            return None
        try:
            session.query("SELECT 1", within=self._connect_within)
        except StatementFailed:
            session.close()
            return None
        return session

    def pin(self, name: str) -> None:
        """Mark the connection as holding a lock, so that it is never replaced."""
        self._pinned.add(name)

    def unpin(self, name: str) -> None:
        """Allow the connection to be replaced again, after its lock was released or dropped."""
        self._pinned.discard(name)

    def on_each(
        self, names: Sequence[str], work: Callable[[Session], Result], *, within: float
    ) -> dict[str, Result | HaError | None]:
        """Run ``work`` on each named member's connection in parallel. Return results like ``in_parallel``."""

        def run(name: str) -> Result:
            return work(self.session(name))

        return in_parallel({name: functools.partial(run, name) for name in names}, within=within)

    def close(self) -> None:
        for session in (*self._sessions.values(), *self._adopted.values()):
            session.close()
        self._sessions.clear()
        self._adopted.clear()


def no_answer(name: str, error: ConnectFailed | StatementFailed, asked_at: float) -> NoAnswer:
    """Convert a connection or statement error into a member's ``NoAnswer``."""
    if isinstance(error, ConnectFailed):
        kind = error.kind
    else:
        kind = {"deadline_exceeded": TIMED_OUT, "connection_lost": REFUSED}.get(error.code, FAILED)
    return NoAnswer(name, kind, error.message, error.errno, asked_at, time.monotonic())
