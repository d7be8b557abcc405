# SPDX-License-Identifier: GPL-3.0-or-later
"""A primary crash on the lab that test_deploy.py deployed, followed by a check for leaked passwords."""

from __future__ import annotations

import json
import shutil

from . import playbooks
from .playbooks import HOSTS, secrets


def test_status_reports_lossless() -> None:
    done = playbooks.playbook("status")
    assert done.returncode == 0 and "lossless: primary" in done.stdout, playbooks.end(done.stdout)


def test_primary_crash_drill_proves_zero_loss() -> None:
    manager = playbooks.on_host("control1", "systemctl", "is-active", "lossless-mysql-ha-manager").strip() == "active"
    done = playbooks.playbook("failover_drill", "-e", "drill_scenario=primary_crash")
    assert done.returncode == 0, playbooks.end(done.stdout)
    report = json.loads((playbooks.ROOT / "build" / "drill" / "report.json").read_text())
    assert (report["verdict"], report["lost"], report["zero_loss"]) == ("pass", 0, "proven")
    assert report["acknowledged"] >= 1000 and report["proof"]["required"] == 2
    assert report["performed_by"]["kind"] == ("manager" if manager else "playbook"), report["notes"]
    page = (playbooks.ROOT / "build" / "drill" / "report.html").read_text()
    assert "<script src" not in page and "http://" not in page.replace("http://www.w3.org", "")


def test_no_password_is_left_behind() -> None:
    """Check systemd journals, failover journals, reports and world-readable files."""
    texts = {f"journal of {host}": playbooks.on_host(host, "journalctl", "--no-pager", "--quiet") for host in HOSTS}
    texts["journals of runs"] = playbooks.on_host("control1", "grep", "-rh", "", "/var/lib/lossless-mysql-ha/journal")
    for folder in ("drill", "reports"):
        for path in (playbooks.ROOT / "build" / folder).rglob("*"):
            if path.is_file():
                texts[str(path)] = path.read_text(errors="replace")
    assert len(texts["journals of runs"]) > 100 and shutil.which("docker")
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
