# SPDX-License-Identifier: GPL-3.0-or-later
"""The plays shown in the READMEs, run unchanged as a user's playbook against the built collection."""

from __future__ import annotations

import re
from collections.abc import Iterator
from pathlib import Path

import pytest
import yaml

from . import playbooks

pytestmark = pytest.mark.long

ROLES = {"backup", "consistency", "manager", "replication", "server", "vip"}
INNODB_CLUSTER_READMES = [playbooks.ROOT / "roles" / name / "README.md" for name in ("innodb_cluster", "router")]
"""These plays need an InnoDB Cluster; test_module_examples.py runs them."""


def documented_plays(pages: list[Path]) -> list[dict[str, object]]:
    plays = []
    for page in pages:
        for block in re.findall(r"^```yaml\n(.*?)^```", page.read_text(), re.MULTILINE | re.DOTALL):
            found = yaml.safe_load(block)
            plays += [play for play in found if "hosts" in play] if isinstance(found, list) else []
    return plays


@pytest.fixture
def services() -> Iterator[None]:
    """Disable the services afterwards: later tests run their own failovers and consistency checks."""
    yield
    for host, unit in (
        ("control1", "manager.service"),
        ("control1", "consistency@whole.timer"),
        ("app1", "stream.service"),
        ("app1", "custody.service"),
        ("app1", "full@clone.timer"),
        ("app1", "removal.timer"),
        ("app1", "verification.timer"),
    ):
        playbooks.on_host(host, "systemctl", "disable", "--now", f"lossless-mysql-ha-{unit}")


@pytest.mark.usefixtures("services")
def test_documented_plays_run_from_the_installed_collection(tmp_path: Path) -> None:
    pages = [playbooks.ROOT / "docs/reference.md", *sorted(playbooks.ROOT.glob("roles/*/README.md"))]
    plays = documented_plays([page for page in pages if page not in INNODB_CLUSTER_READMES])
    assert {role["role"].rpartition(".")[2] for play in plays for role in play.get("roles", ())} == ROLES
    playbooks.install(tmp_path)
    playbooks.run_user_playbook(tmp_path, plays)
