# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests that a module logs its invocation on its host, but never row data."""

from __future__ import annotations

import importlib
import json
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils import ansible as glue
from ansible_collections.lossless.mysql_ha.plugins.module_utils.ansible_module import UNLOGGED_OPTIONS

basic = pytest.importorskip("ansible.module_utils.basic")
testing = pytest.importorskip("ansible.module_utils.testing")

MODULES = Path(__file__).resolve().parents[2] / "plugins" / "modules"
ROOM = "ansible_collections.lossless.mysql_ha.plugins.modules"
CANARY = "canary-of-a-row"
STATE = {"tables": {"bank.account": {"after": [CANARY], "differences": [{"key": {"id": CANARY}}]}}}
MEMBERS = [{"name": "db1", "host": "10.0.0.11"}, {"name": "db2", "host": "10.0.0.12"}]
NEEDED: dict[str, dict[str, Any]] = {
    "mysql_backup": {"members": MEMBERS, "directory": "/srv/backup"},
    "mysql_backup_unit": {"job": "backup", "name": "clone", "directory": "/srv/backup"},
    "mysql_clone": {"members": MEMBERS, "recipient": "db2"},
    "mysql_consistency": {"members": MEMBERS},
    "mysql_donor": {
        "directory": "/srv/backup",
        "into": "/srv/donor",
        "certificate": "/srv/cert.pem",
        "certificate_key": "/srv/key.pem",
        "ca": "/srv/ca.pem",
    },
    "mysql_migration": {
        "members": MEMBERS,
        "state": "copied",
        "directory": "/srv/backup",
        "into": "/srv/donor",
        "source_host": "10.0.0.9",
        "source_user": "migration",
        "source_password": "secret",
    },
    "mysql_restore": {"directory": "/srv/backup", "into": "/srv/copy"},
    "mysql_restore_cluster": {"cluster": "ledger", "directory": "/srv/backup", "into": "/srv/donor"},
    "mysql_restore_member": {"name": "db1", "host": "10.0.0.11"},
    "mysql_restored_rows": {"state": "described", "table": "bank.account", "copy": "/srv/copy"},
    "mysql_restored_table": {"table": "bank.account"},
}
"""The modules that carry state between calls, and their required arguments."""


def module(name: str) -> Any:
    return importlib.import_module(f"{ROOM}.{name}")


@pytest.fixture(params=["syslog", "journal"])
def logged(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """Capture the text of every call that writes to the host's log."""
    found: list[str] = []

    def keep(*given: Any, **fields: Any) -> None:
        found.append(repr((given, fields)))

    monkeypatch.setattr(basic, "has_journal", request.param == "journal")
    monkeypatch.setattr(basic, "journal", SimpleNamespace(send=keep), raising=False)
    monkeypatch.setattr(basic.syslog, "syslog", keep)
    return found


@pytest.mark.parametrize("name", sorted(NEEDED))
def test_carried_state_is_returned_but_not_logged(
    name: str, logged: list[str], monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    real = glue.run

    def run(spec: Any, _work: Any, **relations: Any) -> None:
        def work(params: Any, _check: bool, _warn: Any) -> glue.Outcome:
            return glue.Outcome(False, {"under_way": params["under_way"]})

        real(spec, work, **relations)

    monkeypatch.setattr(glue, "run", run)
    given = {**NEEDED[name], "progress_every": 4.5, "pause_after": 7.25, "under_way": STATE}
    with testing.patch_module_args(given), pytest.raises(SystemExit):
        module(name).main()
    assert json.loads(capsys.readouterr().out)["under_way"] == STATE
    everything = "\n".join(logged)
    assert "Invoked with" in everything and "progress_every=4.5" in everything and "pause_after=7.25" in everything
    assert CANARY not in everything and "under_way" not in everything.lower()


def test_every_module_with_carried_state_is_covered() -> None:
    every = {path.stem for path in MODULES.glob("mysql_*.py")}
    unlogged = {name for name in every if not UNLOGGED_OPTIONS.isdisjoint(getattr(module(name), "SPEC", {}))}
    assert unlogged == {*NEEDED, *IN_A_LIST}


ESCAPED = f"{CANARY}\\'\"\n"
IN_A_LIST = {
    "mysql_account": {"accounts": [{"user": "u", "duty": "admin", "password": ESCAPED}]},
    "mysql_host_files": {"files": [{"path": "/srv/file", "mode": "0600", "secret": ESCAPED}]},
    "mysql_host_info": {"drafts": {"/srv/file": ESCAPED}},
}


@pytest.mark.parametrize("name", IN_A_LIST)
def test_content_in_a_list_is_not_logged(name: str, logged: list[str]) -> None:
    with testing.patch_module_args(IN_A_LIST[name]), pytest.raises(SystemExit):
        glue.run(module(name).SPEC, lambda *_arguments: glue.Outcome(False, {}))
    assert "Invoked with" in "".join(logged) and CANARY not in "".join(logged)


def test_other_lines_are_logged_as_they_are(logged: list[str], capsys: pytest.CaptureFixture[str]) -> None:
    def work(_params: Any, _check: bool, _warn: Any) -> glue.Outcome:
        return glue.Outcome(False, {})

    with testing.patch_module_args({"members": MEMBERS}), pytest.raises(SystemExit):
        glue.run(glue.MEMBERS_SPEC, work)
    assert json.loads(capsys.readouterr().out)["changed"] is False
    assert len(logged) == 1 and "Invoked with" in logged[0] and "10.0.0.12" in logged[0]
