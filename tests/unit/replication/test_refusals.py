# SPDX-License-Identifier: GPL-3.0-or-later
"""The reasons why a server cannot become a member, and the next step for each."""

from __future__ import annotations

import dataclasses
import sys
from pathlib import Path

import pytest

sys.path.insert(0, str(Path(__file__).parent))

from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication import refusals
from simulated_cluster import desired_state, lossless


@pytest.mark.parametrize(
    ("setting", "value", "next_step"),
    [
        ("sync_binlog", "0", "Run the server role on that host"),
        ("@persisted.skip_replica_start", "OFF", "RESET PERSIST skip_replica_start;"),
        ("@persisted.rpl_semi_sync_source_enabled", "ON", ""),
    ],
)
def test_safety_setting_drift_is_refused_with_a_next_step(setting: str, value: str, next_step: str) -> None:
    world = lossless(3, 1)
    desired = desired_state(world.hosts)
    situation = world.observe(desired)
    state = situation.observation.states["s2"]
    state = dataclasses.replace(state, settings={**state.settings, setting: value})
    member = next(member for member in desired.members if member.name == "s2")
    found = [r for r in refusals.check_server(situation, desired, member, state) if r.code == "settings_drift"]
    assert bool(found) == bool(next_step)
    assert all(next_step in reason.next_step for reason in found)
