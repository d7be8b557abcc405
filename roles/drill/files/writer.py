# SPDX-License-Identifier: GPL-3.0-or-later
"""The drill's writer: a ledger application that writes through the application endpoint and logs every outcome.

Input: `--config FILE`, a JSON object (mode 0600; times in seconds unless the key says otherwise):

    address, port=3306      the endpoint that applications use: a VIP, or HAProxy's writer port
    endpoints               instead of `address`, a driver's host list: [{"address", "port"=`port`}, ...], such as
                            the write ports of all hosts; tried in order, beginning with the last one that worked
    user, password          an account with SELECT, INSERT, UPDATE (and CREATE) on lossless_drill.*
    log                     path of the JSON lines that are written; must not exist yet
    connections=8           threads that keep their connection
    fresh_connections=2     threads that connect for every transaction, so they reach a moved VIP immediately
    pause_ms=10             pause of each thread between two transactions
    large=[]                [{"megabytes", "every"=null}, ...]: one thread each, with transactions of that size: a
                            single one, or one after another with `every` seconds in between
    change_tables_every=null   seconds between two DDL statements
    accounts=64             number of accounts that the ledger's rows are spread over
    run=null                number of this run (1 to 2097151); null: the highest run in the ledger plus one
    create_schema=true      create lossless_drill and its tables when they are missing
    prepare_timeout=30      time limit for creating the schema and the accounts
    duration=null           stop after this time; null: on SIGTERM
    stop_timeout=null       how long to wait for transactions in flight at the end; null: read_timeout + 1
    flush_interval_ms=10    longest time (20 at most) that an outcome waits for the log's next fsync
    connect_timeout=0.3, handshake_timeout=1, read_timeout=5, tls, tls_ca, tls_verify_identity   see drill_mysql.py

Output: JSON lines. `monotonic` times are CLOCK_MONOTONIC of this host, `wall` times are Unix time; both in seconds.

    {"type": "start", "run", "accounts", "connections", "fresh_connections", "monotonic", "wall"}
    {"type": "outcome", "id", "writer", "started", "started_wall", "commit_started", "ended", "ended_wall",
     "unread", "outcome", "server_uuid", "error"}   started, commit_started (null: COMMIT was not sent), ended:
                                                monotonic; unread: how long before `ended` the OK reached this host
    {"type": "connected", "writer", "server_uuid", "monotonic", "wall"}      when a thread's server changed or is back
    {"type": "no_connection", "writer", "attempts", "monotonic", "wall", "error"}    at most ten per second per thread
    {"type": "summary", "acknowledged", "failed", "unknown", "slowest_flush_ms", "monotonic", "wall"}  ended cleanly

Outcomes: `acknowledged`, COMMIT returned OK; `failed`, certainly not committed; `unknown`, everything else. An
outcome counts when its line is on disk: one thread writes and fsyncs them in batches. No id is ever tried twice.

Exit status: 0 after SIGTERM or `duration`; 1 if preparing or logging failed; 2 for an invalid configuration.
"""

from __future__ import annotations

import dataclasses
import itertools
import os
import queue
import random
import signal
import sys
import threading
import time
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any, Callable, TextIO

import heavy
import pymysql
from drill_common import (
    EXIT_BAD_CONFIG,
    EXIT_DONE,
    EXIT_FAILED,
    MAX_RUN,
    MAX_WRITERS,
    ConfigError,
    account_id,
    config_path,
    entry_of,
    json_line,
    load_config,
    positive,
    reject_unknown,
    required,
    row_id,
    run_of,
    tcp_port,
)
from drill_mysql import (
    CONNECTION_KEYS,
    Access,
    Endpoint,
    HostList,
    access_from,
    discard,
    error_document,
    error_number,
    unread_for,
)

ACKNOWLEDGED, FAILED, UNKNOWN = "acknowledged", "failed", "unknown"

