# SPDX-License-Identifier: GPL-3.0-or-later
"""A mydumper backup that the release 1e4ae68 takes, in which mydumper wrote the definitions."""

from __future__ import annotations

import json

import pytest
import scratch

# pylint: disable-next=unused-import
from backup_cluster import REPOSITORY, Cluster, cluster, pitr_cluster  # noqa: F401
from module_runner import ROOT, Call, play
from test_exact_definitions import COPY, archived, lend_mydumper

from harness import released

pytestmark = pytest.mark.long


def test_mydumper_backup_of_1e4ae68_is_restored_without_myloader(pitr_cluster: Cluster) -> None:  # noqa: F811
    lend_mydumper(pitr_cluster.host)
    if "mydumper 0.10" not in scratch.docker("exec", pitr_cluster.host, "mydumper", "--version"):
        pytest.skip("that release works only with mydumper 0.10")
    collections = ROOT / "build" / "released"
    take = released.export("1e4ae68", collections) / "tests/integration/backup/taking.py"
    request = json.dumps(pitr_cluster.request_json("mydumper", source="s2", compress=True))
    said = scratch.docker(
        "exec", "-i", f"--env=PYTHONPATH={collections}", pitr_cluster.host, "python3", str(take), given=request
    )
    made = json.loads(said)["manifest"]
    assert any("-schema-view.sql" in file["path"] for file in made["files"])
    archived(pitr_cluster)
    copy = {"into": COPY, "directory": REPOSITORY, "backup": made["name"], "program": "/usr/sbin/mysqld"}
    ((result,), _printed) = play(Call("mysql_restore", copy, host=pitr_cluster.host))
    try:
        assert not result["failed"], result["msg"]
        client = ["exec", "--env=MYSQL_TEST_LOGIN_FILE=/dev/null", pitr_cluster.host, "mysql"]
        client.append(f"--defaults-file={result['restored']['login']}")
        assert scratch.docker(*client, "-NeSELECT COUNT(*) > 0 FROM app.seen; SELECT hidden FROM app.dated") == "1\n7"
        assert result["restored"]["inexact"] == []
    finally:
        play(Call("mysql_restore", {"into": COPY, "state": "absent"}, host=pitr_cluster.host))
