"""Time and memory of the pre-start check on 1 GB of relay log. Needs no lab.

    python -m benchmarks.relay_check [--megabytes 1000] [--samples 3]

The relay log is generated: uncompressed transactions of five events, in a hundred sizes. Each sample is a new process,
which finds the file in the page cache.
"""

from __future__ import annotations

import argparse
import os
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import NamedTuple

from ansible_collections.lossless.mysql_ha.plugins.module_utils.files import relay_log_report
from ansible_collections.lossless.mysql_ha.plugins.module_utils.rejoin import config, gate
from ansible_collections.lossless.mysql_ha.tests.unit.rejoin import relay_builder

from benchmarks.figures import Series
from benchmarks.result import Result, table
from harness.errors import HarnessError
from harness.machine import Condition, Watch

NAME = "relay_check"
MEGABYTES, QUICK_MEGABYTES = 1000, 50
TARGET_SECONDS, TARGET_MIB = 15.0, 100.0
GROUP = "group"
_IN_USE_FLAG_AT = 21
Build = Callable[[int, bytes], bytes]
SHAPES: dict[tuple[int, Build], dict[str, bool]] = {
    (10, relay_builder.transaction): {"small": False, "applied": True, GROUP: False},
    (10, relay_builder.tagged): {"tagged": False},
    (8000, relay_builder.transaction): {"large": False},
}
"""By the smallest size of a row in bytes and the kind of GTID: the results, and whether everything is executed."""

# getrusage would include the memory of this process at the fork.
_PROGRAM = f"""import sys, time, {gate.__name__} as gate
gate.config.GROUP_CONFIG_PATH = sys.argv.pop()
gate.main()
print(time.process_time(), open('/proc/self/status').read().split('VmHWM:')[1].split()[0])"""


class Sample(NamedTuple):
    wall: float
    cpu: float
    mebibytes: float
    condition: Condition


def write(path: Path, row: int, build: Build, size: int) -> int:
    """Write the relay log, and return the number of its transactions."""
    bodies = [relay_builder.rows(os.urandom(row + more)) for more in range(100)]
    count = 0
    with path.open("wb") as stream:
        stream.write(relay_builder.head(0))
        while size > 0:
            count += 1
            size -= stream.write(build(count, bodies[count % len(bodies)]))
        stream.flush()
        os.fsync(stream.fileno())
    return count


def _check(path: Path, group_config: str) -> tuple[Sample, str]:
    command = [sys.executable, "-c", _PROGRAM, "--config", str(path), group_config]
    with Watch() as watch:
        began = time.monotonic()
        output = subprocess.check_output(
            command, env={**os.environ, "PYTHONPATH": os.pathsep.join(sys.path)}, text=True
        )
        wall = time.monotonic() - began
    cpu, kibibytes = map(float, output.split()[-2:])
    return Sample(wall, cpu, kibibytes / 1024, watch.condition), output


def measure(directory: Path, count: int, applied: bool) -> Sample:
    """Take one sample.

    :raises HarnessError: the check did not find every transaction.
    """
    relay_builder.write_server(directory, executed=count if applied else 0, relay_logs=1)
    path = relay_builder.write_config(directory, directory)
    sample, output = _check(path, "")
    reports = config.load(str(path)).reports
    report = relay_log_report.read(reports)
    if report is None or report.damage or len(report.complete) != count:
        raise HarnessError(f"expected {count} intact transactions, found {report}: {output}")
    relay_log_report.remove(reports)
    (directory / "relay-bin.000002").unlink()
    return sample


def measure_group(directory: Path, _count: int, _applied: bool) -> Sample:
    """Take one sample with the file as a group member's relay log.

    :raises HarnessError: the check did not remove exactly its zeroed tail.
    """
    relay_builder.write_server(directory, executed=0, relay_logs=1)
    with (directory / "binlog.000001").open("r+b") as binlog:
        binlog.seek(_IN_USE_FLAG_AT)
        binlog.write(b"\1")
    log = (directory / "relay-bin.000001").rename(directory / "relay-bin-group_replication_applier.000001")
    log.with_suffix(".index").write_text(f"./{log.name}\n")
    path = relay_builder.write_config(directory, directory)
    size = log.stat().st_size
    os.truncate(log, size + 4096)
    sample, output = _check(path, str(path))
    if log.stat().st_size != size:
        raise HarnessError(f"expected {size} bytes after the check, found {log.stat().st_size}: {output}")
    log.rename(directory / "relay-bin.000001")
    return sample


def results(megabytes: int, samples: int) -> Iterator[Result]:
    everything: list[Sample] = []
    with tempfile.TemporaryDirectory(prefix=NAME) as directory:
        for (row, build), variants in SHAPES.items():
            count = write(Path(directory, "relay-bin.000001"), row, build, megabytes * 10**6)
            for name, applied in variants.items():
                take = measure_group if name == GROUP else measure
                found = [take(Path(directory), count, applied) for _sample in range(samples)]
                everything += found
                yield Result(
                    name=f"{NAME}_{name}",
                    series=Series("s", tuple(each.wall for each in found)),
                    conditions=[each.condition for each in found],
                    server_version="none",
                    target=TARGET_SECONDS,
                    phases={"cpu": Series("s", tuple(each.cpu for each in found))},
                    notes=[f"{count} transactions in {megabytes} MB"],
                )
    memory = Series("MiB", tuple(each.mebibytes for each in everything))
    yield Result(f"{NAME}_memory", memory, [each.condition for each in everything], "none", TARGET_MIB)


def run(_cluster: object, runs: int, quick: bool) -> Iterator[Result]:
    """Run the benchmark for ``benchmarks.__main__``. The lab is not used."""
    yield from results(QUICK_MEGABYTES if quick else MEGABYTES, runs)


def main() -> int:
    parser = argparse.ArgumentParser(prog=f"python -m benchmarks.{NAME}")
    parser.add_argument("--megabytes", type=int, default=MEGABYTES)
    parser.add_argument("--samples", type=int, default=3)
    options = parser.parse_args()
    found = [result.as_dict() for result in results(options.megabytes, options.samples)]
    print(table(found))
    for each in found[:-1]:
        print(f"{each['name']}: {each['phases']['cpu']['median']} s of CPU time, {each['notes'][0]}")
    return 0


if __name__ == "__main__":
    sys.exit(main())