ROLLED_BACK_BY_COMMIT = frozenset(
    {
        1205,  # ER_LOCK_WAIT_TIMEOUT: COMMIT did not get its metadata lock, before the engine prepared anything
        1213,  # ER_LOCK_DEADLOCK: the transaction was chosen as victim and rolled back
        1290,  # ER_OPTION_PREVENTS_STATEMENT: (super_)read_only was found ON before the engine prepared anything
        3101,  # ER_TRANSACTION_ROLLBACK_DURING_COMMIT: Group Replication's certification failed
    }
)
"""Errors from COMMIT that guarantee a rollback (1205 and 1290 were also tested on 9.7.4). Errors such as 1180 (error
during COMMIT), 1053 (shutdown), 1317 (interrupted) or 3100 (a hook failed) are excluded, because they can occur after
the binlog was written.
"""

SESSION_SURVIVES = frozenset({1205, 1213, 3101})
"""Errors that affect only the transaction. After any other error the connection is discarded: its server may be
read-only, shutting down or demoted (1290, 1836, 1053, 3032), or gone.
"""

CONNECT_REPORT_INTERVAL = 0.1
BACKOFF_SECONDS = (0.01, 0.05)
LONGEST_FLUSH_INTERVAL_MS = 20.0

KNOWN_KEYS = CONNECTION_KEYS + (
    "address",
    "port",
    "endpoints",
    "log",
    "connections",
    "fresh_connections",
    "pause_ms",
    "large",
    "change_tables_every",
    "accounts",
    "run",
    "create_schema",
    "prepare_timeout",
    "duration",
    "stop_timeout",
    "flush_interval_ms",
)

DATABASE_ERRORS = (pymysql.err.Error, OSError)
"""Exceptions that a database operation raises for external causes. Any other is a bug and crashes the thread."""

SCHEMA = (
    "CREATE DATABASE IF NOT EXISTS lossless_drill",
    """CREATE TABLE IF NOT EXISTS lossless_drill.account (
         id BIGINT NOT NULL PRIMARY KEY,
         balance DECIMAL(18,2) NOT NULL DEFAULT 0,
         movements BIGINT NOT NULL DEFAULT 0,
         last_modify_date DATETIME(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6) ON UPDATE CURRENT_TIMESTAMP(6)
       ) ENGINE=InnoDB""",
    """CREATE TABLE IF NOT EXISTS lossless_drill.ledger (
         id BIGINT NOT NULL PRIMARY KEY,
         writer INT NOT NULL,
         sequence BIGINT NOT NULL,
         account BIGINT NOT NULL,
         amount DECIMAL(18,2) NOT NULL,
         note VARCHAR(64) NOT NULL,
         last_modify_date DATETIME(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6) ON UPDATE CURRENT_TIMESTAMP(6)
       ) ENGINE=InnoDB""",
    heavy.SCHEMA,
)

HIGHEST_ID = (
    "SELECT GREATEST(COALESCE((SELECT MAX(id) FROM lossless_drill.ledger), 0),"
    " COALESCE((SELECT MAX(id) FROM lossless_drill.account), 0))"
)
INSERT_ACCOUNT = "INSERT IGNORE INTO lossless_drill.account (id) VALUES (%s)"
INSERT_ENTRY = (
    "INSERT INTO lossless_drill.ledger (id, writer, sequence, account, amount, note) VALUES (%s, %s, %s, %s, %s, %s)"
)
UPDATE_BALANCE = "UPDATE lossless_drill.account SET balance = balance + %s, movements = movements + 1 WHERE id = %s"


@dataclass(frozen=True)
class Settings:
    """The validated configuration. Times in seconds."""

    endpoints: tuple[Endpoint, ...]
    log: str
    access: Access
    connections: int
    fresh_connections: int
    pause: float
    large: tuple[heavy.Large, ...]
    change_tables_every: float | None
    accounts: int
    run: int | None
    create_schema: bool
    prepare_timeout: float
    duration: float | None
    stop_timeout: float
    flush_interval: float


