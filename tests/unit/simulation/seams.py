# SPDX-License-Identifier: GPL-3.0-or-later
"""The complete list of what the simulation replaces in the product. Everything else is the product's own code."""

from __future__ import annotations

import concurrent.futures
import contextlib
import functools
import inspect
import itertools
import os
import random
import sys
import threading
import time
import types
import uuid
from collections.abc import Callable, Iterable, Iterator
from typing import Any

from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog import archive
from ansible_collections.lossless.mysql_ha.plugins.module_utils.clone import copy, safeguards
from ansible_collections.lossless.mysql_ha.plugins.module_utils.clone import facts as clone_facts
from ansible_collections.lossless.mysql_ha.plugins.module_utils.files import journal
from ansible_collections.lossless.mysql_ha.plugins.module_utils.housekeeping import integrity_report, rebuilds
from ansible_collections.lossless.mysql_ha.plugins.module_utils.housekeeping.integrity_report import Report
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager import state_disk
from ansible_collections.lossless.mysql_ha.plugins.module_utils.rejoin import (
    compare,
    config,
    follow,
    rewind,
    stopped_server,
    withdraw,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication import facts, logged_terms
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication.schema_repair import SchemaRepair
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import (
    applier,
    client_sessions,
    differing_settings,
    differing_tables,
    disk_full,
    dump_threads,
    event_states,
    keeper_report,
    keeper_requests,
    locks,
    page_requests,
    pool,
    read,
    service_versions,
    session,
    skipped_transactions,
    statement_timeout,
    xa,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.applier_progress import ApplierActivity
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology import withdrawal_queries
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology.schema_damage import Traces
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology.schema_damage_queries import read_traces

from . import readings
from .connection import Connection
from .mysqld import gtid_set
from .storage import Storage
from .world import World

_PRODUCT = journal.__name__.removesuffix("files.journal")
_PACKAGES = ("files.journal", "server", "topology", "replication", "failover", "rejoin", "manager", "keeper", "advice")
_MODULES = tuple(_PRODUCT + name for name in _PACKAGES)

Place = tuple[Any, str]
Change = tuple[Any, str, Any]


@functools.cache
def _names(original: Any) -> list[Place]:
    """Return every global name under which the product knows an object."""
    modules = [module for name, module in sorted(sys.modules.items()) if name.startswith(_MODULES)]
    return [(module, name) for module in modules for name, value in vars(module).items() if value is original]


def everywhere(original: Any, replacement: Any) -> list[Change]:
    """Return the changes that replace a function or module wherever the product has imported it."""
    home = [(sys.modules[original.__module__], original.__name__)] if inspect.isfunction(original) else []
    return [(owner, name, replacement) for owner, name in dict.fromkeys((*home, *_names(original)))]


@contextlib.contextmanager
def applied(changes: Iterable[Change]) -> Iterator[None]:
    """Make the changes for the duration of the context."""
    with contextlib.ExitStack() as undo:
        for owner, name, replacement in changes:
            original = vars(owner)[name] if inspect.isclass(owner) else getattr(owner, name)
            undo.callback(setattr, owner, name, original)
            setattr(owner, name, replacement)
        yield


def replacements(world: World, storage: Storage, directory: str) -> list[Change]:
    return [
        *_time_and_chance(world),
        *_network(world),
        *_queries(world),
        *_files(world, storage, directory),
    ]


@functools.cache
def _functions_with_defaults(originals: tuple[Any, ...]) -> list[Any]:
    modules = [module for name, module in sorted(sys.modules.items()) if name.startswith(_MODULES)]
    values = [value for module in modules for value in vars(module).values()]
    values += [member for value in values if inspect.isclass(value) for member in vars(value).values()]
    return [
        function
        for function in dict.fromkeys(value for value in values if inspect.isfunction(value))
        if function.__module__.startswith(_MODULES)
        for defaults in [(*(function.__defaults__ or ()), *(function.__kwdefaults__ or {}).values())]
        if any(default is original for default in defaults for original in originals)
    ]


def _time_and_chance(world: World) -> Iterator[Change]:
    clock, runs = world.scheduler, itertools.count(1)
    sleep = clock.for_tasks(clock.sleep, time.sleep)
    yield from everywhere(
        time,
        types.SimpleNamespace(
            monotonic=clock.monotonic,
            time=clock.wall,
            sleep=sleep,
            strftime=time.strftime,
            gmtime=lambda seconds=None: time.gmtime(seconds or clock.wall()),
        ),
    )
    yield from everywhere(uuid, types.SimpleNamespace(uuid4=lambda: uuid.UUID(int=next(runs) << 96)))
    originals = (time.monotonic, time.time, time.sleep, random.random)
    simulated = dict(zip(map(id, originals), (clock.monotonic, clock.wall, sleep, lambda: 0.5), strict=True))
    for function in _functions_with_defaults(originals):
        positional, named = function.__defaults__ or (), function.__kwdefaults__ or {}
        yield function, "__defaults__", tuple(simulated.get(id(value), value) for value in positional)
        yield function, "__kwdefaults__", {name: simulated.get(id(value), value) for name, value in named.items()}


def _network(world: World) -> Iterator[Change]:
    def connect(name: str, host: str, port: int, _login: Any, within: float, **options: Any) -> Connection:
        return Connection(world, name, host, within, port=port, batches=options.get("batches", False))

    def no_thread(*_arguments: Any, **options: Any) -> None:
        raise NotImplementedError(f"a real thread would run outside virtual time: {options}")

    clock = world.scheduler
    yield session.Session, "connect", staticmethod(clock.for_tasks(connect, session.Session.connect))
    yield from everywhere(pool.in_parallel, clock.for_tasks(clock.in_parallel, pool.in_parallel))
    yield from everywhere(pool.in_background, clock.for_tasks(clock.in_background, pool.in_background))
    yield concurrent.futures, "wait", clock.for_tasks(clock.wait, concurrent.futures.wait)
    thread = clock.for_tasks(no_thread, threading.Thread)
    yield from everywhere(threading, types.SimpleNamespace(**{**vars(threading), "Thread": thread}))
    # The world keeps a lock alive while its holder can reach the server.
    yield locks.Locks, "_keep_alive", lambda self: None


def _queries(world: World) -> Iterator[Change]:
    def query(original: Any, answer: Callable[[Connection], Any]) -> list[Change]:
        def run(connection: Connection, *_values: Any, within: float, **_options: Any) -> Any:
            return connection.call(lambda: answer(connection), within)

        return everywhere(original, run)

    yield from query(read.read_state, lambda c: readings.state(world, c.server, c.name))
    yield from query(facts.read_facts, lambda c: readings.facts(world, c.server))
    yield from query(applier.read_activity, lambda c: ApplierActivity(gtid_set(c.server.data.executed)))
    yield from query(clone_facts.read_progress, lambda c: readings.clone_progress(c.server))
    # The search receives a connection in place of binlog files.
    yield SchemaRepair, "_binlogs", lambda self, primary: self._pool().session(primary.name)
    yield logged_terms, "search", lambda c, changed_at: c.call(lambda: readings.logged_terms(c.server), 10.0)
    yield from query(page_requests.check, lambda c: page_requests.Reply(damage=c.server.data.check_pages()))
    yield safeguards, "has_integrity_service", lambda connection, within: True
    yield safeguards, "_tables", lambda connection, within: {"shop.orders"} if connection.server.data.log else set()
    # Not simulated: filters, XA, events, long transactions, routing, and a clone in progress.
    yield from query(read.read_log, lambda c: ("binlog.000001", {}))
    yield from query(facts.read_account_locks, lambda c: readings.facts(world, c.server).replication_accounts)
    yield from query(facts.read_outdated_services, lambda c: ())
    yield service_versions, "warnings", lambda *arguments, within: []
    yield differing_settings, "warnings", lambda *arguments, within: []
    yield from query(
        read_traces, lambda c: Traces(changed_at=c.server.data.term.written_at if c.server.data.term else 0.0)
    )
    yield from query(xa.in_use, lambda c: False)
    yield from query(event_states.after_promotion, lambda c: ([], []))
    yield from query(event_states.are_recorded, lambda c: True)
    yield from query(skipped_transactions.read, lambda c: [])
    yield from query(differing_tables.read, lambda c: set())
    yield from query(client_sessions.long_transactions, lambda c: [])
    yield from query(client_sessions.long_writers, lambda c: [])
    yield from query(keeper_requests.read_reply, lambda c: None)
    yield from query(keeper_requests.send, lambda c: None)
    yield from query(dump_threads.read, lambda c: dump_threads.Survey(tuple(c.server.dump_threads)))
    yield from query(client_sessions.clients, lambda c: [])
    yield from query(
        disk_full.binlog_waits_for_space, lambda c: readings.reports_no_space(c.server) and c.server.serves
    )
    yield from query(keeper_report.read, lambda c: () if c.server.keeper_runs else None)
    yield from query(clone_facts.is_alive, lambda c: False)
    dialect = types.SimpleNamespace(semi_sync_variable=str)
    yield from everywhere(session.get_dialect, lambda connection, within: dialect)
    yield from everywhere(
        statement_timeout.execute, lambda connection, sql, within, **_budget: connection.execute(sql, within=within)
    )


def _files(world: World, storage: Storage, directory: str) -> Iterator[Change]:
    yield from everywhere(archive.server_uuid, storage.server_uuid)
    for name in ("shut_down_cleanly", "ended_as_replica", "has_transactions_outside", "read"):
        yield stopped_server, name, getattr(storage, name)
    # The simulated binlog has no connections or logical clock, so it never contradicts a proof.
    yield withdraw.ProofCheck, "run", lambda self, **_server: withdraw.Finding()
    yield from everywhere(withdrawal_queries.read_withdrawals, lambda connection, within: ())
    yield from everywhere(rewind.archive_transactions, storage.archive)
    yield archive, "add_rows", lambda target: {}
    yield rewind, "rewind", storage.rewind
    yield rewind, "save_binlog_tail", lambda *arguments: None
    yield from everywhere(compare.compare, storage.compare)
    yield from everywhere(copy.clone, storage.clone)
    yield copy, "prepare", storage.prepare_clone
    yield copy, "from_donor", storage.clone_statement
    yield copy, "finish", storage.finish_clone
    yield copy, "protect_failed_recipient", lambda *arguments, within: None
    yield integrity_report, "read", lambda: Report(world.servers[world.scheduler.process.host].data.known_damage)
    yield rebuilds, "count_attempt", lambda now: None
    yield rebuilds, "are_exhausted", lambda now: False
    yield follow, "_process_began", storage.process_began
    yield config, "GROUP_CONFIG_PATH", os.path.join(directory, "group.json")

    # Journals and histories are real files. They need no sync, their times are virtual, and a kill closes them.
    acquire, write = journal.Journal.acquire, journal.Journal.write

    def acquire_until_killed(self: journal.Journal, wait: float = 0.0) -> None:
        world.scheduler.process.cleanups.append(self.release)
        acquire(self, wait)

    def write_at_virtual_time(self: journal.Journal, what: str, **values: Any) -> None:
        write(self, what, **values)
        os.utime(self.path, (world.scheduler.wall(),) * 2)
        world.after_change()
        world.scheduler.check_alive()

    yield journal.Journal, "acquire", acquire_until_killed
    yield journal.Journal, "write", write_at_virtual_time
    yield state_disk.DiskQueue, "run", lambda self, operation, within=0.0: operation()
    yield os, "fsync", lambda handle: None
    yield os, "fdatasync", lambda handle: None
