"""The cost of the consistency check: full tables, row rechecks, locating differences, and memory.

* ``consistency_whole_TABLE``: single-threaded speed of checking a table, relative to a plain checksum of the same table
  (``BIT_XOR(UNHEX(SHA2(CONCAT_WS('#', ...), 256)))``, which has collisions). To measure one server, the primary is
  compared with itself over a second session. It reads every range twice, with all queries and barriers in between, so
  half of the time is one server's. Measured in pairs of alternating order.
* ``consistency_percona``: the same relative to pt-table-checksum, on the primary alone.
* ``consistency_rows``: rows rechecked individually, per second and pair of servers.
* ``consistency_find``: time with ten differing rows, relative to a clean run on the same two servers.
* ``consistency_memory_ROWS``: memory of the checking process, above the interpreter's baseline.

    python -m benchmarks.consistency --rows 10000000
    python -m benchmarks.consistency --primary HOST:PORT --replica HOST:PORT --user USER --password-file FILE
"""

from __future__ import annotations

import argparse
import dataclasses
import functools
import json
import random
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency.findings import DIFFERENT, PASS
from ansible_collections.lossless.mysql_ha.plugins.module_utils.rows import canonical
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.accounts import random_password
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Session
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import Member

from benchmarks import consistency_data as data
from benchmarks import session as benchmark_session
from benchmarks.consistency_servers import STATEMENT, ServerLogin, Servers, compare, recheck_rows, timed
from benchmarks.figures import HIGHER, Series
from benchmarks.interleave import alternating
from benchmarks.percona import PtTableChecksum
from benchmarks.result import Result, table
from harness.cluster import Cluster
from harness.errors import HarnessError
from harness.machine import Condition, Watch
from harness.paths import RESULTS, WORK
from harness.progress import log_progress
from lab.config import CHECKOUT

NAME = "consistency"
ROWS, QUICK_ROWS = 1_000_000, 50_000
SCHEMA = "lossless_bench"
ACCOUNT = "lossless_bench"

WHOLE, PERCONA, RECHECKS, FIND, MEMORY = 0.8, 1.0, 5_000.0, 1.5, 64.0
"""The targets: speed relative to the plain statement and to pt-table-checksum, rows per second, time relative to the
clean run, and MiB.
"""
DIFFERING = 10
FIND_ROWS = 10_000_000
"""The table size that the FIND target applies to."""
WIDE_SHARE, SMALL_SHARE = 4, 10
"""The number of rows in the largest table, as a multiple of the wide (all types) table and of the small table."""
_STATEMENTS = "/var/lib/lossless_bench.sql"
_CHECKED_ROWS = 20_000
_PERCONA_SECONDS = 0.5
_CAUGHT_UP = 600.0

OURS, BARE, READ, THEIRS = "ours", "bare", "read", "percona"


def run(cluster: Cluster, runs: int, quick: bool) -> Iterator[Result]:
    yield from in_lab(cluster, runs, QUICK_ROWS if quick else ROWS)


def in_lab(cluster: Cluster, runs: int, rows: int) -> Iterator[Result]:
    cluster.repair()
    name = cluster.primary().name
    (primary,) = [member for member in cluster.access.members if member.name == name]
    replica = [member for member in cluster.access.members if member.name != name][-1]
    password = random_password()

    def place(member: Member) -> ServerLogin:
        return ServerLogin(member.name, member.host, member.replication_port, ACCOUNT, password, cluster.access.ca)

    def as_root(*statements: str) -> None:
        # The password goes into a file that only root can read, never into a command line argument.
        directory, _slash, file = _STATEMENTS.rpartition("/")
        cluster.hosts.put(name, directory, file, ";\n".join(statements) + ";\n")
        cluster.hosts.run(name, "sh", "-c", f"mysql < {_STATEMENTS}; status=$?; rm {_STATEMENTS}; exit $status")

    as_root(
        f"DROP USER IF EXISTS '{ACCOUNT}'@'%'",
        f"CREATE USER '{ACCOUNT}'@'%' IDENTIFIED BY '{password}'",
        f"GRANT ALL ON {SCHEMA}.* TO '{ACCOUNT}'@'%'",
        # Differences are injected with binary logging off. pt-table-checksum needs REPLICATION CLIENT and PROCESS.
        f"GRANT PROCESS, REPLICATION CLIENT, SESSION_VARIABLES_ADMIN ON *.* TO '{ACCOUNT}'@'%'",
    )
    try:
        yield from measure(Servers(place(primary), place(replica), SCHEMA), runs, rows)
    finally:
        as_root(f"DROP USER IF EXISTS '{ACCOUNT}'@'%'")


