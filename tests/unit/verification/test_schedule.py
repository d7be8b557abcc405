# SPDX-License-Identifier: GPL-3.0-or-later
"""What is verified when, and what counts as progress."""

from __future__ import annotations

import dataclasses
import itertools
import time
from unittest import mock

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup import jobs
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.repository_reader import read
from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency.checkpoint import (
    Checkpoint,
    State,
    TablePosition,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore.catch_up import wait_until_close
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Login
from ansible_collections.lossless.mysql_ha.plugins.module_utils.verification import run, service
from ansible_collections.lossless.mysql_ha.plugins.module_utils.verification.rotation import (
    has_followed_a_backup,
    untried,
)

from tests.unit.backup.fake_remote import small

from .test_verification import ABLE, full, report


def test_only_the_newest_backup_of_a_method_is_new():
    fulls = [full(1, "clone"), full(2, "clone", 3), full(4, "mydumper"), full(5, "mydumper")]
    assert [each.name for each in untried(fulls, ABLE)] == ["5-mydumper"]


@pytest.mark.parametrize(
    ("tries", "paused_at", "now", "followed"),
    [((20,), 0, 9000, True), ((), 0, 9000, False), ((), 20, 9000, True), ((20,), 0, 90_000, False)],
)
def test_nightly_run_fills_in(tries, paused_at, now, followed):
    assert has_followed_a_backup([full(10, "clone", *tries)], paused_at, now) is followed


def test_unfinished_backup_is_neither_good_nor_bad_and_comes_next(tmp_path):
    world = small()
    repository, name = world.write(tmp_path / "r"), world.backups[0].full.name
    request = run.Request(repository.directory, "ledger", str(tmp_path / "copy"), (), Login("a"), Login("b"), 1)
    before = read(repository).fulls
    run._record_result(repository, request, run.Outcome(report(backup=name, verdict="unfinished", tried=False)))
    assert read(repository).fulls == before and run.is_nightly_run_due(request)
    with jobs.running(repository, jobs.BACKUP, print):
        assert not run.is_nightly_run_due(request)
    run._record_result(repository, request, run.Outcome(report(backup=name, verdict="no space", tried=False)))
    assert run._choose_backup(repository, request).name == name
    run._record_result(repository, request, run.Outcome(report(backup=name, started_at=time.time())))
    assert run._choose_backup(repository, request).name == world.backups[-1].full.name and not jobs.read(repository)


@pytest.mark.parametrize(("occasion", "code"), [(service.NEXT, 1), (service.AFTER_BACKUP, 0)])
def test_unfinished_run_is_a_failure_only_for_the_playbook(monkeypatch, occasion, code):
    monkeypatch.setattr(service, "_verify_one", lambda *_arguments: ("name", False, True))
    assert service.work(mock.Mock(), print, occasion) == code


def test_copy_catches_up_as_long_as_its_lag_shrinks():
    def wait(*lags):
        times = itertools.chain.from_iterable((0, lag) for lag in lags)
        return wait_until_close(itertools.count(1).__next__, times.__next__)

    assert wait(9000, 4000, 5000, 900, 60, 2) == 6
    with pytest.raises(HaError, match="more slowly than the cluster writes"):
        wait(60, 70, 80, 90)


def test_night_without_progress_is_a_failure(tmp_path, monkeypatch):
    request = run.Request("/r", "ledger", str(tmp_path / "copy"), (), Login("a"), Login("b"), 1)
    request, rows = dataclasses.replace(request, limits=run.comparison.Limits(within=60)), [1000, 2000, 2000]
    (tmp_path / "copy.state").mkdir()

    def compare(asked, log):
        place = TablePosition("t", "layout", [run.COPY], [], rows.pop(0))
        Checkpoint(asked.state_directory, asked.cluster).save(State("question", 0.0, place=place))
        return {"finished": False, "verdict": "skipped"}

    monkeypatch.setattr(run.comparison, "run", compare)
    monkeypatch.setattr(run, "RestoredCopy", mock.Mock())
    attempt = run._Run(request, full(1, "clone"), mock.Mock())
    assert [attempt._compare(mock.Mock())["finished"] for _night in range(2)] == [False, False]
    with pytest.raises(HaError, match="no progress within its time budget of 60 s"):
        attempt._compare(mock.Mock())
