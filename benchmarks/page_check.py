"""The scan of a tablespace versus ``innochecksum``, on the same file in the page cache, and its cost in a backup.

The scan alone needs no lab:

    python -m benchmarks.page_check --file PATH.ibd [--samples 5]

Without ``--file``, the pages are generated. Both programs run as processes of their own, in turns.
"""

from __future__ import annotations

import argparse
import os
import resource
import shutil
import struct
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

from ansible_collections.lossless.mysql_ha.plugins.module_utils.innodb.crc32c import crc32c

from benchmarks import backup_full, ballast
from benchmarks.figures import HIGHER, Series
from benchmarks.interleave import alternating
from benchmarks.result import Result, table
from harness.cluster import Cluster
from harness.errors import HarnessError
from harness.machine import Watch
from lab.config import CHECKOUT

NAME = "page_check"
MEGABYTES, QUICK_MEGABYTES = 2048, 128
_PAGE_SIZE, _INDEX_PAGE = 16384, 17855
_SCAN = """import sys
from ansible_collections.lossless.mysql_ha.plugins.module_utils.innodb.tablespace import Tablespace
with Tablespace(sys.argv[1:], lambda name: (), direct=False) as file:
    sys.exit(bool(file.check_header()) or any(faults for _next, faults in file.scan()))"""


def generate(path: Path, megabytes: int) -> None:
    count, filler = (megabytes << 20) // _PAGE_SIZE, os.urandom(_PAGE_SIZE - 46)
    with path.open("wb") as file:
        for number in range(count):
            body = filler if number else struct.pack(">I4xI", 1, count).ljust(len(filler), b"\0")
            head = struct.pack(">I8xQH", number, 1, _INDEX_PAGE if number else 8)
            checksum = struct.pack(">I", crc32c(head) ^ crc32c(body))
            file.write(checksum + head + struct.pack(">8xI", 1) + body + checksum + struct.pack(">I", 1))


def _innochecksum() -> str:
    own = sorted(CHECKOUT.glob("build/mysql-*/bin/innochecksum"))
    if found := shutil.which("innochecksum") or (own and str(own[-1])):
        return found
    raise HarnessError("innochecksum is missing; run: make lab-up LAB_MYSQLD=8.4")


def measure(path: Path, samples: int) -> Result:
    commands = {NAME: [sys.executable, "-c", _SCAN], "innochecksum": [_innochecksum()]}
    rates: dict[str, list[float]] = {name: [] for name in commands}
    environment = {**os.environ, "PYTHONPATH": str(CHECKOUT / "build" / "collections")}
    with Watch() as watch:
        for _round, name in alternating(list(commands), samples):
            began = time.monotonic()
            subprocess.run([*commands[name], str(path)], env=environment, check=True)
            rates[name].append(path.stat().st_size / 1e6 / (time.monotonic() - began))
    ratios = tuple(own / other for own, other in zip(*rates.values(), strict=True))
    phases = {name: Series("MB/s", tuple(found), HIGHER) for name, found in rates.items()}
    memory = f"at most {resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss >> 10} MiB of memory"
    return Result(NAME, Series("x innochecksum", ratios, HIGHER), [watch.condition], "", 1.0, phases, [memory])


def _generated(megabytes: int, samples: int) -> Result:
    with tempfile.TemporaryDirectory(dir=CHECKOUT / "build") as directory:
        generate(Path(directory, "t.ibd"), megabytes)
        return measure(Path(directory, "t.ibd"), samples)


def run(cluster: Cluster, runs: int, quick: bool) -> Iterator[Result]:
    """Measure the scan, and how much longer the check makes a backup by clone."""
    megabytes = QUICK_MEGABYTES if quick else MEGABYTES
    yield _generated(megabytes, runs)
    back_up, started_at = backup_full.prepare(cluster), time.time()
    with ballast.dropped_afterwards(cluster):
        ballast.fill(cluster, megabytes // 2)
        found = backup_full.compare(back_up, "clone", "unchecked", runs)
    cost, version = Series("1", tuple(1 / each for each in found.ratios)), cluster.primary().version
    yield Result(f"{NAME}_backup", cost, found.conditions, version, 1.1, found.seconds, [found.size], started_at)


def main() -> int:
    parser = argparse.ArgumentParser(prog=f"python -m benchmarks.{NAME}")
    parser.add_argument("--file", type=Path, help="a tablespace that no server is writing")
    parser.add_argument("--samples", type=int, default=5)
    options = parser.parse_args()
    found = (
        measure(options.file, options.samples) if options.file else _generated(MEGABYTES, options.samples)
    ).as_dict()
    print(table([found]))
    print(*(f"{name}: {each['median']} MB/s" for name, each in found["phases"].items()), *found["notes"], sep="; ")
    return 0


if __name__ == "__main__":
    sys.exit(main())
