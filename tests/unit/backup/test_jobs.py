# SPDX-License-Identifier: GPL-3.0-or-later
"""Long jobs: their progress, their disk space, and the resources of the host."""

from __future__ import annotations

import contextlib
import errno
import subprocess
import sys
import time
from pathlib import Path
from unittest import mock

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup import jobs, resources
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.answers import CatalogueHandler
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.disk_space import DiskSpace
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.workers import Meter, Workers
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.ui.backup_status import job_lines
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore.steps import buffer_pool_size
from ansible_collections.lossless.mysql_ha.plugins.module_utils.units import format_progress

from .fake_remote import small

MIB, GIB = 1 << 20, 1 << 30


@pytest.fixture
def repository(tmp_path):
    return small().write(tmp_path / "repository", time.time())


def test_job_is_listed_only_while_its_process_holds_it(repository):
    with jobs.running(repository, jobs.BACKUP, print) as own:
        own.report(f"finalizing: 1 of 4{format_progress(1, 4, 100)}")
        lines = job_lines(CatalogueHandler(repository, "token", 1).catalogue(), own.job.since + 300)
        (path,) = Path(repository.full).glob("job-*")
        text = path.read_text()
    assert lines == ("Backup, running for 5 min: finalizing: 1 of 4 (25 %), about 5 min 0 s left",)
    path.write_text(text)
    assert not jobs.read(repository)
    with jobs.running(repository, jobs.RESTORE, print):
        assert not path.exists()


@pytest.mark.parametrize(("number", "warnings"), [(errno.EROFS, 0), (errno.ENOSPC, 1), (errno.EACCES, 1)])
def test_job_that_cannot_be_listed_runs_and_says_so(repository, monkeypatch, number, warnings):
    monkeypatch.setattr(jobs.durable_file, "open_file", mock.Mock(side_effect=OSError(number, "cause")))
    lines = []
    with jobs.running(repository, jobs.RESTORE, lines.append):
        assert ["cause" in line for line in lines] == [True] * warnings


def test_reservation_shrinks_as_it_is_used_and_does_not_hinder_a_more_urgent_job(repository, tmp_path):
    verification, restore = (
        DiskSpace(repository, kind, str(tmp_path / kind)) for kind in (jobs.VERIFICATION, jobs.RESTORE)
    )
    reserve, target = restore.reserved(), tmp_path / "backup"
    with (
        jobs.running(repository, jobs.BACKUP, print) as own,
        DiskSpace(repository, jobs.BACKUP, str(target)).claimed(own, GIB),
    ):
        assert (verification.reserved(), restore.reserved()) == (reserve + GIB, reserve)
        target.mkdir()
        (target / "t.ibd").write_bytes(b"x" * MIB)
        assert verification.reserved() == reserve + GIB - MIB
    assert verification.reserved() == reserve > 0


def test_restore_may_use_the_reserve_when_nothing_is_being_archived(tmp_path):
    stopped = small().write(tmp_path / "repository")
    assert [bool(DiskSpace(stopped, kind, str(tmp_path)).reserved()) for kind in (jobs.RESTORE, jobs.BACKUP)] == [
        False,
        True,
    ]


@pytest.mark.parametrize(("kind", "stops"), [(jobs.VERIFICATION, True), (jobs.BACKUP, False)])
def test_verification_gives_way_first_even_where_errors_are_caught(repository, tmp_path, kind, stops):
    space = DiskSpace(repository, kind, str(tmp_path / "copy"))
    left = space.reserved() * 0.6
    space.free = lambda: left
    expected = pytest.raises(HaError, match="binlog archiving can continue") if stops else contextlib.nullcontext()
    with expected, jobs.running(repository, kind, print) as own, space.claimed(own, 1), contextlib.suppress(HaError):
        time.sleep(30 if stops else 0.3)


def test_first_error_ends_the_other_workers():
    workers = Workers(2, Meter(print, "work", 1))

    def work(item):
        while item == "endless":
            workers.advance(0)
            time.sleep(0.01)
        raise HaError(item, "")

    with pytest.raises(HaError, match="broken"):
        workers.run(work, ["endless", "broken"])


@pytest.mark.parametrize(("script", "stalls"), [("while True: pass", False), ("input()", True)])
def test_only_an_idle_process_has_stalled(script, stalls):
    command = [sys.executable, "-uc", f"print()\n{script}"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        process.stdout.readline()
        activity = resources.Activity(process.pid, 1.0)
        early = activity.has_stalled()
        time.sleep(1.1)
        late = activity.has_stalled()
        process.kill()
    assert (early, late) == (False, stalls)


def test_memory_respects_the_limit_of_a_parent_group(tmp_path):
    texts = {
        "proc/meminfo": "MemAvailable: 8388608 kB",
        "proc/self/cgroup": "0::/a/b",
        "sys/fs/cgroup/a/b/memory.max": "max",
    }
    for name, text in texts.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)
    assert resources.available_memory(f"{tmp_path}/") == 8 * GIB
    (tmp_path / "sys/fs/cgroup/a/memory.max").write_text(f"{GIB}\n")
    assert resources.available_memory(f"{tmp_path}/") == GIB


@pytest.mark.parametrize(
    ("data", "available", "size"), [(0, 999, 128), (300, 9000, 384), (10**6, 64000, 31744), (900, 100, 128)]
)
def test_buffer_pool_fits_the_data_and_the_host(data, available, size):
    assert buffer_pool_size(data * MIB, available * MIB) == size * MIB
