# SPDX-License-Identifier: GPL-3.0-or-later
"""How the manager reports a withdrawn proof."""

from __future__ import annotations

import dataclasses
import errno
import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any
from unittest import mock

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.files import journal
from ansible_collections.lossless.mysql_ha.plugins.module_utils.files.durable_file import DurableFile
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager import hook_template, recover, withdrawals
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.history import History
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.status import cluster_status
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.ui import metrics, severity
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology.withdrawal import Withdrawal

from .test_full_check import view_of
from .test_readiness import TrackedCluster

UUID = "00000009-0000-0000-0000-000000000000"
LOST = Withdrawal("db9", UUID, 1, f"{UUID}:7-9", "/archive/a", "2 were acknowledged", run_id="run")


class Scene:
    """A healthy cluster after one proven failover. ``rows``: the withdrawals on its primary."""

    def __init__(self, directory: Path) -> None:
        story = TrackedCluster()
        story.watch(3)
        self.view, self.directory, self.now = view_of(story), directory, 0.0
        self.rows = [LOST]
        self.hooks: list[dict[str, Any]] = []
        self.start()
        failover = recover.entry(self.view.config, recover.Cause(term=1), "automatic", "promoted", 1.0)
        self.history.begin({**failover, "zero_loss": "proven"})

    def start(self) -> None:
        self.history = History(str(self.directory))
        self.reporter = withdrawals.Withdrawals(
            self.history,
            str(self.directory),
            lambda _config, entry: self.hooks.append(hook_template.facts(entry, "after")),
            lambda _level, _line: None,
            read=lambda _config, _primary: self.rows,
            clock=lambda: self.now,
        )

    def stop(self) -> None:
        self.reporter.close()
        self.history.close()

    def poll(self) -> bool:
        self.now += withdrawals.EVERY_WHEN_EXPECTED
        query = self.reporter.tick(self.view)
        return query is not None and query.result(10) is None

    def status(self) -> dict[str, Any]:
        return cluster_status(self.view, None, None, (), 0.0, 0.0, withdrawals=self.history.open_withdrawals("ledger"))

    def pages(self) -> bool:
        text = metrics.render({"clusters": {"ledger": self.status()}}, self.history.entries(), 0.0)
        return 'mysql_ha_cluster_withdrawn_proofs{cluster="ledger"} 1' in text


@pytest.fixture(name="scene")
def scene_(tmp_path: Path) -> Iterator[Scene]:
    scene = Scene(tmp_path)
    yield scene
    scene.stop()


def test_status_is_critical_and_names_the_rows(scene: Scene) -> None:
    scene.poll()
    found = severity.assess("ledger", scene.status(), 0.0)
    assert (found.level, found.state) == (severity.PERSON, "data loss: zero-loss proof withdrawn")
    assert "/archive/a/rows.jsonl on db9" in found.why[0]


def test_alert_outlasts_an_acknowledgement_and_a_restart_and_the_hook_runs_once(scene: Scene) -> None:
    scene.poll()
    for each in scene.history.entries():
        scene.history.acknowledge(each["id"], "ada")
    scene.stop()
    scene.start()
    assert scene.pages() and scene.poll()
    (hook,) = scene.hooks
    assert (hook["outcome"], hook["gtids"], hook["new_primary"]) == ("withdrawn", LOST.gtids, None)


@pytest.mark.parametrize("rows", [[dataclasses.replace(LOST, given_up=True)], []], ids=["given up", "restored"])
def test_alert_and_frequent_polling_end_but_the_history_keeps_it(scene: Scene, rows: list[Withdrawal]) -> None:
    scene.poll()
    scene.rows = rows
    assert scene.poll() and not scene.pages() and not scene.poll()
    withdrawal, failover = scene.history.entries()
    assert severity.result_text(withdrawal) == "data loss: proof withdrawn, given up"
    assert failover["zero_loss"] == "withdrawn" and scene.history.last("ledger") == failover


def test_report_is_corrected_and_its_run_stays_finished(scene: Scene) -> None:
    path = scene.directory / "ledger" / "run.jsonl"
    path.parent.mkdir()
    path.write_text(json.dumps({"what": "end", "report": {"zero_loss": "proven", "notes": []}}) + "\n")
    scene.poll()
    reports = [json.loads(line)["report"] for line in path.read_text().splitlines()]
    assert reports == [{"zero_loss": "proven", "notes": []}, {"zero_loss": "withdrawn", "notes": [LOST.message]}]
    assert journal.read_run(str(path.parent), path.name) is None


def test_full_disk_neither_hides_the_alert_nor_damages_the_history(scene: Scene) -> None:
    with mock.patch.object(DurableFile, "append", side_effect=OSError(errno.ENOSPC, "full")):
        scene.poll()
    assert scene.pages() and len(scene.hooks) == 1
    scene.history.note(scene.hooks[0]["id"], hooks=[])
    scene.stop()
    scene.start()
    assert scene.pages()
