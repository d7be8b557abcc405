# SPDX-License-Identifier: GPL-3.0-or-later
"""A clone donor restored from the newest backup: idempotence, resuming and prechecks."""

from __future__ import annotations

import json
import socket
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore import donor, run
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore.instance import RestoredCopy

TOLD = {"backup": "night-clone", "donor": {"version": "8.4.6", "gtid_executed": "", "bytes": 7, "settings": {}}}
ABOUT = {"backup": "night-clone", "moment": "now", "gtid_executed": "u:1-9", "options": ["--x=1"]}


@pytest.fixture
def request_(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> donor.Request:
    """Return a request whose restore takes two module calls."""
    parts = [
        run.Report(True, {"finished": False, "progress": {"line": "half"}, "under_way": {"run": "7"}}),
        run.Report(True, {"finished": True, "progress": {"line": ""}, "restored": ABOUT}),
    ]
    monkeypatch.setattr(donor, "_predict", lambda _request: TOLD)
    monkeypatch.setattr(run, "report", lambda spec, **_options: (RestoredCopy(spec.into).begin(), parts.pop(0))[1])
    monkeypatch.setattr(donor, "serve", lambda *_given: None)
    return donor.Request(str(tmp_path / "repository"), str(tmp_path / "donor"), 3306, "cert", "key", "ca")


def build_donor(request: donor.Request, monkeypatch: pytest.MonkeyPatch) -> dict[str, Any]:
    half = donor.report(request, check_only=False, pause_after=5.0)
    monkeypatch.setattr(donor, "_predict", lambda _request: pytest.fail("a newer backup may be there by now"))
    return dict(donor.report(request, check_only=False, pause_after=5.0, under_way=half.values["under_way"]).values)


def test_resumed_restore_keeps_its_original_backup(request_: donor.Request, monkeypatch: pytest.MonkeyPatch) -> None:
    found = build_donor(request_, monkeypatch)
    assert found["finished"] and found["backup"] == "night-clone" and found["donor"]["gtid_executed"] == "u:1-9"
    assert json.loads(Path(request_.into, donor.DONOR_MARKER).read_text())["donor"] == found["donor"]


def test_running_donor_is_kept_and_stopped_donor_is_rebuilt(
    request_: donor.Request, monkeypatch: pytest.MonkeyPatch
) -> None:
    found = build_donor(request_, monkeypatch)
    monkeypatch.setattr(RestoredCopy, "pid", 4711)
    again = donor.report(request_, check_only=False)
    assert not again.changed and again.values["donor"] == found["donor"]
    monkeypatch.setattr(RestoredCopy, "pid", 0)
    monkeypatch.setattr(donor, "_predict", lambda _request: pytest.fail("it is rebuilt"))
    with pytest.raises(pytest.fail.Exception, match="rebuilt"):
        donor.report(request_, check_only=False)
    assert not Path(request_.into).exists()


def test_port_in_use_is_detected_before_the_restore() -> None:
    with socket.create_server(("127.0.0.1", 0)) as other:
        port = other.getsockname()[1]
        with pytest.raises(HaError) as caught:
            donor.check_port_free(port)
    assert caught.value.code == "port_taken" and caught.value.evidence["port"] == port
