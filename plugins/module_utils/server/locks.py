# SPDX-License-Identifier: BSD-2-Clause
"""The cluster's advisory lock. It serializes runs; safety does not depend on it.

All kinds of run use the same lock name and this implementation, so a convergence and a failover exclude each other. A
lock lasts as long as its connection. That connection is therefore pinned in its pool (never replaced) and gets a short
``wait_timeout``, so the server releases a dead holder's lock after ``LOCK_SECONDS``. A live holder sends keep-alives
from a separate thread, whatever the run is waiting for. The keep-alive skips a connection that is executing a
statement, because the server does not count that as idle time.

MySQL lets any account take the lock. A run takes it away from an application (``lock_eviction.py``).
"""

from __future__ import annotations

import contextlib
import functools
import threading
from typing import Mapping, Optional, Sequence, Union

from ..errors import HaError
from . import lock_eviction
from .administrators import read_applications
from .pool import Pool, in_background, in_parallel
from .read_lock import HOLDER_TIMEOUT
from .session import Row, Session
from .session_variables import WAIT_TIMEOUT

LOCK_SECONDS = 8
"""``wait_timeout`` of a connection that holds a lock. A dead holder's lock is released after this time."""

CATCH_UP_PREFIX = "lossless_ha.catch_up."
"""With a server_uuid, the signal on the primary by which a switchover asks flow control to let its target catch up."""
CAUGHT_UP = "done"
"""In place of the server_uuid: writes are about to be blocked, which would wait for delayed commits."""

KEEP_EVERY = LOCK_SECONDS / 4
"""Interval in seconds between keep-alive rounds. A round waits at most this long for its slowest member, so a
connection is never idle for more than half of ``LOCK_SECONDS``.
"""


def lock_name(cluster: str) -> str:
    return f"lossless_ha:{cluster}"[:64]


def is_held(session: Session, cluster: str, *, within: float) -> bool:
    """Return whether any run holds the lock on this database server."""
    name = lock_name(cluster)
    if not session.one("SELECT NOT IS_FREE_LOCK(%s) AS held", (name,), within=within).get("held"):
        return False
    holder = _read_holder(session, name, within)
    return bool(holder) and holder["user"] not in read_applications(session, within=within)


def _read_holder(session: Session, name: str, within: float) -> Row:
    return session.one(
        "SELECT p.ID AS thread, p.USER AS user, p.HOST AS host, a.ATTR_VALUE AS program"
        " FROM performance_schema.processlist p LEFT JOIN performance_schema.session_account_connect_attrs a"
        " ON a.PROCESSLIST_ID = p.ID AND a.ATTR_NAME = 'program_name'"
        " WHERE p.ID = IS_USED_LOCK(%s)",
        (name,),
        within=within,
    )


def _describe(holder: Row) -> str:
    if not holder:
        return "released in the meantime"
    program = holder["program"] or "unknown program"
    return f"{program} as {holder['user']} from {holder['host']} (thread {holder['thread']})"


