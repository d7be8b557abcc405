# SPDX-License-Identifier: GPL-3.0-or-later
"""Files that a release stored on the hosts open, whole, in this one.

``RELEASE.tgz`` holds the files of a cluster that was deployed with that release, failed over and rejoined its old
primary; secrets were replaced. The schema is tested in ``tests/integration/replication/test_released_schema.py``, the
backup repository in ``tests/integration/released``.
"""

from __future__ import annotations

import hashlib
import json
import tarfile
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog import archive
from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency.report import (
    files,
    formatting,
    metrics,
    page,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.files import journal
from ansible_collections.lossless.mysql_ha.plugins.module_utils.keeper import checkpoint
from ansible_collections.lossless.mysql_ha.plugins.module_utils.keeper import config as keeper
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager import config as manager
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.history import History
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.request_log import RequestLog
from ansible_collections.lossless.mysql_ha.plugins.module_utils.rejoin import config as rejoin
from ansible_collections.lossless.mysql_ha.plugins.module_utils.rejoin import record
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import receiver_checkpoint
from ansible_collections.lossless.mysql_ha.plugins.module_utils.witness import orders, tail

from tests import released_data

RELEASES = sorted(Path(__file__).parent.glob("*.tgz"))
CONFIGURED = "etc/lossless-mysql-ha"
STATE = "var/lib/lossless-mysql-ha"
# Only this archive also holds a rewind record and a consistency report.
with_database_host = pytest.mark.parametrize(
    "hosts", [Path(__file__).with_name("8e4a526.tgz")], indirect=True, ids=["8e4a526"]
)
of_0_3_0 = pytest.mark.parametrize("hosts", [Path(__file__).with_name("0.3.0.tgz")], indirect=True, ids=["0.3.0"])


@pytest.fixture(params=RELEASES, ids=lambda path: path.stem)
def hosts(request: pytest.FixtureRequest, tmp_path: Path) -> Path:
    """Unpack the archive of one release: a directory for each host."""
    return unpack(request.param, tmp_path)


def unpack(packed: Path, into: Path) -> Path:
    with tarfile.open(packed) as opened:
        if hasattr(tarfile, "data_filter"):  # not in the first releases of Python 3.11
            opened.extraction_filter = tarfile.data_filter
        opened.extractall(into)
    return into


def lines(path: Path) -> list[dict[str, Any]]:
    return [json.loads(line) for line in path.read_text().splitlines()]


@with_database_host
def test_configuration_files_load(hosts: Path) -> None:
    (cluster,) = manager.load(str(hosts / "control1" / CONFIGURED / "manager.json")).clusters
    gate = rejoin.load(str(hosts / "db1" / CONFIGURED / "rejoin.json"))
    assert [member.name for member in cluster.members] == [member.name for member in gate.members]
    assert keeper.load(str(hosts / "db1" / CONFIGURED / "keeper.json")).addresses


@of_0_3_0
def test_configuration_with_a_password_file_and_the_request_log_load(hosts: Path) -> None:
    (cluster,) = manager.load(str(hosts / "control1" / CONFIGURED / "manager.json")).clusters
    gate = rejoin.load(str(hosts / "db1" / CONFIGURED / "rejoin.json"))
    assert [member.name for member in cluster.members] == [member.name for member in gate.members]
    assert keeper.parse((hosts / "db1" / CONFIGURED / "keeper.json").read_text()).password_file
    state = hosts / "control1/var/lib/lossless-mysql-ha-manager/state"
    stored = {each["id"]: each for each in lines(state / "requests.jsonl")}
    assert stored and {each["id"]: each for each in RequestLog(str(state)).entries("", 1000)} == stored


def test_manager_history_survives_restarts(hosts: Path) -> None:
    check_history(hosts / "control1/var/lib/lossless-mysql-ha-manager/state")


def check_history(directory: Path) -> None:
    """The history file is rewritten at each start, which must lose nothing."""
    stored = [each["values"] for each in lines(directory / "history.jsonl") if each["what"] in ("recovery", "change")]
    for _start in range(2):
        history = History(str(directory))
        entries = {entry["id"]: entry for entry in history.entries(limit=1000)}
        assert set(entries) == {values["id"] for values in stored}
        whole: dict[str, Any] = {}
        for values in stored:
            whole.setdefault(values["id"], {}).update(values)
        assert entries == whole
        assert len(history.attempts("lab")) == len(entries) and history.last("lab")
        history.close()


def test_failover_journals_are_readable_finished_and_interrupted(hosts: Path) -> None:
    check_journals(hosts / "control1" / STATE / "journal")


def check_journals(directory: Path) -> None:
    place = journal.cluster_directory(str(directory), "lab")
    names = journal.list_journals(place)
    assert names
    for name in names:
        assert journal.read_run(place, name) is None, "it has ended"
        path = Path(place, name)
        # A withdrawn proof adds a second end.
        begun = [line for line in path.read_text().splitlines(keepends=True) if json.loads(line)["what"] != journal.END]
        path.write_text("".join(begun))
        run = journal.read_run(place, name)
        assert run is not None and len(run.records) == len(begun)
        assert run.request and run.run_id == path.stem
        assert run.term or run.last(journal.FORCED)["term"], "the term that it ends, or the one that it forces"


@with_database_host
def test_rejoin_archive_and_rewind_record_are_readable(hosts: Path) -> None:
    state = hosts / "db1" / STATE
    done = record.read(str(state / "rejoin"))
    assert done is not None and not done.pending
    assert hashlib.sha256((state / "rejoin" / Path(done.kept).name).read_bytes()).hexdigest() == done.sha256
    directory = str(state / "archive" / Path(done.archive).name)
    manifest = archive.load(directory)
    assert manifest["found"] == done.gtids
    rows = list(archive.objects(directory, manifest))
    assert len(rows) == manifest["rows"]["rows"] and {row["gtid"] for row in rows} == {done.gtids}


@of_0_3_0
def test_archive_of_a_cloned_server_is_readable(hosts: Path) -> None:
    (directory,) = (hosts / "db1" / STATE / "archive").iterdir()
    manifest = archive.load(str(directory))
    assert manifest["found"].endswith(":264-272")
    assert list(archive.objects(str(directory), manifest)) == lines(directory / "rows.jsonl")


@with_database_host
def test_consistency_report_renders(hosts: Path) -> None:
    place = files.ReportDestination(str(hosts / "control1" / STATE / "consistency/reports"), "lab")
    report = json.loads(Path(place.directory, f"{place.name}.json").read_text())
    assert files.last_passed(place) == report["started_at"]
    assert formatting.passed(report) and formatting.headline(report) in page.render(report)
    assert all(f'table="{entry["table"]}"' in metrics.render(report, "whole", None) for entry in report["tables"])


@pytest.fixture
def records(tmp_path: Path) -> Path:
    return unpack(released_data.stored_by("02e7e171") / "records.tgz", tmp_path)


@released_data.required
def test_history_journals_and_archive_of_a_withdrawn_proof_are_readable(records: Path) -> None:
    check_history(records)
    check_journals(records / "journal")
    (directory,) = records.glob("old-primary/archive/lab-*")
    manifest = archive.load(str(directory))
    assert manifest["found"].endswith(":1032-1120")
    assert list(archive.objects(str(directory), manifest)) == lines(directory / "rows.jsonl")


@released_data.required
def test_history_and_journals_of_write_stalls_and_a_forced_promotion_are_readable(tmp_path: Path) -> None:
    stored = unpack(released_data.stored_by("5925e40b") / "records.tgz", tmp_path)
    check_history(stored)
    check_journals(stored / "journal")


@released_data.required
@pytest.mark.parametrize("host", ["old-primary", "replica"])
def test_receiver_checkpoint_keeps_every_field(records: Path, host: str) -> None:
    directory = records / host / "received"
    (stored,) = lines(directory / checkpoint.NAME)
    found = json.loads(receiver_checkpoint.serialize(checkpoint.load(str(directory))))
    assert {name: found[name] for name in stored} == stored


@released_data.required
def test_witness_keeps_its_identity_and_its_transactions(tmp_path: Path) -> None:
    directory = unpack(released_data.stored_by("2834d3e7") / "witness.tgz", tmp_path) / "lossless-mysql-ha-witness"
    stored = (directory / "witness.000002").read_bytes()
    state, files = orders.load(str(directory)), tail.Tail(str(directory), server_id=1)
    files.close()
    assert state.server_uuid == "7004bd27-e0ea-40e2-80a2-98dda3c698f9" and state.acknowledge
    assert (files.view.received - files.view.purged).of([state.source.uuid])
    assert not stored[files.view.size :].strip(b"\0"), "only padding follows what was read"