def measure(servers: Servers, runs: int, rows: int) -> Iterator[Result]:
    """:param rows: the size of the sysbench-like table."""
    with filled(servers, rows):
        for name, number in ((data.SYSBENCH, rows), (data.WIDE, rows // WIDE_SHARE)):
            with servers.open():
                yield full_table(servers, name, number, runs)
        with servers.open():
            yield percona(servers, rows, runs)
        with servers.open():
            yield row_rechecks(servers, rows, runs)
        with servers.open():
            yield find(servers, rows, runs)
        for name, number in ((data.SMALL, rows // SMALL_SHARE), (data.SYSBENCH, rows)):
            yield memory(servers, name, number, runs)


@contextmanager
def filled(servers: Servers, rows: int) -> Iterator[None]:
    """Create and fill all tables on both servers, and drop them afterwards."""
    writer = servers.places[0].connect()
    sizes = ((data.SYSBENCH, rows), (data.WIDE, rows // WIDE_SHARE), (data.SMALL, rows // SMALL_SHARE))

    def execute(sql: str) -> None:
        writer.execute(sql, within=STATEMENT)

    try:
        execute("SET time_zone = '+00:00'")
        execute(f"DROP DATABASE IF EXISTS {servers.schema}")
        execute(f"CREATE DATABASE {servers.schema}")
        for name, number in sizes:
            execute(data.create(servers.schema, name))
            for statement in data.fill(servers.schema, name, number):
                execute(statement)
            log_progress(f"{NAME}: table {name} has {number} rows")
        execute(f"ANALYZE TABLE {', '.join(data.qualified(servers.schema, n) for n in (data.SYSBENCH, data.WIDE))}")
        _caught_up(servers, writer)
        yield
    finally:
        if writer.usable:
            execute(f"DROP DATABASE IF EXISTS {servers.schema}")
        writer.close()


def _caught_up(servers: Servers, writer: Session) -> None:
    gtids = str(writer.one("SELECT @@GLOBAL.gtid_executed AS gtids", within=STATEMENT)["gtids"])
    replica = servers.places[1].connect()
    try:
        subject = "SELECT WAIT_FOR_EXECUTED_GTID_SET(%s, %s) AS late"
        if replica.one(subject, (gtids, _CAUGHT_UP), within=_CAUGHT_UP + 10)["late"] != 0:
            raise HarnessError(f"the replica did not catch up within {_CAUGHT_UP:g} s")
    finally:
        replica.close()


# The measurements


def full_table(servers: Servers, name: str, rows: int, runs: int) -> Result:
    subject = servers.table(name)
    bare = data.bare_checksum(servers.schema, name, subject.columns)
    read = data.bare_read(servers.schema, name, subject.columns)
    variants: dict[str, Callable[[], float]] = {
        BARE: lambda: servers.seconds(bare),
        OURS: lambda: self_comparison(servers, name, rows),
        READ: lambda: servers.seconds(read),
    }
    found, conditions = in_pairs(f"{NAME}_whole_{name}", variants, runs)
    return Result(
        f"{NAME}_whole_{name}",
        Series("1", over(found[BARE], found[OURS]), HIGHER),
        conditions,
        servers.primary.version,
        target=WHOLE,
        phases={
            **{f"{variant}_seconds": Series("s", tuple(seconds)) for variant, seconds in found.items()},
            "rows_per_second": Series("1/s", tuple(rows / seconds for seconds in found[OURS]), HIGHER),
            "over_bare_read": Series("1", over(found[READ], found[OURS]), HIGHER),
        },
        notes=[
            f"{rows} rows of {len(subject.columns)} columns; speed versus plain statement, one server, one thread",
            "the primary is compared with itself: half of the total time, including all ranges, queries and barriers",
        ],
    )


def self_comparison(servers: Servers, name: str, rows: int) -> float:
    """Compare a table with itself, and return one server's share of the time in seconds."""
    result = None

    def work() -> None:
        nonlocal result
        result = compare(servers, name, servers.second)

    seconds = timed(work)
    if result is None or result.verdict != PASS or result.rows != rows:
        raise HarnessError(f"{name}: {result}")
    return seconds / 2


def percona(servers: Servers, rows: int, runs: int) -> Result:
    with tempfile.TemporaryDirectory(dir=_work()) as directory:
        theirs, notes = _percona_runner(servers, rows, _option_file(servers.places[0], Path(directory)))
        variants = {THEIRS: theirs, OURS: lambda: self_comparison(servers, data.SYSBENCH, rows)}
        found, conditions = in_pairs(f"{NAME}_percona", variants, runs)
    return Result(
        f"{NAME}_percona",
        Series("1", over(found[THEIRS], found[OURS]), HIGHER),
        conditions,
        servers.primary.version,
        target=PERCONA,
        phases={f"{variant}_seconds": Series("s", tuple(seconds)) for variant, seconds in found.items()},
        notes=[f"{rows} rows; speed relative to pt-table-checksum on one server", *notes, *collision(servers)],
    )


def _option_file(place: ServerLogin, directory: Path) -> Path:
    path = directory / "client.cnf"
    path.touch(mode=0o600)
    authority = f"ssl-ca={place.ca}\n" if place.ca else ""
    path.write_text(f"[client]\nuser={place.user}\npassword={place.password}\n{authority}")
    return path


def _percona_runner(servers: Servers, rows: int, defaults: Path) -> tuple[Callable[[], float], list[str]]:
    """Return a function that times pt-table-checksum (or, if it cannot run, its statement in chunks), and notes."""
    try:
        tool = PtTableChecksum.fetched(_work() / "percona")
        _run_percona(tool, servers, defaults)
    except HarnessError as error:
        why = f"pt-table-checksum: {error}; ran its statement instead, in adaptive chunks of {_PERCONA_SECONDS:g} s"
        return functools.partial(chunked, servers, rows), [why]
    notes = [
        f"{tool.version()}, time as reported by the tool (excludes Perl startup), --recursion-method=none",
        _wide(tool, servers, defaults),
    ]
    return functools.partial(_run_percona, tool, servers, defaults), notes


def _run_percona(tool: PtTableChecksum, servers: Servers, defaults: Path) -> float:
    place = servers.places[0]
    found, output = tool.run((place.host, place.port), defaults, servers.schema, data.SYSBENCH)
    if len(found) != 1 or found[0].errors:
        raise HarnessError(f"the run failed: {output[-400:]}")
    return found[0].seconds


def _wide(tool: PtTableChecksum, servers: Servers, defaults: Path) -> str:
    place = servers.places[0]
    found, output = tool.run((place.host, place.port), defaults, servers.schema, data.WIDE)
    if found and not found[0].errors:
        return f"the wide table: {found[0].seconds:g} s for {found[0].rows} rows"
    why = next((line.split("failed: ")[-1][:60] for line in output.splitlines() if "failed: " in line), output[-60:])
    return f"pt-table-checksum cannot check the wide table: {why}"


def chunked(servers: Servers, rows: int) -> float:
    """Run pt-table-checksum's statement with its chunk sizes. Return the seconds taken."""
    chunks = Chunks(_PERCONA_SECONDS)
    seconds = 0.0
    after = 0
    while after < rows:
        size = chunks.rows
        condition = f"(`id` >= {after + 1}) AND (`id` <= {after + size})"
        took = servers.seconds(data.percona_checksum(servers.schema, data.SYSBENCH, condition))
        chunks.took(size, took)
        seconds += took
        after += size
    return seconds


class Chunks:
    """The adaptive chunk size of pt-table-checksum. Pure.

    The first chunk has 1000 rows. Each later one has the rows that can be read in ``seconds`` at the rate so far, where
    each chunk has three quarters of the weight of the next.
    """

    def __init__(self, seconds: float) -> None:
        self.rows = 1000
        self._target_seconds = seconds
        self._rows = self._seconds = 0.0

    def took(self, rows: int, seconds: float) -> None:
        self._rows = self._rows * 0.75 + rows
        self._seconds = self._seconds * 0.75 + seconds
        self.rows = max(int(self._rows / max(self._seconds, 1e-6) * self._target_seconds), 1)


def collision(servers: Servers) -> list[str]:
    """Return notes on whether each checksum distinguishes two different rows."""
    writer = servers.places[0].connect()
    try:
        writer.execute(data.create(servers.schema, data.PAIR), within=STATEMENT)
        output: dict[str, list[str]] = {}
        for c, pad in (("a#b", "c"), ("a", "b#c")):
            writer.execute(
                f"REPLACE INTO {data.qualified(servers.schema, data.PAIR)} VALUES (1, %s, %s)",
                (c, pad),
                within=STATEMENT,
            )
            subject = servers.table(data.PAIR)
            columns = [column for column in subject.columns if column.name != "id"]
            source = data.qualified(servers.schema, data.PAIR)
            variants = {
                "pt-table-checksum": (data.percona_checksum(servers.schema, data.PAIR), "crc"),
                "the plain statement": (data.bare_checksum(servers.schema, data.PAIR, columns), "digest"),
                "ours": (f"SELECT {canonical.aggregate(columns)} FROM {source}", "digest"),
            }
            for variant, (sql, field) in variants.items():
                output.setdefault(variant, []).append(str(writer.one(sql, within=STATEMENT)[field]).lower()[:12])
        return [
            f"('a#b', 'c') and ('a', 'b#c') are {'the same' if one == other else 'different'}"
            f" to {variant}: {one}, {other}"
            for variant, (one, other) in output.items()
        ]
    finally:
        if writer.usable:
            writer.execute(f"DROP TABLE IF EXISTS {data.qualified(servers.schema, data.PAIR)}", within=STATEMENT)
        writer.close()


def row_rechecks(servers: Servers, rows: int, runs: int) -> Result:
    keys = [(key,) for key in random.Random(1).sample(range(1, rows + 1), min(_CHECKED_ROWS, rows))]
    fewer = rows // WIDE_SHARE
    wide = [(key,) for key in random.Random(2).sample(range(1, fewer + 1), min(_CHECKED_ROWS, fewer))]

    def rate(name: str, chosen: Sequence[tuple[int]]) -> float:
        seconds, again = recheck_rows(servers, name, chosen)
        if again.difference_count or again.unstable or again.rows != len(chosen):
            raise HarnessError(f"{name}: {again.difference_count} rows differ, {again.unstable} keep changing")
        return len(chosen) / seconds

    variants = {data.SYSBENCH: lambda: rate(data.SYSBENCH, keys), data.WIDE: lambda: rate(data.WIDE, wide)}
    found, conditions = in_pairs(f"{NAME}_rows", variants, runs)
    return Result(
        f"{NAME}_rows",
        Series("1/s", tuple(found[data.SYSBENCH]), HIGHER),
        conditions,
        servers.primary.version,
        target=RECHECKS,
        phases={data.WIDE: Series("1/s", tuple(found[data.WIDE]), HIGHER)},
        notes=[f"{len(keys)} random rows of each table, no differences; both servers share this machine"],
    )


def find(servers: Servers, rows: int, runs: int) -> Result:
    """Measure the cost of locating differing rows.

    The rows are changed on the primary with binary logging off, then changed back. They are far enough apart that no
    range contains two, so their cost does not depend on the table size.
    """
    chosen = [rows * (2 * number + 1) // (2 * DIFFERING) for number in range(DIFFERING)]
    writer = servers.places[0].connect()

    def shift(by: int) -> None:
        marks = ", ".join(["%s"] * len(chosen))
        sql = f"UPDATE {data.qualified(servers.schema, data.SYSBENCH)} SET k = k + %s WHERE id IN ({marks})"
        writer.execute(sql, (by, *chosen), within=STATEMENT)

    def seconds(differing: int) -> float:
        began = time.perf_counter()
        result = compare(servers, data.SYSBENCH, servers.replica)
        took = time.perf_counter() - began
        if result.verdict != (DIFFERENT if differing else PASS) or result.difference_count != differing:
            raise HarnessError(
                f"{differing} rows differ, but the check reported: {result.verdict}, {result.difference_count}"
            )
        return took

    def planted() -> float:
        shift(1)
        try:
            return seconds(DIFFERING)
        finally:
            shift(-1)

    try:
        writer.execute("SET SESSION sql_log_bin = OFF", within=STATEMENT)
        variants: dict[str, Callable[[], float]] = {"clean": lambda: seconds(0), "planted": planted}
        found, conditions = in_pairs(f"{NAME}_find", variants, runs)
    finally:
        writer.close()
    return Result(
        f"{NAME}_find",
        Series("1", extrapolated(found["planted"], found["clean"], rows)),
        conditions,
        servers.primary.version,
        target=FIND,
        phases={
            **{f"{variant}_seconds": Series("s", tuple(seconds)) for variant, seconds in found.items()},
            "as_measured": Series("1", over(found["planted"], found["clean"])),
        },
        notes=[f"{DIFFERING} differing rows among {rows}", *_extrapolation_note(rows)],
    )


def _extrapolation_note(rows: int) -> list[str]:
    if rows >= FIND_ROWS:
        return []
    return [f"extrapolated to {FIND_ROWS} rows: the differences cost the same there, and the clean run takes longer"]


def extrapolated(planted: Sequence[float], clean: Sequence[float], rows: int) -> tuple[float, ...]:
    """Return each pair's time with differences divided by its clean time, extrapolated to FIND_ROWS rows. Pure."""
    factor = max(FIND_ROWS / rows, 1.0)
    return tuple(1 + (one - other) / (other * factor) for one, other in zip(planted, clean, strict=True))


def memory(servers: Servers, name: str, rows: int, runs: int) -> Result:
    subject = json.dumps(
        {
            "primary": dataclasses.asdict(servers.places[0]),
            "replica": dataclasses.asdict(servers.places[1]),
            "schema": servers.schema,
            "table": name,
        }
    )
    beyond, whole_process = [], []
    conditions: list[Condition] = []
    version = ""
    for number in range(min(runs, 3)):
        with Watch() as watch:
            done = subprocess.run(
                [sys.executable, "-m", "benchmarks.consistency_memory"],
                check=False, input=subject, capture_output=True, text=True, timeout=_CAUGHT_UP, cwd=CHECKOUT,
            )  # fmt: skip
        if done.returncode:
            raise HarnessError(f"the checking process failed: {done.stderr[-400:]}")
        found = json.loads(done.stdout)
        if found["verdict"] != PASS or found["rows"] != rows:
            raise HarnessError(f"{name}: {found}")
        conditions.append(watch.condition)
        beyond.append((found["most"] - found["began"]) / (1 << 20))
        whole_process.append(found["most"] / (1 << 20))
        log_progress(f"{NAME}_memory_{rows} {number + 1}: {beyond[-1]:.1f} MiB above the interpreter's baseline")
    return Result(
        f"{NAME}_memory_{rows}",
        Series("MiB", tuple(beyond)),
        conditions,
        version,
        target=MEMORY,
        phases={"process": Series("MiB", tuple(whole_process))},
        notes=["peak resident memory, above the interpreter's before the collection was imported"],
    )


def in_pairs(
    figure: str, variants: dict[str, Callable[[], float]], runs: int
) -> tuple[dict[str, list[float]], list[Condition]]:
    """Run each variant once to warm up, then measure them in alternating order."""
    for once in variants.values():
        once()
    found: dict[str, list[float]] = {variant: [] for variant in variants}
    conditions: list[Condition] = []
    for number, variant in alternating(list(variants), runs):
        with Watch() as watch:
            value = variants[variant]()
        found[variant].append(value)
        conditions.append(watch.condition)
        log_progress(f"{figure} {number + 1}/{runs} {variant}: {value:.3f}")
    return found, conditions


def over(ones: Sequence[float], others: Sequence[float]) -> tuple[float, ...]:
    """Return the ratio of each pair. Pure."""
    return tuple(one / other for one, other in zip(ones, others, strict=True))


def _work() -> Path:
    WORK.mkdir(mode=0o700, parents=True, exist_ok=True)
    return WORK


# Standalone use


def address(text: str) -> tuple[str, int]:
    """Parse HOST:PORT. Pure.

    :raises ValueError: the text has another format.
    """
    host, found, port = text.rpartition(":")
    if not (found and host and port.isdigit()):
        raise ValueError(f"{text} is not HOST:PORT")
    return host, int(port)


def parser() -> argparse.ArgumentParser:
    command = argparse.ArgumentParser(prog=f"python -m benchmarks.{NAME}")
    command.add_argument("--rows", type=int, default=ROWS, help=f"rows in the largest table (default {ROWS})")
    command.add_argument("--runs", type=int, default=5, help="pairs of samples per result (default 5)")
    command.add_argument("--primary", type=address, metavar="HOST:PORT", help="use this server instead of the lab")
    command.add_argument("--replica", type=address, metavar="HOST:PORT", help="a replica of --primary")
    command.add_argument("--user", help="an account with all privileges on both servers")
    command.add_argument("--password-file", type=Path)
    command.add_argument("--schema", default=SCHEMA, help=f"schema to drop and recreate (default {SCHEMA})")
    return command


def main() -> int:
    options = parser().parse_args()
    own = (options.primary, options.replica, options.user, options.password_file)
    if not any(own):
        return benchmark_session.run_benchmarks([lambda cluster: in_lab(cluster, options.runs, options.rows)])
    if not all(own):
        parser().error("--primary, --replica, --user and --password-file must be given together")
    password = options.password_file.read_text().rstrip("\n")
    primary, replica = (
        ServerLogin(name, where[0], where[1], options.user, password)
        for name, where in (("primary", options.primary), ("replica", options.replica))
    )
    documents = []
    try:
        for result in measure(Servers(primary, replica, options.schema), options.runs, options.rows):
            log_progress(f"written: {result.write(RESULTS)}")
            documents.append(result.as_dict())
            for note in result.notes:
                log_progress(note)
    finally:
        if documents:
            print(table(documents))
    return 0


if __name__ == "__main__":
    sys.exit(main())