class Locks:
    """One run's lock on several members, held on the connections of ``pool``.

    ``within`` is the statement timeout in seconds. Call ``take`` first, ``check`` before each step, and ``release`` at
    the end, including after an error.
    """

    def __init__(self, pool: Pool, cluster: str, *, within: float) -> None:
        self._pool = pool
        self._name = lock_name(cluster)
        self._within = within
        self._mutex = threading.Lock()
        self._held: dict[str, Session] = {}
        self._lost: dict[str, str] = {}
        self.read_lock_holder: Optional[Session] = None
        """A connection with the global read lock, which is kept alive as long as the cluster lock."""
        self._end = threading.Event()
        self._thread: Optional[threading.Thread] = None

    @property
    def held(self) -> tuple[str, ...]:
        """Return the members on which the lock was taken and not released. ``check`` verifies that it is still held."""
        with self._mutex:
            return tuple(sorted(self._held))

    # --- acquiring ---------------------------------------------------------------------------------------------------
    def take(self, names: Sequence[str], required: int, *, wait: int = 0) -> list[str]:
        """Take the lock on these members. Locks that are already held count towards ``required``.

        The first reachable member in name order is the tie-breaker: of two runs that start together, one gets the lock
        there, and the other stops before it locks any other member. The remaining members are locked in parallel.

        :param required: the minimum number of members to lock.
        :param wait: whole seconds to wait for each lock; 0 tries once.
        :returns: the members that are now locked.
        :raises HaError: ``locked``, with the holder on each member. The locks that this call took are released.
        """
        before = self.held
        missing = [name for name in names if name not in before]
        expired = threading.Event()
        self._keep_alive()
        outcome: dict[str, Union[str, HaError, None]] = {}
        left = sorted(missing)
        while left:
            first = left.pop(0)
            outcome.update(self._acquire_on([first], wait, expired))
            if isinstance(outcome[first], str):
                outcome.update({} if outcome[first] else self._acquire_on(left, wait, expired))
                break
        with self._mutex:
            # A thread that acquires its lock after this point releases it again.
            expired.set()
            taken = [name for name in missing if name in self._held]
        held = [name for name in names if name in before or name in taken]
        if len(held) >= required:
            return held
        self._release_on(taken)
        holders = {name: by for name, by in outcome.items() if isinstance(by, str) and by}
        errors = {
            name: error.message if isinstance(error, HaError) else "timed out"
            for name, error in outcome.items()
            if not isinstance(error, str)
        }
        raise HaError(
            "locked",
            f"another run holds the cluster lock: {_format_by_member(holders)}"
            if holders
            else f"cannot take the cluster lock: {len(held)} members locked, {required} required"
            + (f": {_format_by_member(errors)}" if errors else ", and no other member is reachable"),
            evidence={
                "lock": self._name,
                "required": required,
                "members": [name for name in names if name not in held],
                "holders": holders,
                "errors": errors,
            },
            next_step=f"Wait for the other run to end (its lock expires {LOCK_SECONDS} s after it dies), then retry.",
        )

    def _acquire_on(
        self, names: Sequence[str], wait: int, expired: threading.Event
    ) -> dict[str, Union[str, HaError, None]]:
        return self._pool.on_each(
            names, functools.partial(self._acquire, wait, expired), within=wait + 2 * self._within
        )

    def _acquire(self, wait: int, expired: threading.Event, session: Session) -> str:
        """Take the lock. Return an empty string on success, otherwise a description of the holder."""
        statements = [
            ("SET SESSION wait_timeout = %s", (LOCK_SECONDS,)),
            ("SELECT GET_LOCK(%s, %s) AS got", (self._name, 0)),
        ]
        (row,) = session.batch(statements, within=self._within)[-1]
        if not _got(row) and (holder := self._contend(session, wait)):
            session.execute("SET SESSION wait_timeout = %s", (WAIT_TIMEOUT,), within=self._within)
            return holder
        with self._mutex:
            if not expired.is_set():
                self._pool.pin(session.name)
                self._held[session.name] = session
                return ""
        self._drop(session)
        return "the lock was free, but acquiring it timed out"

    def _contend(self, session: Session, wait: int) -> str:
        """Take a lock that is in use: wait for a run, but not for an application. Return like ``_acquire``.

        :raises HaError: ``locked`` if an application's session outlives its kill. That is no sign of another run, so
            the member counts as unreachable.
        """
        applications = read_applications(session, within=self._within)
        holder: Row = {}
        for left in range(wait, -1, -1):
            holder = _read_holder(session, self._name, self._within)
            # Without a holder, an application may be taking and releasing the lock in a loop.
            if applications and (not holder or holder["user"] in applications):
                if self._evict(session, applications):
                    return ""
                holder = _read_holder(session, self._name, self._within)
                if holder.get("user") in applications:
                    session.close()
                    raise HaError(
                        "locked",
                        f"an application's session holds it, and has not ended after a KILL: {_describe(holder)}",
                        next_step="Run again when that session has ended.",
                    )
            elif left and _got(session.one("SELECT GET_LOCK(%s, %s) AS got", (self._name, 1), within=1 + self._within)):
                return ""
        return _describe(holder)

    def _evict(self, session: Session, applications: frozenset[str]) -> bool:
        with contextlib.closing(self._pool.separate(session.name, connect_within=self._within)) as pool:
            second = pool.session(session.name)
            return lock_eviction.take(session, second, self._name, applications, within=self._within)

    # --- keep-alive --------------------------------------------------------------------------------------------------
    def _keep_alive(self) -> None:
        if self._thread is None:
            self._end = threading.Event()
            self._thread = threading.Thread(target=self._keep, args=(self._end,), name="locks", daemon=True)
            self._thread.start()

    def _keep(self, end: threading.Event) -> None:
        while not end.wait(KEEP_EVERY):
            self.keep()

    def keep(self) -> None:
        """Run one keep-alive round. A busy or slow connection does not count as a lost lock."""
        if holder := self.read_lock_holder:
            in_background(lambda: holder.when_idle("DO 0", within=HOLDER_TIMEOUT))
        with self._mutex:
            held = {name: session for name, session in self._held.items() if name not in self._lost}

        def is_mine(session: Session) -> Optional[bool]:
            # Use a long timeout: a timeout closes the connection, which would lose the lock on a server that is only
            # slow.
            rows = session.when_idle(*self._ownership_query, within=LOCK_SECONDS)
            return None if rows is None else bool(rows and rows[0].get("mine"))

        outcome = in_parallel({n: functools.partial(is_mine, s) for n, s in held.items()}, within=KEEP_EVERY)
        for name, session in held.items():
            seen = outcome[name]
            if isinstance(seen, HaError):
                self._mark_lost(name, session, seen.message)
            elif seen is False:
                self._mark_lost(name, session, "the connection no longer holds the lock")

    @property
    def _ownership_query(self) -> tuple[str, tuple[str]]:
        return "SELECT IS_USED_LOCK(%s) = CONNECTION_ID() AS mine", (self._name,)

    def _mark_lost(self, name: str, session: Session, why: str) -> None:
        with self._mutex:
            if self._held.get(name) is session:
                self._lost.setdefault(name, why)

    def check(self) -> None:
        """Verify on every member that this run still holds its lock. A check that times out counts as a lost lock.

        :raises HaError: ``lock_lost``, now and on every later call.
        """
        with self._mutex:
            held = {name: session for name, session in self._held.items() if name not in self._lost}

        def is_mine(session: Session) -> bool:
            return bool(session.one(*self._ownership_query, within=self._within).get("mine"))

        outcome = in_parallel({n: functools.partial(is_mine, s) for n, s in held.items()}, within=self._within)
        for name, session in held.items():
            seen = outcome[name]
            if seen is not True:
                self._mark_lost(
                    name, session, seen.message if isinstance(seen, HaError) else "the lock check timed out"
                )
        with self._mutex:
            lost = dict(self._lost)
        if lost:
            raise HaError(
                "lock_lost",
                f"the cluster lock was lost: {_format_by_member(lost)}",
                evidence={"lock": self._name, "members": sorted(lost), "why": lost},
                next_step="Run again. The interrupted work is resumed, unless another run has acted in the meantime.",
            )

    # --- releasing ---------------------------------------------------------------------------------------------------
    def drop_for_restart(self, name: str) -> None:
        """Drop the lock on a member that is about to restart. Call ``take`` again after the restart."""
        with self._mutex:
            session = self._held.pop(name, None)
            self._lost.pop(name, None)
        self._pool.unpin(name)
        if session is not None:
            session.close()

    def release(self) -> None:
        """Release all locks. The connections stay open and are unpinned."""
        self._end.set()
        if self._thread is not None:
            self._thread.join(KEEP_EVERY + 1)
            self._thread = None
        self._release_on(self.held)

    def _release_on(self, names: Sequence[str]) -> None:
        with self._mutex:
            sessions = {name: self._held.pop(name) for name in names}
            for name in names:
                self._lost.pop(name, None)
        outcome = in_parallel(
            {n: functools.partial(self._drop, s) for n, s in sessions.items()}, within=2 * self._within
        )
        for name, session in sessions.items():
            if outcome[name] is not True:
                session.close()
            self._pool.unpin(name)

    def _drop(self, session: Session) -> bool:
        """Release the lock. Close the connection if it does not respond, which also releases the lock."""
        try:
            session.execute("DO RELEASE_LOCK(%s)", (self._name,), within=self._within)
            session.execute("SET SESSION wait_timeout = %s", (WAIT_TIMEOUT,), within=self._within)
        except HaError:
            session.close()
        return True


def _got(row: Row) -> bool:
    return int(row.get("got") or 0) == 1


def _format_by_member(why: Mapping[str, str]) -> str:
    return "; ".join(f"{name}: {text}" for name, text in sorted(why.items()))