@dataclass
class Attempt:
    """A started transaction. Its outcome is recorded exactly once, by its own thread or by the stopping thread."""

    identifier: int
    writer: int
    started: float
    started_wall: float
    server_uuid: str | None = None
    commit_started: float | None = None
    unread: float = 0.0
    _settled: bool = field(default=False, repr=False)
    _lock: threading.Lock = field(default_factory=threading.Lock, repr=False)

    def settle(self) -> bool:
        """Claim the right to record the outcome. Return True for the first caller only."""
        with self._lock:
            first, self._settled = not self._settled, True
            return first

    def line(self, outcome: str, error: dict[str, Any] | None) -> dict[str, Any]:
        """Return the log line for this transaction, with the current time as its end."""
        return {
            "type": "outcome",
            "id": self.identifier,
            "writer": self.writer,
            "started": self.started,
            "started_wall": self.started_wall,
            "commit_started": self.commit_started,
            "ended": time.monotonic(),
            "ended_wall": time.time(),
            "unread": self.unread,
            "outcome": outcome,
            "server_uuid": self.server_uuid,
            "error": error,
        }


def classify(commit_sent: bool, error: BaseException | None) -> str:
    """Return the outcome of a transaction that ended with `error` (None: with OK).

    An error before COMMIT was sent is definite: the session never requested the commit and is rolled back or closed.
    Once COMMIT may have left this host, only a server error that means "rolled back" is definite. A lost connection, a
    timeout or an error that can follow the binlog write leaves the outcome unknown.
    """
    if error is None:
        return ACKNOWLEDGED if commit_sent else FAILED
    if not commit_sent:
        return FAILED
    return FAILED if error_number(error) in ROLLED_BACK_BY_COMMIT else UNKNOWN


class OutcomeLog:
    """The thread that writes and fsyncs log lines in batches. On failure it sets `stop` and stores `error`."""

    def __init__(self, file: TextIO, flush_interval: float, stop: threading.Event) -> None:
        self.counts = {ACKNOWLEDGED: 0, FAILED: 0, UNKNOWN: 0}
        self.error: OSError | None = None
        self.slowest_flush = 0.0
        self._file = file
        self._flush_interval = flush_interval
        self._stop = stop
        self._queue: queue.SimpleQueue[dict[str, Any] | None] = queue.SimpleQueue()
        self._thread = threading.Thread(target=self._run, name="outcome-log", daemon=True)

    def start(self) -> None:
        self._thread.start()

    def put(self, line: dict[str, Any]) -> None:
        """Queue a line. It is on disk at most one flush interval plus one fsync later."""
        self._queue.put(line)

    def close(self, timeout: float) -> None:
        """Write all queued lines and stop the thread. Raises the OSError that prevented writing, if any."""
        self._queue.put(None)
        self._thread.join(timeout)
        if self._thread.is_alive():
            self.error = self.error or OSError("the log could not be flushed in time")
        if self.error is not None:
            raise self.error

    def _run(self) -> None:
        try:
            for batch in self._batches():
                self._write(batch)
        except OSError as error:
            self.error = error
            self._stop.set()

    def _batches(self) -> Iterator[list[dict[str, Any]]]:
        """Yield batches of lines, each collected for at most the flush interval after its first line arrived."""
        while True:
            line = self._queue.get()
            batch: list[dict[str, Any]] = []
            deadline = time.monotonic() + self._flush_interval
            while line is not None:
                batch.append(line)
                try:
                    line = self._queue.get(timeout=max(0.0, deadline - time.monotonic()))
                except queue.Empty:
                    break
            yield batch
            if line is None:
                return

    def _write(self, batch: list[dict[str, Any]]) -> None:
        begun = time.monotonic()
        self._file.write("".join(json_line(line) for line in batch))
        self._file.flush()
        os.fsync(self._file.fileno())
        self.slowest_flush = max(self.slowest_flush, time.monotonic() - begun)
        for line in batch:
            if line["type"] == "outcome":
                self.counts[line["outcome"]] += 1


