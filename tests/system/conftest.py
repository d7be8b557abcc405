# SPDX-License-Identifier: GPL-3.0-or-later
"""The lab's hosts cost less while these tests run; drills and benchmarks find them as they were."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest

from harness import keeper
from harness.hosts import Hosts

_PLACE = "/usr/lib/python3/dist-packages/quick_python"
_RESTS = "/run/keeper-rests"


@pytest.fixture(autouse=True, scope="module")
def quick_python() -> Iterator[None]:
    hosts = Hosts()
    source = (Path(__file__).parents[1] / "quick_python.py").read_text()
    for name in hosts.names:
        hosts.run(name, "sh", "-c", f'printf %s "$0" >{_PLACE}.py && echo import quick_python >{_PLACE}.pth', source)
    yield
    for name in hosts.names:
        hosts.run(name, "rm", "-f", f"{_PLACE}.pth")


@pytest.fixture(scope="module", autouse=True)
def keepers_rest(request: pytest.FixtureRequest) -> Iterator[None]:
    """From the deployment to the drills, which come last: with their questions they take a third of a slow core."""
    hosts = Hosts()
    servers = [name for name in hosts.names if name.startswith("db")]
    for name in servers:
        hosts.run(name, "sh", "-c", f"[ ! -e {_RESTS} ] || {{ rm {_RESTS}; systemctl start {keeper.UNIT}; }}")
    yield
    drills_follow = any(item.path.name == "test_drill.py" for item in request.session.items)
    if request.path.name == "test_own_playbook.py" and drills_follow:
        for name in servers:
            hosts.run(name, "sh", "-c", f"touch {_RESTS}; systemctl stop {keeper.UNIT}")
