# SPDX-License-Identifier: GPL-3.0-or-later
"""The failover dry run predicts what a real failover would refuse."""

from __future__ import annotations

import dataclasses
from typing import Any

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.effects import ReplicationLogin
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.config import ClusterConfig
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.failover_dry_run import (
    DryRunResult,
    simulate_failover,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.full_check import risks
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Login
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import OFF, Applier, Observation
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology.diagnose import diagnose
from ansible_collections.lossless.mysql_ha.tests.unit.topology import situations

TERM = situations.term(3, 1)
HEALTHY = situations.healthy(TERM)


def dry_run(observation: Observation, **more: Any) -> DryRunResult:
    config = ClusterConfig("ledger", observation.members, Login("x"), ReplicationLogin("r", ""))
    return simulate_failover(config, observation, **more)


def codes(found: DryRunResult) -> list[str]:
    assert not found.elected and not found.plan
    return [reason.code for reason in found.reasons]


def changed(number: int, **values: Any) -> Observation:
    """Return the healthy cluster with one server changed."""
    return situations.replaced(HEALTHY, dataclasses.replace(HEALTHY.states[f"db{number}"], **values))


def received(number: int, **values: Any) -> Observation:
    receiver = HEALTHY.states[f"db{number}"].receiver
    assert receiver is not None
    return changed(number, receiver=dataclasses.replace(receiver, **values))


def test_a_healthy_cluster_would_fail_over() -> None:
    found = dry_run(HEALTHY)
    assert found.elected in ("db2", "db3") and not found.reasons and found.plan and found.durability


def test_receiver_without_disk_space_cannot_be_stopped() -> None:
    """The replica is reachable and connected but receives nothing, and MySQL cannot stop its receiver."""
    assert codes(dry_run(received(3, no_space=True))) == ["too_few_frozen"]


def test_stuck_replica_cannot_acknowledge_new_primary() -> None:
    assert codes(dry_run(HEALTHY, stuck={"db2": "its receiver gets no events or heartbeats"})) == [
        "too_few_acknowledgers_left"
    ]


def test_unsafe_setting_is_found_before_failover() -> None:
    drifted = {**situations.GOOD_SETTINGS, "relay_log_recovery": "ON"}
    assert "unsafe_settings" in codes(dry_run(changed(2, settings=drifted)))


def test_primary_without_reported_semi_sync_state_cannot_be_replaced_with_proof() -> None:
    beats = (situations.beat(TERM, written_at=situations.NOW - 60),)
    assert "semi_sync_unobserved" in codes(dry_run(changed(1, heartbeats=beats)))
    beats = (situations.beat(TERM, no_tx=7),)
    assert "semi_sync_had_degraded" in codes(dry_run(changed(1, heartbeats=beats)))


def test_replication_lag_does_not_block_failover() -> None:
    """The replica applies what it received before it is promoted."""
    behind = changed(2, executed=situations.gtids("1:1-10"), heartbeats=())
    assert dry_run(behind).elected


def test_replica_with_broken_applier_cannot_be_promoted() -> None:
    broken = Applier(OFF, error_number=1062, error="Duplicate entry")
    one = changed(2, applier=broken)
    assert dry_run(one).elected == "db3"
    both = situations.replaced(one, dataclasses.replace(HEALTHY.states["db3"], applier=broken))
    assert codes(dry_run(both)) == ["no_able_candidate"]


@pytest.mark.parametrize("number", [2, 3])
def test_unreachable_semi_sync_replica_blocks_failover(number: int) -> None:
    assert codes(dry_run(situations.replaced(HEALTHY, situations.no_answer(number)))) == ["too_few_acknowledgers"]


def test_full_check_reports_risks_that_polling_cannot_see() -> None:
    assert risks(diagnose(HEALTHY)) == ()
    errant = changed(3, executed=situations.gtids("1:1-100,3:1-2"))
    assert any("it has errant transactions" in risk for risk in risks(diagnose(errant)))
    drifted = {**situations.GOOD_SETTINGS, "relay_log_recovery": "ON"}
    found = risks(diagnose(changed(2, settings=drifted)))
    assert len([risk for risk in found if "relay_log_recovery" in risk]) == 1


def test_loss_is_not_called_survived_while_the_primary_does_not_wait() -> None:
    semi_sync = dataclasses.replace(HEALTHY.states["db1"].semi_sync, source_enabled=False, source_active=False)
    assert "without loss" in dry_run(HEALTHY).durability[1]
    assert "without loss" not in dry_run(changed(1, semi_sync=semi_sync)).durability[1]
