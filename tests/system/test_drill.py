# SPDX-License-Identifier: GPL-3.0-or-later
"""The playbook failover_drill crashes the primary, fails over and rejoins it, and leaves no password behind."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from . import playbooks
from .playbooks import HOSTS, secrets
from .test_fault_matrix import manager

assert manager, "the fixture of that name"


def crash_primary(reports: Path, performed_by: str, **variables: object) -> None:
    given = {"mysql_ha_report_directory": str(reports), "mysql_ha_drill_report_directory": str(reports), **variables}
    done = playbooks.playbook("failover_drill", "-e", json.dumps({"drill_scenario": "primary_crash", **given}))
    assert done.returncode == 0, playbooks.end(done.stdout)
    report = json.loads((reports / "report.json").read_text())
    assert (report["verdict"], report["lost"], report["zero_loss"]) == ("pass", 0, "proven")
    assert report["acknowledged"] >= 1000 and report["proof"]["required"] == 2
    assert report["performed_by"]["kind"] == performed_by, report["notes"]
    page = (reports / "report.html").read_text()
    assert "<script src" not in page and "http://" not in page.replace("http://www.w3.org", "")


def assert_no_password_is_left_behind(reports: Path) -> None:
    """Check systemd journals, failover journals, reports and world-readable files."""
    texts = {f"journal of {host}": playbooks.on_host(host, "journalctl", "--no-pager", "--quiet") for host in HOSTS}
    texts["journals of runs"] = playbooks.on_host("control1", "grep", "-rh", "", "/var/lib/lossless-mysql-ha/journal")
    texts |= {str(path): path.read_text(errors="replace") for path in reports.rglob("*") if path.is_file()}
    assert len(texts["journals of runs"]) > 100
    for secret in secrets():
        assert not [where for where, text in texts.items() if secret in text]
    for host in HOSTS:
        listed = playbooks.on_host(
            host,
            "grep",
            "-rlF",
            *(f"--regexp={secret}" for secret in secrets()),
            "/etc/lossless-mysql-ha",
            "/var/lib/lossless-mysql-ha",
        )
        for path in listed.split():
            assert playbooks.on_host(host, "stat", "--format=%a", path).strip() in ("600", "640"), f"{host}:{path}"


@pytest.mark.main_job("failover", "rejoin")
@pytest.mark.usefixtures("deployed")
def test_playbook_fails_over_with_zero_loss_and_the_old_primary_rejoins(tmp_path: Path) -> None:
    """The transaction of 200 MB, which takes half of the time, is left to the test with a manager."""
    crash_primary(tmp_path, "playbook", drill_large_transactions=[{"megabytes": 4, "every": 5}])
    done = playbooks.playbook("status", "-e", f"mysql_ha_report_directory={tmp_path}")
    assert done.returncode == 0 and "lossless: primary" in done.stdout, playbooks.end(done.stdout)
    assert_no_password_is_left_behind(tmp_path)


@pytest.mark.usefixtures("manager")
def test_playbook_verifies_the_failover_of_a_manager(tmp_path: Path) -> None:
    crash_primary(tmp_path, "manager")
    assert_no_password_is_left_behind(tmp_path)
