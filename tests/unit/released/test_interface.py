# SPDX-License-Identifier: GPL-3.0-or-later
"""Every released interface still exists, and no option accepts less than it did."""

from __future__ import annotations

import copy
import gzip
import json
from pathlib import Path
from typing import Any

import pytest
import yaml

from .interface import gone, offered, string_constants

HERE = Path(__file__).parent
LAST_RELEASE, LAST_VERSION = "02e7e171", (0, 2, 0)


@pytest.fixture(scope="module")
def current() -> dict[str, Any]:
    return offered(HERE.parents[2])


@pytest.mark.parametrize("release", sorted(HERE.glob("*.json.gz")), ids=lambda path: path.name.removesuffix(".json.gz"))
def test_released_interface_is_still_offered(release: Path, current: dict[str, Any]) -> None:
    before = json.loads(gzip.decompress(release.read_bytes()))
    assert all(before.values()) and set(before) == set(current)
    lines = list(gone(before, current))
    assert not lines, "\n".join(lines)


def test_version_added_marks_what_the_last_release_lacks() -> None:
    before, unmarked = json.loads(gzip.decompress((HERE / f"{LAST_RELEASE}.json.gz").read_bytes())), []
    for path in sorted(HERE.parents[2].glob("plugins/modules/*.py")):
        texts = string_constants(path)
        module, returned = yaml.safe_load(texts["DOCUMENTATION"]), yaml.safe_load(texts["RETURN"])
        new = {"the module": module}
        if path.stem in before["modules"]:
            options = module.get("options") or {}
            new = {f"option {name}": options[name] for name in options.keys() - before["modules"][path.stem].keys()}
            new |= {f"result {name}": returned[name] for name in returned.keys() - before["returns"][path.stem]}
        for name, entry in new.items():
            if tuple(map(int, entry.get("version_added", "0").split("."))) <= LAST_VERSION:
                unmarked.append(f"{path.stem}: {name}")
    assert not unmarked


def test_removals_are_reported_and_additions_are_not(current: dict[str, Any]) -> None:
    later = copy.deepcopy(current)
    modules = later["modules"]
    del modules["mysql_vip"], modules["mysql_clone"]["donor"]
    modules["mysql_failover"]["mode"]["choices"].remove("emergency")
    modules["mysql_failover"]["mode"]["choices"].append("another")
    modules["mysql_failover"]["login_user"].update(default="root", type="raw")
    modules["mysql_failover"]["login_password"].update(required=True, choices=["one"])
    del modules["mysql_member"]["members"]["options"]["zone"]
    later["playbooks"].remove("site")
    later["metrics"].append("mysql_ha_new")
    modules["mysql_new"] = {}
    assert set(gone(current, later)) == {
        "modules.mysql_vip is gone",
        "modules.mysql_clone.donor is gone",
        "modules.mysql_failover.mode, choices: emergency is gone",
        "modules.mysql_failover.login_user: its type was 'str' and is 'raw'",
        "modules.mysql_failover.login_user: its default was 'lossless_admin' and is 'root'",
        "modules.mysql_failover.login_password: it is required now",
        "modules.mysql_failover.login_password: it took anything, and takes only one",
        "modules.mysql_member.members.zone is gone",
        "playbooks: site is gone",
    }
