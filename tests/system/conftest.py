# SPDX-License-Identifier: GPL-3.0-or-later
"""Fixtures that reduce the CPU use of the lab hosts during these tests and restore the hosts afterwards."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from harness import keeper
from harness.hosts import Hosts

_PAUSED_MARKER = "/run/keeper-rests"


@pytest.fixture(scope="module", autouse=True)
def pause_keepers(request: pytest.FixtureRequest) -> Iterator[None]:
    """Stop the keepers between the deployment tests and the drills: their polling takes a third of a slow core."""
    hosts = Hosts()
    servers = [name for name in hosts.names if name.startswith("db")]
    for name in servers:
        hosts.run(
            name, "sh", "-c", f"[ ! -e {_PAUSED_MARKER} ] || {{ rm {_PAUSED_MARKER}; systemctl start {keeper.UNIT}; }}"
        )
    yield
    modules = {item.path.name for item in request.session.items}
    last_deployment = "test_own_playbook.py" if "test_own_playbook.py" in modules else "test_deploy.py"
    if request.path.name == last_deployment and "test_drill.py" in modules:
        for name in servers:
            hosts.run(name, "sh", "-c", f"touch {_PAUSED_MARKER}; systemctl stop {keeper.UNIT}")
