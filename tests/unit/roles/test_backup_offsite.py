# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests for the off-site copy configuration that roles/backup renders."""

from __future__ import annotations

import base64
import json
from pathlib import Path
from typing import Any

import pytest
from ansible.parsing.dataloader import DataLoader
from ansible.template import Templar, trust_as_template
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.offsite import config

from .rendering import evaluated, tasks

ROLE = Path(__file__).resolve().parents[3] / "roles" / "backup"


def rendered(template: str, **given: Any) -> str:
    loader = DataLoader()
    loader.set_basedir(str(ROLE / "templates"))
    variables: dict[str, Any] = {"ansible_managed": "managed", "backup_cluster": "ledger"}
    for path in (ROLE / "defaults/main.yml", ROLE / "vars/main.yml"):
        variables = {**loader.load_from_file(str(path), trusted_as_template=True), **variables}
    text = loader.get_text_file_contents(str(ROLE / "templates" / template))
    found = Templar(loader=loader, variables={**variables, **given}).template(trust_as_template(text))
    return found if isinstance(found, str) else json.dumps(found)


def test_offsite_program_parses_rendered_config(tmp_path: Path) -> None:
    rclone, path = tmp_path / "rclone.conf", tmp_path / "offsite.json"
    rclone.write_text("")
    # An INI inventory has only strings.
    given = {"backup_offsite_bandwidth": "20", "backup_directory": "/srv/backup", "backup_offsite_config": str(rclone)}
    path.write_text(rendered("offsite.json.j2", backup_offsite_remote="offsite:bucket/ledger", **given))
    for file in (rclone, path):
        file.chmod(0o600)
    found = config.load(str(path))
    assert (found.cluster, found.directory, found.place) == ("ledger", "/srv/backup", "offsite:bucket/ledger")
    assert "--bwlimit=20M" in found.remote.command
    assert "OnCalendar=*:0/15\n" in rendered("offsite.timer.j2")
    unit = rendered("offsite.service.j2", backup_directory="/srv/backup").splitlines()
    assert "User=lossless-mysql-backup-offsite" in unit and "Group=lossless-mysql-backup-read" in unit
    assert any(line.endswith(".offsite.copy --config /etc/lossless-mysql-ha/backup/offsite.json") for line in unit)


@pytest.mark.parametrize(
    ("before", "installed", "refused"),
    [
        ("rclone v1.53.3-DEV\n- os/arch: linux/amd64\n- go version: go1.18.1", None, True),
        ("", "rclone v1.53.3-DEV", True),
        ("rclone v1.60.1-DEV\n- os/version: debian 12.8", None, False),
        ("", "rclone v1.100.0", False),
        ("", None, False),
    ],
)
def test_old_rclone_is_refused(before: str, installed: str | None, refused: bool) -> None:
    task = tasks("backup", "offsite_install")["Off-site | Refuse an rclone that cannot verify its uploads"]
    results = {
        "__backup_rclone": {"stdout": before},
        "__backup_rclone_installed": {"skipped": True} if installed is None else {"stdout": installed},
    }
    assert evaluated("backup", trust_as_template(f"{{{{ {task['when']} }}}}"), results, task["vars"]) is refused


def passes(file: str, name: str, variables: dict[str, Any]) -> bool:
    that = tasks("backup", file)[name]["ansible.builtin.assert"]["that"]
    given = {"backup_offsite_remote": "offsite:bucket/ledger", **variables}
    return evaluated("backup", trust_as_template(f"{{{{ {that} }}}}"), given, {})


@pytest.mark.parametrize(
    ("given", "accepted"),
    [
        ({}, False),
        ({"backup_offsite_allow_unencrypted": "false"}, False),
        ({"backup_offsite_allow_unencrypted": "true"}, True),
        ({"backup_offsite_remote": ""}, True),
        ({"mysql_ha_backup_key": base64.b64encode(bytes(range(32))).decode()}, True),
        ({"backup_key_file": "/etc/keys/backup.key"}, True),
        ({"__backup_continues": True}, True),
    ],
)
def test_remote_needs_a_key_or_a_waiver(given: dict[str, Any], accepted: bool) -> None:
    assert passes("preflight", "Preflight | Require a key for off-site copies", given) is accepted


@pytest.mark.parametrize(
    ("files", "fulls", "remote_in_use", "accepted"),
    [
        (0, [], None, True),
        (3, [], None, False),
        (0, ["20260101T010000Z-clone"], "offsite:other", False),
        (3, ["20260101T010000Z-clone"], "offsite:bucket/ledger", True),
    ],
)
def test_files_from_before_the_key_go_to_no_new_remote(files, fulls, remote_in_use, accepted) -> None:
    content = base64.b64encode(json.dumps({"remote": remote_in_use}).encode()).decode()
    given = {
        "__backup_keys": {"unencrypted": {"binlog_files": files, "full_backups": fulls}},
        "__backup_offsite_before": {"content": content} if remote_in_use else {},
    }
    name = "Off-site | Refuse to upload unencrypted files to a new remote"
    assert passes("offsite", name, given) is accepted
    assert passes("offsite", name, {**given, "backup_offsite_allow_unencrypted": True})


@pytest.mark.parametrize(
    ("unit", "bounding_set"), [("full@", "CAP_SYS_NICE"), ("verification@", "CAP_SYS_NICE"), ("stream", "")]
)
def test_only_units_that_start_mysqld_admit_its_file_capability(unit: str, bounding_set: str) -> None:
    lines = rendered(f"{unit}.service.j2", backup_python="python3").splitlines()
    assert {f"CapabilityBoundingSet={bounding_set}", "AmbientCapabilities=", "NoNewPrivileges=yes"} <= set(lines)


def test_dry_run_has_the_user_and_restrictions_of_the_real_backup() -> None:
    restrictions = [rendered(f"{unit}.service.j2", backup_python="python3") for unit in ("full@", "full-check@")]
    real, dry = (text.partition("\nUser=")[2] for text in restrictions)
    assert real == dry and "ProtectSystem=strict" in dry
