# SPDX-License-Identifier: GPL-3.0-or-later
"""A verification that does not pass gives advice about a backup."""

from __future__ import annotations

from typing import Any
from unittest import mock

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency import findings
from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency.report import formatting
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Login
from ansible_collections.lossless.mysql_ha.plugins.module_utils.verification import run

from .test_verification import full

REQUEST = run.Request("/nonexistent/backups", "ledger", "/nonexistent/copy", (), Login("a"), Login("b"), 1)


def test_differing_copy_is_not_treated_as_a_replica(monkeypatch: pytest.MonkeyPatch) -> None:
    table = {"schema": "shop", "table": "orders", "replica": run.COPY, "verdict": findings.DIFFERENT, "code": ""}
    table["next_step"] = "Rebuild the replica (playbook rebuild)."
    compared = {"verdict": findings.DIFFERENT, "finished": True, "primary": "db1", "tables": [table]}
    monkeypatch.setattr(run._Run, "_restore_and_compare", lambda _self: compared)
    monkeypatch.setattr(run._Run, "_require_same_timeline", lambda _self: None)
    backup = full(1.0, "mysqldump")
    outcome = run._Run(REQUEST, backup, mock.Mock()).outcome()
    for text in (outcome.report["next_step"], formatting.advice(outcome.compared or {})):
        assert "promote" not in text and "playbook rebuild" not in text
        assert f"taken from {backup.manifest.source}" in text and "mysql_ha_verify_backup" in text
    assert outcome.report["tried"] and "playbook rebuild" not in str(outcome.compared)


@pytest.mark.parametrize(
    ("code", "message", "conclusive", "advice"),
    [
        ("stored_damaged", "its checksum differs", True, "Take a new full backup"),
        ("replay_failed", "Can't find record", True, "Take a new full backup"),
        ("restore_program_failed", "The table 't' is full", False, "as for a restore"),
        ("stored_key_wrong", "another key", False, "as for a restore"),
        ("restore_place_unusable", "No space left on device", False, "backup_verification_into"),
    ],
)
def test_only_the_backups_own_error_counts_against_it(
    monkeypatch: pytest.MonkeyPatch, code: str, message: str, conclusive: bool, advice: str
) -> None:
    def restore(*_arguments: Any) -> None:
        raise HaError(code, message, next_step="as for a restore")

    monkeypatch.setattr(run, "RestoreJob", lambda *_arguments: mock.MagicMock(restore=restore))
    report = run._Run(REQUEST, full(1.0, "clone"), mock.Mock()).outcome().report
    assert report["tried"] is conclusive and advice in report["next_step"]
