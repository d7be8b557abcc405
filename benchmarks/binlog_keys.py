"""How fast the changed keys are read from binlog files. Needs no lab.

    python -m benchmarks.binlog_keys [--rows 150000] [--samples 5] [--profile]

For each row shape, a binlog file is generated in a temporary directory, with full metadata and checksums as mysqld
writes them. It has row events of 8 KiB (``binlog_row_event_max_size``) that alternate between insert, update and
delete. Every row has a new key, which is the worst case for the key store. One shape has a transaction per row.

A single process reads the file, stores the keys (in a quarter of the memory that they need, so most spill to disk), and
iterates over every distinct key with its values. The result is rows per second of CPU time.
"""

from __future__ import annotations

import argparse
import cProfile
import dataclasses
import itertools
import pstats
import sys
import tempfile
import time
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import Any

from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog import touched
from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog.events import Kind
from ansible_collections.lossless.mysql_ha.tests.unit.binlog import file_builder, row_builder

from benchmarks.figures import HIGHER, Series
from benchmarks.result import Result, table
from harness.errors import HarnessError
from harness.machine import Condition, Watch
from harness.progress import log_progress

NAME = "binlog_keys"
ROWS, QUICK_ROWS = 150_000, 20_000
TARGET = 40_000.0
"""Rows per second."""
_EVENT = 8192
_KEY_BYTES = 150
"""Approximate memory per key."""
_OPERATIONS = (Kind.WRITE_ROWS, Kind.UPDATE_ROWS, Kind.DELETE_ROWS)
_UTF8 = row_builder.optional(2, row_builder.packed(255))


@dataclasses.dataclass(frozen=True)
class Shape:
    """A table: its columns, its key's column positions, a row generator, and whether each row is a transaction."""

    fields: Sequence[row_builder.Field]
    key: Sequence[int]
    row: Callable[[int], Sequence[Any]]
    single: bool = False


def _narrow(number: int) -> Sequence[Any]:
    return number, number % 1000, number * 7, (2026, 11, 28, 1, 2, number % 60, 0)


_NARROW = (row_builder.integer(8, 8), row_builder.integer(3, 4), row_builder.number(18, 2), row_builder.datetime2(0))
_ACCOUNT = row_builder.varchar(34)
_TWENTY = (
    _ACCOUNT,
    row_builder.integer(3, 4),
    *(row_builder.integer(8, 8) for _number in range(5)),
    *(row_builder.number(18, 2) for _number in range(3)),
    *(row_builder.datetime2(6) for _number in range(3)),
    *(row_builder.varchar(60) for _number in range(5)),
    row_builder.ENUM,
    row_builder.integer(1, 1),
)


def _twenty(number: int) -> Sequence[Any]:
    moment = (2026, 11, 28, 1, 2, number % 60, number % 1000000)
    note = None if number % 3 else "a note of some letters"
    return (
        f"CZ65{number % 5000:020d}", number, *range(number, number + 5), number, -number, 0, moment, moment,
        None if number % 2 else moment, note, "EUR", "card", f"merchant {number % 977}", None, 1, 1,
    )  # fmt: skip


_WIDE = (
    row_builder.integer(8, 8),
    row_builder.varchar(255),
    row_builder.varchar(1000),
    row_builder.blob(2),
    row_builder.integer(8, 8),
    row_builder.JSON,
)


def _wide(number: int) -> Sequence[Any]:
    return number, "x" * 200, "y" * 500, b"z" * (300 + number % 1000), number, {"amount": number, "note": "n" * 100}


SHAPES = {
    "narrow": Shape(_NARROW, (0,), _narrow),
    "20_columns": Shape(_TWENTY, (0, 1), _twenty),
    "wide": Shape(_WIDE, (0,), _wide),
    "narrow_single": Shape(_NARROW, (0,), _narrow, single=True),
}


@dataclasses.dataclass(frozen=True)
class Measured:
    """One sample. ``scan`` and ``out``: CPU seconds for reading the file and for iterating over the keys."""

    rows: int
    size: int
    keys: int
    scan: float
    out: float

    @property
    def rows_per_second(self) -> float:
        return self.rows / (self.scan + self.out)

    @property
    def mb_per_second(self) -> float:
        return self.size / (self.scan + self.out) / 1e6


