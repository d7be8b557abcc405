"""Measure the services and the collection's directories from this machine, which costs the hosts almost nothing."""

from __future__ import annotations

import contextlib
import os
import threading
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from pathlib import Path

from drills.errors import RUN_ERRORS
from drills.week import record as names
from drills.week.record import Sample
from harness import keeper, manager
from harness.archive import REPOSITORY
from harness.backup_host import HOST as BACKUP_HOST
from harness.cluster import Cluster
from harness.hosts import Hosts
from harness.manager import CONTROL_HOST
from harness.progress import log_progress
from lab.faults import Target, units
from lab.names import short_name

EVERY = 10.0
ARCHIVER_UNIT = "lossless-mysql-ha-stream"
_PARENTS = ("etc", "run", "var/cache", "var/lib")
_WITNESS_FILES = "var/lib/lossless-mysql-ha-witness/witness.[0-9]*"
_MIB = 1 << 20
_ANONYMOUS = ("RssAnon", "VmSwap")
"""The whole RSS falls whenever the kernel reclaims pages of the program's files, which would hide a leak."""


def path_on(hosts: Hosts, name: str, path: str = "/") -> Path:
    """Return the path under which this machine sees a host's file."""
    return Path(f"/proc/{hosts.pid(name)}/root{path}")


def measure_process(root: Path, pid: int) -> dict[str, float]:
    """Return the values of a process by topic; none if it has ended."""
    process = root / "proc" / str(pid)
    try:
        status = dict(line.split(":", 1) for line in (process / "status").read_text().splitlines())
        return {
            names.MEMORY: round(sum(int(status[each].split()[0]) for each in _ANONYMOUS) / 1024, 2),
            names.THREADS: int(status["Threads"]),
            names.DESCRIPTORS: len(os.listdir(process / "fd")),
        }
    except (FileNotFoundError, ProcessLookupError, KeyError):
        return {}


def measure_directories(directories: Iterable[Path]) -> float:
    """Return the size of their files in MiB, without a witness's current ones. Files may vanish meanwhile."""
    found = (Path(parent, name) for each in directories for parent, _below, files in os.walk(each) for name in files)
    return measure_files(each for each in found if not each.match(_WITNESS_FILES))


def measure_files(files: Iterable[Path]) -> float:
    size = 0
    for each in files:
        with contextlib.suppress(FileNotFoundError):
            size += each.lstat().st_size
    return round(size / _MIB, 3)


def take(cluster: Cluster, at: float, faults: int) -> Sample:
    """Take a sample. The keepers are also summed, because the primary's uses more, and that role moves."""
    hosts, servers = cluster.hosts, [short_name(each.name) for each in cluster.access.members]
    keepers = {f"keeper on {name}": (name, keeper.UNIT) for name in servers}
    processes = {names.MANAGER: (CONTROL_HOST, manager.UNIT), names.ARCHIVER: (BACKUP_HOST, ARCHIVER_UNIT), **keepers}
    roots = {name: path_on(hosts, name) for name in (CONTROL_HOST, BACKUP_HOST, *servers)}
    pids = {name: units.main_pid(Target(hosts.lab, host), unit) for name, (host, unit) in processes.items()}
    values: dict[str, dict[str, float]] = {}
    for name, (host, _unit) in processes.items():
        for topic, value in measure_process(roots[host], pids[name]).items():
            values.setdefault(topic, {})[name] = value
    for found in values.values():
        if keepers.keys() <= found.keys():
            found[names.KEEPERS] = round(sum(found[name] for name in keepers), 2)

    def measure_hosts(*of: str) -> float:
        return measure_directories(
            each for name in of for parent in _PARENTS for each in (roots[name] / parent).glob("lossless-mysql-ha*")
        )

    repository = roots[BACKUP_HOST] / REPOSITORY.lstrip("/")
    values[names.DISK] = {
        names.CONTROL_FILES: measure_hosts(CONTROL_HOST),
        names.DATABASE_FILES: measure_hosts(*servers),
        names.WITNESS_FILES: measure_files(each for name in servers for each in roots[name].glob(_WITNESS_FILES)),
        names.BINLOG_ARCHIVE: measure_directories([repository / "stream"]),
        # With those that were interrupted.
        names.FULL_BACKUPS: sum(each.is_dir() for each in (repository / "full").iterdir()),
        names.FULL_BACKUP_SIZE: measure_directories([repository / "full"]),
    }
    return Sample(round(at, 1), faults, pids, values)


@contextmanager
def sampling(add_sample: Callable[[], None]) -> Iterator[None]:
    """Sample before the block, throughout it, and after it."""
    stop = threading.Event()

    def repeat() -> None:
        while not stop.wait(EVERY):
            try:
                add_sample()
            except (*RUN_ERRORS, OSError) as error:
                log_progress(f"a sample is missing: {error}")

    add_sample()
    thread = threading.Thread(target=repeat, name="samples")
    thread.start()
    try:
        yield
    finally:
        stop.set()
        thread.join()
    add_sample()
