# SPDX-License-Identifier: GPL-3.0-or-later
"""Restore verification: choosing the next backup, the report, and configuration errors."""

from __future__ import annotations

import dataclasses
import json
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.contents import FullBackup
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.manifest import Manifest, Proof
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import GtidSet
from ansible_collections.lossless.mysql_ha.plugins.module_utils.verification import config, page
from ansible_collections.lossless.mysql_ha.plugins.module_utils.verification.rotation import next_backup

ABLE = frozenset({"clone", "mydumper", "mysqldump"})


def full(at: float, method: str, *tries: float, problem: str = "") -> FullBackup:
    about = Manifest(f"{at:g}-{method}", "ledger", method, "", "s1", "", "8.4.2", GtidSet(), at, at, 1, 1, ())
    return FullBackup(about, tuple(Proof(when, "pass") for when in tries), problem)


def chosen(*fulls: FullBackup, able: frozenset[str] = ABLE, name: str = "") -> str:
    found = next_backup(fulls, able, name)
    return found.name if found else ""


def test_methods_rotate_and_the_newest_backup_is_chosen() -> None:
    old, new, tables = full(1, "clone", 9), full(5, "clone"), full(3, "mydumper", 8)
    assert chosen(old, new, tables) == "3-mydumper"
    assert chosen(old, new, full(3, "mydumper", 10)) == "5-clone"
    assert chosen(old, new, full(2, "mysqldump"), tables) == "2-mysqldump"
    assert chosen(old, new, tables, able=frozenset({"clone"})) == "5-clone"
    assert chosen(old, full(5, "clone", problem="half of it is gone")) == "1-clone"
    assert chosen(old, new, tables, name="1-clone") == "1-clone"
    assert chosen(old, name="7-clone") == chosen() == ""


def test_inconclusive_attempt_does_not_change_a_backups_status() -> None:
    tried = full(1, "clone", 5)
    not_tried = dataclasses.replace(tried, proofs=(*tried.proofs, Proof(9, "no room", tried=False)))
    failed = dataclasses.replace(tried, proofs=(*tried.proofs, Proof(9, "12 differences")))
    assert (tried.proven_at, not_tried.proven_at, failed.proven_at) == (5, 5, None)


def report(**more: Any) -> dict[str, Any]:
    given: dict[str, Any] = {
        "cluster": "<ledger>",
        "verdict": "pass",
        "next_step": "",
        "tried": True,
        "backup": "20261223T011500Z-clone",
        "method": "clone",
        "backup_taken_at": 1798000000.0,
        "backup_size": 5 << 30,
        "restored_gtid": "3e11fa47-71ca-11e1-9e33-c80aa9429562:1-4710",
        "restored_from_stream": 512,
        "tables_compared": 40,
        "rows_compared": 1_000_000,
        "differences": 0,
        "assertions": 0,
        "started_at": 1798027000.0,
        "seconds": 100.0,
        "phases": {"deciding": 1.0, "full_backup": 60.0, "executing": 9.0, "catching_up": 5.0, "comparing": 25.0},
    }
    return {**given, **more}


def test_headline_and_page_report_the_result() -> None:
    assert page.headline(report()) == (
        "20261223T011500Z-clone was restored in 1 min 10 s and matches the primary: 40 tables, 1,000,000 rows"
    )
    bad = report(verdict="3 rows differ", next_step="Look <here>.")
    assert page.headline(bad) == "20261223T011500Z-clone failed verification: 3 rows differ"
    unknown = page.headline(report(verdict="12 GiB are missing", tried=False))
    assert unknown == "20261223T011500Z-clone could not be verified: 12 GiB are missing"
    shown = page.render(bad, 'ledger-"restored.html')
    assert "&lt;ledger&gt;" in shown and "Look &lt;here&gt;." in shown and 'href="ledger-&quot;restored.html"' in shown
    assert "<ledger>" not in shown


GIVEN = {
    "cluster": "ledger",
    "directory": "/srv/backup",
    "into": "/srv/restored/verification",
    "members": [{"name": "s1", "host": "192.0.2.1"}],
    "user": "lossless_backup",
    "replication_user": "lossless_stream",
    "server_id": 4294100000,
    "report_directory": "/srv/restored/reports",
}


@pytest.mark.parametrize(
    "wrong",
    [
        {"into": "restored"},
        {"server_id": 0},
        {"members": []},
        {"exclude": [7]},
        {"assertions": [{"name": "no query"}]},
        {"unheard_of": 1},
    ],
)
def test_invalid_configuration_is_refused(wrong: dict[str, Any], tmp_path: Path) -> None:
    path = tmp_path / "verification.json"
    path.touch(mode=0o600)
    path.write_text(json.dumps(GIVEN))
    assert config.load(str(path)).place.name == "ledger-restored"
    path.write_text(json.dumps({**GIVEN, **wrong}))
    with pytest.raises(HaError):
        config.load(str(path))