def write(path: Path, shape: Shape, rows: int) -> None:
    """Write the binlog file. An update never changes the key."""
    width = len(shape.fields)
    named = row_builder.names(*(f"column_{number}" for number in range(width)))
    key = row_builder.optional(8, b"".join(row_builder.packed(place) for place in shape.key))
    table_map = (int(Kind.TABLE_MAP), row_builder.table_map(shape.fields, _UTF8 + named + key))
    log = file_builder.Log()
    kinds = itertools.cycle(_OPERATIONS)
    numbers = iter(range(rows))
    with path.open("wb") as stream:
        while True:
            kind = next(kinds)
            body, count = _event(shape, kind, numbers)
            if not count:
                break
            log.transaction(table_map, (int(kind), body))
            stream.write(log.data)
            log.data.clear()
        log.rotate()
        stream.write(log.data)


def _event(shape: Shape, kind: int, numbers: Iterator[int]) -> tuple[bytes, int]:
    images, count = bytearray(), 0
    update = kind == Kind.UPDATE_ROWS
    for number in numbers:
        image = row_builder.image(shape.fields, shape.row(number))
        images += image * 2 if update else image
        count += 1
        if shape.single or len(images) > _EVENT:
            break
    width = len(shape.fields)
    return row_builder.rows(width, bytes(images), held=[[True] * width] * (2 if update else 1)), count


def read(path: Path, rows: int) -> Measured:
    """Take one sample.

    :raises HarnessError: not every key was found.
    """
    before = time.process_time()
    with touched.scan([str(path)], directory=str(path.parent), max_bytes=rows * _KEY_BYTES // 4) as found:
        between = time.process_time()
        keys = sum(1 for entry in found.tables.values() for _key in entry)
        after = time.process_time()
        changes = sum(entry.changes for entry in found.tables.values())
        if not found.complete or found.full_scans or (keys, changes) != (rows, rows):
            raise HarnessError(f"found {keys} keys in {changes} changes, expected {rows} rows: {found.everything}")
    return Measured(rows, path.stat().st_size, keys, between - before, after - between)


def results(rows: int, samples: int) -> Iterator[Result]:
    with tempfile.TemporaryDirectory(prefix=NAME) as directory:
        for name, shape in SHAPES.items():
            path = Path(directory) / "binlog.000001"
            write(path, shape, rows)
            size = path.stat().st_size
            log_progress(f"{NAME}_{name}: {rows} rows, {size / 1e6:.0f} MB")
            found: list[Measured] = []
            conditions: list[Condition] = []
            for _sample in range(samples):
                with Watch() as watch:
                    found.append(read(path, rows))
                conditions.append(watch.condition)
            path.unlink()
            yield Result(
                name=f"{NAME}_{name}",
                series=Series("rows/s", tuple(each.rows_per_second for each in found), HIGHER),
                conditions=conditions,
                server_version="none",
                target=TARGET,
                phases={
                    "throughput": Series("MB/s", tuple(each.mb_per_second for each in found), HIGHER),
                    "scan": Series("s", tuple(each.scan for each in found)),
                    "out": Series("s", tuple(each.out for each in found)),
                },
                notes=[f"{size / rows:.0f} bytes of binlog per row, {len(shape.fields)} columns"],
            )


def run(_cluster: object, runs: int, quick: bool) -> Iterator[Result]:
    """Run the benchmark for ``benchmarks.__main__``. The lab is not used."""
    yield from results(QUICK_ROWS if quick else ROWS, runs)


def main() -> int:
    parser = argparse.ArgumentParser(prog=f"python -m benchmarks.{NAME}")
    parser.add_argument("--rows", type=int, default=ROWS)
    parser.add_argument("--samples", type=int, default=5)
    parser.add_argument("--profile", action="store_true", help="print a CPU profile")
    options = parser.parse_args()
    profile = cProfile.Profile()
    if options.profile:
        profile.enable()
    found = [result.as_dict() for result in results(options.rows, options.samples)]
    if options.profile:
        profile.disable()
        pstats.Stats(profile).sort_stats("tottime").print_stats(30)
    print(table(found))
    for each in found:
        print(f"{each['name']}: {each['phases']['throughput']['median']} MB/s, {each['notes'][0]}")
    return 0


if __name__ == "__main__":
    sys.exit(main())
