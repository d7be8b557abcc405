# SPDX-License-Identifier: GPL-3.0-or-later
"""Convergence while the record that registers s3 waits on the primary, and only s3 has received it."""

from __future__ import annotations

import dataclasses
import sys
from pathlib import Path

import pytest

sys.path.insert(0, str(Path(__file__).parent))

from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication import steps
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication.plan import next_step
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import witness
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import WITNESS, WitnessTail
from simulated_cluster import desired_state, lossless

replace = dataclasses.replace
KINDS = ("replica", "witness host", "sidecar")


def with_sidecars(record):
    port = witness.DEFAULT_PORT
    members = tuple(replace(m, sidecar_port=port, sidecar_uuid=f"beside {m.name}") for m in record.members)
    return replace(record, members=members, acknowledgement=WITNESS)


def change_s3(members, **changes):
    return tuple(replace(m, **changes) if m.name == "s3" else m for m in members)


def decide(kind, *, committed):
    sidecars = {"acknowledgement": WITNESS, "sidecar_port": witness.DEFAULT_PORT} if kind == "sidecar" else {}
    desired = desired_state((1, 2, 3), **sidecars)
    desired = replace(desired, members=change_s3(desired.members, witness=kind == "witness host"))
    world = lossless(3)
    world.hosts[2].silent, world.hosts[2].receiver = True, "OFF"
    world.hosts[3].replica_enabled = world.hosts[3].replica_active = False
    situation = world.observe(desired)
    record = with_sidecars(situation.term) if sidecars else situation.term
    registering = replace(record, revision=2, members=change_s3(record.members, witness=kind == "witness host"))
    previous = replace(registering, revision=1, members=change_s3(registering.members, acknowledges=False))
    answers = dict(situation.observation.answers)
    waiting = replace(answers["s1"].semi_sync, wait_sessions=1)
    answers["s1"] = replace(answers["s1"], term=registering if committed else previous, semi_sync=waiting)
    answers["s3"] = replace(answers["s3"], term=registering, witness=WitnessTail() if kind == "witness host" else None)
    for name in ("s1", "s3") if sidecars else ():
        idle = replace(answers[name], server_uuid=f"beside {name}", witness=WitnessTail(), receiver=None)
        answers[name] = witness.with_sidecar(answers[name], idle)
    return next_step(replace(situation, observation=replace(situation.observation, answers=answers)), desired)


@pytest.mark.parametrize("kind", KINDS)
def test_run_is_refused(kind):
    (reason,) = decide(kind, committed=False).reasons
    assert reason.code == "too_few_acknowledgers"
    assert "the membership record that registers s3 still waits" in reason.message


@pytest.mark.parametrize("kind", KINDS)
def test_it_acknowledges_once_the_record_has_committed(kind):
    decision = decide(kind, committed=True)
    assert isinstance(decision, steps.Acknowledge), decision
    assert decision.name == "s3"
