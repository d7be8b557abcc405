# SPDX-License-Identifier: GPL-3.0-or-later
"""Old finished journals are read only once, and the list of them never hides an interrupted run."""

from __future__ import annotations

import os
import stat
import time

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.interrupted import InterruptedRuns
from ansible_collections.lossless.mysql_ha.plugins.module_utils.files import journal
from ansible_collections.lossless.mysql_ha.plugins.module_utils.files.journal import END, FINISHED, Journal


def write(directory, run_id, *records, age=2 * journal.SETTLED_AFTER):
    path = directory / "ledger" / f"{run_id}.jsonl"
    path.parent.mkdir(exist_ok=True)
    path.write_text("".join(f'{{"what": "{each}"}}\n' for each in records))
    os.utime(path, (time.time() - age,) * 2)


def by_run(directory):
    run = Journal(str(directory), "ledger", "run-9")
    run.acquire()
    try:
        return run.unfinished()
    finally:
        run.release()


def by_manager(directory):
    return InterruptedRuns(str(directory)).of("ledger")


searches = pytest.mark.parametrize("search", [by_run, by_manager])


@pytest.fixture
def read(monkeypatch):
    names, real = [], journal.read_run
    monkeypatch.setattr(journal, "read_run", lambda place, name: (names.append(name), real(place, name))[1])
    return names


@searches
def test_failover_reads_only_the_journals_that_may_have_changed(tmp_path, read, search):
    write(tmp_path, "run-1", "begin", END)
    write(tmp_path, "run-2")
    write(tmp_path, "run-3", "begin", END, age=60)
    assert search(tmp_path) is None
    read.clear()
    assert by_run(tmp_path) is None
    assert read == ["run-3.jsonl", "run-2.jsonl"]


@searches
def test_interrupted_run_is_found_among_listed_ones_whatever_its_id(tmp_path, search):
    """After the clock was set back, a new run sorts before old ones."""
    write(tmp_path, "run-2", "begin", END)
    assert search(tmp_path) is None
    write(tmp_path, "run-1", "begin", "promote")
    assert [search(tmp_path).run_id for _time in range(2)] == ["run-1", "run-1"]


@searches
def test_damaged_list_hides_nothing_and_is_completed(tmp_path, read, search):
    write(tmp_path, "run-1", "begin")
    write(tmp_path, "run-2", "begin", END)
    (tmp_path / "ledger" / FINISHED).write_bytes(b"\0\xff\nrun-1.js")
    assert search(tmp_path).run_id == "run-1"
    read.clear()
    assert search(tmp_path).run_id == "run-1"
    assert read == ["run-1.jsonl"]


@searches
@pytest.mark.parametrize("link", [os.symlink, os.link])
def test_link_in_place_of_the_list_is_ignored(tmp_path, search, link):
    write(tmp_path, "run-1", "begin")
    write(tmp_path, "run-2", "begin", END)
    other = tmp_path / "other"
    other.write_text("run-1.jsonl\n")
    link(other, tmp_path / "ledger" / FINISHED)
    assert search(tmp_path).run_id == "run-1"
    assert other.read_text() == "run-1.jsonl\n"


@searches
@pytest.mark.parametrize(("directory", "file"), [(0o700, 0o600), (0o2770, 0o660)])
def test_list_is_shared_like_the_journals(tmp_path, search, directory, file):
    tmp_path.chmod(directory)
    write(tmp_path, "run-1", "begin", END)
    search(tmp_path)
    assert stat.S_IMODE((tmp_path / "ledger" / FINISHED).stat().st_mode) == file


def test_check_mode_writes_no_list(tmp_path):
    write(tmp_path, "run-1", "begin", END)
    run = Journal(str(tmp_path), "ledger", "run-2")
    assert run.unfinished() is None
    run.release()
    assert os.listdir(tmp_path / "ledger") == ["run-1.jsonl"]


def test_manager_forgets_the_listed_journals(tmp_path):
    write(tmp_path, "run-1", "begin", END)
    runs = InterruptedRuns(str(tmp_path))
    for _scan in range(2):
        runs.of("ledger")
    assert not any(runs._ended.values())
