# SPDX-License-Identifier: BSD-2-Clause
"""Stop and resume the writes of either side, and say which side takes them."""

from __future__ import annotations

import contextlib
import os
from typing import Any, Iterator, Mapping

from ..errors import HaError
from ..files import durable_file
from ..mysql_errors import ER
from ..server import xa
from ..server.session import Session, StatementFailed
from .model import BACK, QUICKLY, WITHIN, Migration

_LOCK_WAIT = 2
_FLAGS = """SELECT @@GLOBAL.read_only AS read_only, @@GLOBAL.super_read_only AS super_read_only,
    @@GLOBAL.offline_mode AS offline_mode,
    (SELECT VARIABLE_VALUE FROM performance_schema.persisted_variables WHERE VARIABLE_NAME = 'super_read_only')
    AS persisted"""


def read_flags(server: Session) -> dict[str, Any]:
    return server.one(_FLAGS, within=QUICKLY)


def fence(server: Session, *, persist: bool) -> None:
    """Make the server read-only for every account.

    :raises HaError: ``migration_source_busy``.
    """
    try:
        server.execute(f"SET SESSION lock_wait_timeout = {_LOCK_WAIT}", within=QUICKLY)
        server.execute(f"SET {'PERSIST' if persist else 'GLOBAL'} super_read_only = ON", within=WITHIN)
    except StatementFailed as error:
        if error.errno != ER.LOCK_WAIT_TIMEOUT:
            raise
        raise HaError(
            "migration_source_busy",
            f"cannot make {server.name} read-only: a statement or table lock did not end within {_LOCK_WAIT} s",
            next_step="Find that session with SHOW PROCESSLIST, and run the playbook again.",
        ) from error
    if xa.prepared(server, within=QUICKLY):
        raise HaError(
            "migration_source_busy",
            f"{server.name} has prepared XA transactions, which could still be committed there",
            next_step="Let the transaction manager finish them, and run the playbook again.",
        )


def unfence(server: Session, before: Mapping[str, Any]) -> None:
    """Restore what ``read_flags`` returned. Without that, make the server writable."""
    if before.get("persisted") != "ON":
        server.execute("RESET PERSIST IF EXISTS super_read_only", within=WITHIN)
    if not before.get("super_read_only"):
        server.execute(
            f"SET GLOBAL {'super_read_only' if before.get('read_only') else 'read_only'} = OFF", within=WITHIN
        )


def writable_members(migration: Migration) -> tuple[list[str], list[str]]:
    """Return the members that take writes, and those that are unreachable."""
    with migration.pool() as pool:
        flags = pool.on_each([each.name for each in migration.members], read_flags, within=QUICKLY)
    answered = {name: found for name, found in flags.items() if isinstance(found, dict)}
    writable = [name for name, found in answered.items() if not (found["read_only"] or found["offline_mode"])]
    return writable, sorted(flags.keys() - answered.keys())


def describe_writes(migration: Migration) -> str:
    """Ask both sides, and say in a sentence which of them takes the writes."""
    writable, unreachable = writable_members(migration) if migration.reaches_members else ([], [])
    try:
        with migration.connect() as session:
            source = "read-only" if session.one("SELECT @@read_only AS on_", within=QUICKLY)["on_"] else "writable"
    except HaError:
        source = "unreachable"
    if source == "writable":
        return "The source takes the writes." + (f" {', '.join(writable)} is writable too." if writable else "")
    if not migration.reaches_members:
        return f"The source is {source}." + (f" To undo a cutover, run {BACK}." if source == "read-only" else "")
    if writable:
        return f"The cluster takes the writes, on {', '.join(writable)}. The source is {source}."
    members = f"no member is writable{''.join(f', {name} is unreachable' for name in unreachable)}"
    return f"NO SIDE IS SEEN TO TAKE WRITES: the source is {source}, {members}. To undo a cutover, run {BACK}."


@contextlib.contextmanager
def exclusive(migration: Migration) -> Iterator[None]:
    """Keep a cutover and a rollback apart.

    :raises HaError: ``locked``.
    """
    try:
        handle = durable_file.lock_file(f"{migration.into}.cutover")
    except BlockingIOError as error:
        next_step = "It ends by itself, even if its playbook was killed. Run this one again in a minute."
        raise HaError("locked", "a cutover or its rollback is running", next_step=next_step) from error
    try:
        yield
    finally:
        os.close(handle)
