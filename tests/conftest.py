# SPDX-License-Identifier: GPL-3.0-or-later
"""What runs side by side, and in which order.

The story of the lab is the longest, so it begins first. The gates share one tree. Tests that make servers of their own
wait more than they work: there are three groups of them, and unit tests fill the gaps. What measures time, on the
lab's hosts or on networks that it takes apart, comes last.
"""

from __future__ import annotations

import fcntl
import gc
import os
from collections.abc import Iterator
from pathlib import Path
from typing import Optional

import pytest

_TESTS = Path(__file__).parent
_LAB, _GATES, _REPLICAS, _COPIES, _COMPARISONS = "lab", "gates", "replicas", "copies", "comparisons"
_ANYWHERE, _ADDRESSES, _DRILLS = "", "addresses", "drills"
_ORDER = (_LAB, _GATES, _REPLICAS, _COMPARISONS, _COPIES, _ANYWHERE, _ADDRESSES, _DRILLS)
"""A worker takes its next group two tests ahead. The lab's last two are long: the fourth group is the shortest."""
_GROUPS = {
    "gates": _GATES,
    "integration/backup": _COPIES,
    "integration/clone": _COPIES,
    "integration/binlog": _COPIES,
    "integration/consistency": _COMPARISONS,
    "integration/group": _COPIES,
    "integration/released": _COPIES,
    "integration/modules": _COMPARISONS,
    "integration/vip": _ADDRESSES,
    "integration": _REPLICAS,
    "playbook_drills": _DRILLS,
    "system/test_deploy.py": _LAB,
    "system/test_own_playbook.py": _LAB,
    "system": _DRILLS,
}
_USE_THE_LAB = (_LAB, _DRILLS)


def _group(item: pytest.Item) -> str:
    if item.get_closest_marker("lab"):
        return _LAB
    place = item.path.relative_to(_TESTS)
    rooms = [room.as_posix() for room in (place, *place.parents)]
    return next((_GROUPS[room] for room in rooms if room in _GROUPS), _ANYWHERE)


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    for item in items:
        if _group(item):
            item.add_marker(pytest.mark.xdist_group(_group(item)))
    items.sort(key=lambda item: _ORDER.index(_group(item)))


def pytest_collection_finish() -> None:
    """Thousands of tests stay to the end: the collector of cycles need not look at them again and again."""
    gc.freeze()


_HELD = pytest.StashKey[int]()


@pytest.hookimpl(wrapper=True)
def pytest_runtest_protocol(item: pytest.Item, nextitem: Optional[pytest.Item]) -> Iterator[None]:
    """There is one lab: who comes last waits until it is deployed."""
    held = item.config.stash
    if _HELD not in held and _group(item) in _USE_THE_LAB:
        held[_HELD] = os.open(_TESTS / "conftest.py", os.O_RDONLY)
        fcntl.flock(held[_HELD], fcntl.LOCK_EX)
    try:
        return (yield)
    finally:
        if _HELD in held and (nextitem is None or _group(nextitem) != _group(item)):
            os.close(held[_HELD])
            del held[_HELD]


def pytest_xdist_auto_num_workers() -> int:
    """One more than there are cores: tests that wait for servers leave room."""
    return len(os.sched_getaffinity(0)) + 1


@pytest.fixture(autouse=True, scope="session")
def modules_packed_once(tmp_path_factory: pytest.TempPathFactory) -> None:
    os.environ["PACKED_ONCE"] = str(tmp_path_factory.mktemp("packed"))
    os.environ["ANSIBLE_CALLBACK_PLUGINS"] = str(_TESTS / "callback_plugins")