class Writer:
    """One thread that runs transactions in sequence, on a persistent connection or (`fresh`) a new one for each."""

    def __init__(
        self,
        number: int,
        run: int,
        settings: Settings,
        log: OutcomeLog,
        stop: threading.Event,
        connect: Callable[[], Any],
        fresh: bool = False,
        large: heavy.Large | None = None,
    ) -> None:
        self.number = number
        self.current: Attempt | None = None
        self._run_number = run
        self._settings = settings
        self._log = log
        self._stop = stop
        self._connect = connect
        self._fresh = fresh
        self._large = large
        self._pause = (large.every or 0.0) if large else settings.pause
        self._session: Any | None = None
        self._server_uuid: str | None = None
        self._announced_uuid: str | None = None
        self._unreported_attempts = 0
        self._reported_at = float("-inf")

    def run(self) -> None:
        """Write until `stop` is set. The transaction in flight is finished first."""
        for sequence in itertools.count():
            if self._stop.is_set() or not self._connected():
                break
            outcome, session_is_good = self._transaction(sequence)
            if outcome == ACKNOWLEDGED and self._large and self._large.every is None:
                break
            pause = self._pause if session_is_good else random.uniform(*BACKOFF_SECONDS)
            if self._fresh:
                self._drop()
            self._stop.wait(pause)
        self._drop()

    def _connected(self) -> bool:
        """Retry until a session is open. Return False if `stop` is set first."""
        while self._session is None and not self._stop.is_set():
            session = None
            try:
                session = self._connect()
                self._server_uuid = self._prepare_session(session)
            except DATABASE_ERRORS as error:
                discard(session)
                self._report_no_connection(error)
                self._stop.wait(random.uniform(*BACKOFF_SECONDS))
            else:
                self._session = session
                self._report_connected()
        return self._session is not None

    def _prepare_session(self, session: Any) -> str:
        """Return the server's UUID, and make lock waits fail with a definite error before the client times out.

        Raises database errors.
        """
        with session.cursor() as cursor:
            cursor.execute("SET SESSION innodb_lock_wait_timeout = %s", (self._lock_wait_timeout(),))
            cursor.execute("SELECT @@global.server_uuid")
            return str(cursor.fetchone()[0])

    def _lock_wait_timeout(self) -> int:
        return max(1, int(self._settings.access.read_timeout) - 1)

    def _transaction(self, sequence: int) -> tuple[str, bool]:
        """Run one transaction and log its outcome. Return the outcome and whether the connection is still usable."""
        attempt = Attempt(
            row_id(self._run_number, self.number, sequence),
            self.number,
            time.monotonic(),
            time.time(),
            self._server_uuid,
        )
        self.current = attempt
        error: BaseException | None = None
        try:
            self._move_money(attempt, sequence)
            attempt.commit_started = time.monotonic()
            self._session.commit()  # type: ignore[union-attr]
            attempt.unread = unread_for(self._session)
        except DATABASE_ERRORS as caught:
            error = caught
        outcome = self._settle(attempt, error)
        return outcome, error is None or self._recovered(error)

    def _move_money(self, attempt: Attempt, sequence: int) -> None:
        """Execute all statements of the transaction except COMMIT. Raises database errors."""
        entry = entry_of(attempt.identifier, self._settings.accounts)
        note = f"writer {self.number} sequence {sequence}"
        session: Any = self._session
        session.begin()
        with session.cursor() as cursor:
            if self._large:
                self._large.write(cursor, attempt.identifier)
            cursor.execute(INSERT_ENTRY, (attempt.identifier, self.number, sequence, entry.account, entry.amount, note))
            if cursor.execute(UPDATE_BALANCE, (entry.amount, entry.account)) != 1:
                raise pymysql.err.DataError(f"account {entry.account} does not exist")

    def _settle(self, attempt: Attempt, error: BaseException | None) -> str:
        outcome = classify(attempt.commit_started is not None, error)
        document = None if error is None else error_document(error, self._settings.access)
        if attempt.settle():
            self._log.put(attempt.line(outcome, document))
        return outcome

    def _recovered(self, error: BaseException) -> bool:
        """Keep the session only if the error affected just the transaction and the rollback succeeds."""
        if error_number(error) in SESSION_SURVIVES:
            try:
                self._session.rollback()  # type: ignore[union-attr]
                return True
            except DATABASE_ERRORS:
                pass  # the connection is lost as well: fall through and discard it
        self._drop()
        return False

    def _drop(self) -> None:
        discard(self._session)
        self._session = None

    def _report_connected(self) -> None:
        """Log a line if the server has changed or has become reachable again."""
        if self._server_uuid == self._announced_uuid and not self._unreported_attempts:
            return
        self._announced_uuid, self._unreported_attempts = self._server_uuid, 0
        self._log.put(
            {
                "type": "connected",
                "writer": self.number,
                "server_uuid": self._server_uuid,
                "monotonic": time.monotonic(),
                "wall": time.time(),
            }
        )

    def _report_no_connection(self, error: BaseException) -> None:
        self._unreported_attempts += 1
        self._announced_uuid = None
        now = time.monotonic()
        if now - self._reported_at < CONNECT_REPORT_INTERVAL:
            return
        self._log.put(
            {
                "type": "no_connection",
                "writer": self.number,
                "attempts": self._unreported_attempts,
                "monotonic": now,
                "wall": time.time(),
                "error": error_document(error, self._settings.access),
            }
        )
        self._reported_at, self._unreported_attempts = now, 0


