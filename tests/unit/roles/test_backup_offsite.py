# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests for the off-site copy configuration that roles/backup renders."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

from ansible.parsing.dataloader import DataLoader
from ansible.template import Templar, trust_as_template
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.offsite import config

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
