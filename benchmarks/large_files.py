"""The parts of ``large_database`` that need no server: the catalogue of many files, and packing one table."""

from __future__ import annotations

import filecmp
import json
import os
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Mapping
from pathlib import Path

from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup import manifest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.repository import Repository
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import EMPTY

from benchmarks.large_job import start_clock
from harness.errors import HarnessError
from harness.packages import install
from harness.paths import WORK

BACKUPS = 16
Releases = Mapping[str, Path]
"""Collections paths, by the suffix of their results."""


def _job(collections: Path, *arguments: object) -> dict[str, float]:
    command = [sys.executable, str(Path(__file__).with_name("large_job.py")), *map(str, arguments)]
    done = subprocess.run(
        command, env={**os.environ, "PYTHONPATH": str(collections)}, stdout=subprocess.PIPE, check=True
    )
    return dict(json.loads(done.stdout))


def read_seconds(releases: Releases, number: int) -> dict[str, float]:
    """Read a repository whose backups have this number of files, which are empty and linked."""
    files = [manifest.File(f"data/tenant_{n // 1000}/t{n}.ibd.zst", 0, f"{n:064x}") for n in range(number)]
    tables = [manifest.Table(f"tenant_{n // 1000}", f"t{n}", 2, f"{n:064X}") for n in range(number)]
    with tempfile.TemporaryDirectory(dir=WORK) as place:
        full = Path(Repository.open(place, "bench", create=True).full)
        names = [f"202601{day + 1:02}T011000Z-clone" for day in range(BACKUPS)]
        for file in files:
            (full / names[0] / file.path).parent.mkdir(parents=True, exist_ok=True)
            (full / names[0] / file.path).touch()
        for name in names[1:]:
            subprocess.run(["cp", "-rl", full / names[0], full / name], check=True)
        now = time.time()
        text = manifest.text(
            manifest.Manifest("NAME", "bench", "clone", "", "db2", "", "8.4.2", EMPTY, now, now, 0, 0, files, tables)
        )
        for name in names:
            (full / name / manifest.MANIFEST).write_text(text.replace("NAME", name))
        os.sync()
        return {
            job + suffix: each for suffix, path in releases.items() for job, each in _job(path, "read", place).items()
        }


def packing_seconds(releases: Releases, tablespace: Path) -> dict[str, float]:
    """Pack and unpack a file with each release and with zstd. ``zstd -d`` has one thread, so several share parts."""
    if not shutil.which("zstd"):
        install("zstd")
    cores, found = len(os.sched_getaffinity(0)), dict[str, float]()
    with tempfile.TemporaryDirectory(dir=WORK) as place:

        def shell(script: str) -> None:
            subprocess.run(["sh", "-ec", script, "sh", tablespace], cwd=place, check=True)

        def timed(script: str) -> float:
            os.sync()
            began = start_clock()
            shell(script)
            return time.monotonic() - began

        for suffix, collections in releases.items():
            shell('mkdir in; cp "$1" in/t.ibd; sync')
            found |= {
                job + suffix: each
                for job, each in _job(collections, "pack", f"{place}/in", f"{place}/out", cores).items()
            }
            if not filecmp.cmp(tablespace, f"{place}/out/t.ibd", shallow=False):
                raise HarnessError("the unpacked tablespace differs from the original")
            shell("rm -r in out")
        shell('cp "$1" t')
        found["pack_zstd"] = timed(f"zstd -q -T{cores} --rm t; sync t.zst")
        found["unpack_one_zstd"] = timed("zstd -qd t.zst")
        shell(f"split -n {cores} t part; rm t t.zst; zstd -q -T{cores} --rm part*")
        found["unpack_zstd"] = timed(f"ls part* | xargs -n 1 -P {cores} zstd -qd")
    return found