def prepare(settings: Settings, connect: Callable[[], Any], stop: threading.Event) -> int:
    """Create the schema and the accounts, and return the run number. Raises the last error on timeout."""
    deadline = time.monotonic() + settings.prepare_timeout
    while True:
        session = None
        try:
            session = connect()
            return _prepare_once(settings, session)
        except DATABASE_ERRORS:
            # Every step can be retried: what a partial attempt left behind belongs to a run that never wrote.
            if stop.is_set() or time.monotonic() >= deadline:
                raise
            stop.wait(random.uniform(*BACKOFF_SECONDS))
        finally:
            discard(session)


def _prepare_once(settings: Settings, session: Any) -> int:
    with session.cursor() as cursor:
        for statement in SCHEMA if settings.create_schema else ():
            cursor.execute(statement)
        if settings.large:
            cursor.execute(heavy.TRUNCATE)
        run = settings.run
        if run is None:
            cursor.execute(HIGHEST_ID)
            run = run_of(int(cursor.fetchone()[0])) + 1
        cursor.executemany(INSERT_ACCOUNT, [(account_id(run, number),) for number in range(settings.accounts)])
    session.commit()
    return run


def stop_writers(writers: list[Writer], threads: list[threading.Thread], timeout: float, log: OutcomeLog) -> None:
    """Wait for transactions in flight; those that do not end within `timeout` seconds are logged as unknown."""
    deadline = time.monotonic() + timeout
    for thread in threads:
        thread.join(max(0.0, deadline - time.monotonic()))
    for writer in writers:
        attempt = writer.current
        if attempt is not None and attempt.settle():
            # Its thread is still running and may still send COMMIT, so the outcome is unknown.
            log.put(attempt.line(UNKNOWN, {"number": None, "text": "still in flight when the writer stopped"}))


def endpoints_from(config: dict[str, Any]) -> tuple[Endpoint, ...]:
    """Return the configured endpoints in the order in which they are tried. Raises ConfigError."""
    listed = config.get("endpoints")
    if listed and config.get("address"):
        raise ConfigError("address and endpoints are mutually exclusive")
    entries = listed or [config]
    if not isinstance(entries, list) or not all(isinstance(entry, dict) for entry in entries):
        raise ConfigError("endpoints must be a list of objects with address and port")
    for entry in entries:
        required(entry, "address")
    return tuple((str(entry["address"]), tcp_port(entry, "port", config.get("port", 3306))) for entry in entries)


def settings_from(config: dict[str, Any]) -> Settings:
    """Validate a configuration. Raises ConfigError, or OSError if the CA is unreadable."""
    reject_unknown(config, KNOWN_KEYS)
    required(config, "log")
    access = access_from(config)
    connections, fresh = int(config.get("connections", 8)), int(config.get("fresh_connections", 2))
    large = heavy.large_from(config)
    if connections < 0 or fresh < 0 or not 0 < connections + fresh <= MAX_WRITERS - len(large):
        raise ConfigError(f"connections, fresh_connections and large must add up to between 1 and {MAX_WRITERS}")
    changes = config.get("change_tables_every")
    run = config.get("run")
    if run is not None and not 0 < int(run) <= MAX_RUN:
        raise ConfigError(f"run must be between 1 and {MAX_RUN}")
    flush_ms = positive(config, "flush_interval_ms", 10)
    if flush_ms > LONGEST_FLUSH_INTERVAL_MS:
        raise ConfigError(f"flush_interval_ms must be at most {LONGEST_FLUSH_INTERVAL_MS:.0f}")
    return Settings(
        endpoints=endpoints_from(config),
        log=str(config["log"]),
        access=access,
        connections=connections,
        fresh_connections=fresh,
        pause=positive(config, "pause_ms", 10) / 1000,
        large=large,
        change_tables_every=None if changes is None else positive(config, "change_tables_every", 1),
        accounts=int(positive(config, "accounts", 64)),
        run=None if run is None else int(run),
        create_schema=bool(config.get("create_schema", True)),
        prepare_timeout=positive(config, "prepare_timeout", 30),
        duration=None if config.get("duration") is None else positive(config, "duration", 1),
        stop_timeout=positive(config, "stop_timeout", 1) if config.get("stop_timeout") else access.read_timeout + 1,
        flush_interval=flush_ms / 1000,
    )


def write(settings: Settings, stop: threading.Event, connect: Callable[..., Any]) -> None:
    """Prepare, write until `stop` is set or the duration ends, and log a summary. Raises DATABASE_ERRORS."""
    with open(settings.log, "x", encoding="ascii") as file:
        log = OutcomeLog(file, settings.flush_interval, stop)
        log.start()
        try:
            run = prepare(settings, connect, stop)
            log.put(
                {
                    "type": "start",
                    "run": run,
                    "accounts": settings.accounts,
                    "connections": settings.connections,
                    "fresh_connections": settings.fresh_connections,
                    "monotonic": time.monotonic(),
                    "wall": time.time(),
                }
            )
            _run_writers(settings, run, log, stop, connect)
        finally:
            log.close(timeout=30)
        # The log thread does the counting, so the summary covers only the lines that are on disk.
        file.write(
            json_line(
                {
                    "type": "summary",
                    **log.counts,
                    "slowest_flush_ms": round(log.slowest_flush * 1000, 1),
                    "monotonic": time.monotonic(),
                    "wall": time.time(),
                }
            )
        )
        file.flush()
        os.fsync(file.fileno())


def _run_writers(
    settings: Settings, run: int, log: OutcomeLog, stop: threading.Event, connect: Callable[..., Any]
) -> None:
    small = settings.connections + settings.fresh_connections
    writers = [
        Writer(number, run, settings, log, stop, connect, fresh=number >= settings.connections)
        for number in range(small)
    ]
    writers += [
        Writer(number, run, settings, log, stop, lambda: connect(read_timeout=heavy.READ_TIMEOUT), large=large)
        for number, large in enumerate(settings.large, start=small)
    ]
    threads = [threading.Thread(target=writer.run, name=f"writer-{writer.number}", daemon=True) for writer in writers]
    for thread in threads:
        thread.start()
    if settings.change_tables_every:
        arguments = (settings.change_tables_every, stop, connect)
        threading.Thread(target=heavy.change_tables, args=arguments, name="tables", daemon=True).start()
    stop.wait(settings.duration)
    stop.set()
    stop_writers(writers, threads, settings.stop_timeout, log)


def _open(hosts: HostList, access: Access, read_timeout: float | None) -> Any:
    if read_timeout:
        access = dataclasses.replace(access, read_timeout=read_timeout)
    return hosts.connect(access)


def main() -> int:
    stop = threading.Event()
    for number in (signal.SIGTERM, signal.SIGINT):
        signal.signal(number, lambda _number, _frame: stop.set())
    try:
        settings = settings_from(
            load_config(config_path("Write through the applications' endpoint; log every outcome."))
        )
    except (ConfigError, OSError) as error:
        print(f"writer: {error}", file=sys.stderr)
        return EXIT_BAD_CONFIG
    hosts = HostList(settings.endpoints)
    try:
        write(settings, stop, lambda read_timeout=None: _open(hosts, settings.access, read_timeout))
    except DATABASE_ERRORS as error:
        print(f"writer: {error_document(error, settings.access)['text']}", file=sys.stderr)
        return EXIT_FAILED
    return EXIT_DONE


if __name__ == "__main__":
    sys.exit(main())
