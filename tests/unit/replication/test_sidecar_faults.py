# SPDX-License-Identifier: GPL-3.0-or-later
"""Convergence with a sidecar witness that is full, disconnected or has errant transactions."""

from __future__ import annotations

import dataclasses
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parent))

from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import GtidSet
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication import steps
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication.plan import Settled, next_step
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import witness
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import (
    CONNECTING,
    WITNESS,
    WITNESS_FULL,
    WitnessTail,
)
from simulated_cluster import desired_state, lossless, uuid

replace = dataclasses.replace


def decide(error_number, errant=""):
    """Plan for three servers with sidecars, of which the last one is reconnecting after this error."""
    desired = desired_state((1, 2, 3), acknowledgement=WITNESS, sidecar_port=witness.DEFAULT_PORT)
    situation = lossless(3).observe(desired)
    members = tuple(
        replace(m, sidecar_port=witness.DEFAULT_PORT, sidecar_uuid=f"beside {m.name}") for m in situation.term.members
    )
    term, answers = replace(situation.term, members=members, acknowledgement=WITNESS), {}
    for name, state in situation.observation.states.items():
        sidecar = replace(state, server_uuid=f"beside {name}", witness=WitnessTail())
        if name == members[-1].name:
            receiver = replace(state.receiver, state=CONNECTING, error_number=error_number, error="No space left")
            sidecar = replace(sidecar, receiver=receiver, executed=state.executed | GtidSet.parse(errant))
        asynchronous = replace(state.semi_sync, replica_enabled=False, replica_active=False)
        answers[name] = witness.with_sidecar(replace(state, term=term, semi_sync=asynchronous), sidecar)
    return next_step(replace(situation, observation=replace(situation.observation, answers=answers)), desired)


def test_full_sidecar_is_reported_and_not_restarted():
    """Once stopped, it could not be started."""
    decision = decide(WITNESS_FULL)
    assert isinstance(decision, Settled), decision
    assert any("once it has space: No space left" in warning for warning in decision.warnings)


def test_sidecar_with_another_error_is_restarted():
    assert isinstance(decide(2013), steps.Acknowledge)


def test_errant_transactions_in_a_sidecar_do_not_call_for_a_clone_of_its_server():
    (reason,) = decide(2013, errant=f"{uuid(9)}:1").reasons
    assert (reason.code, reason.evidence["gtids"]) == ("errant_transactions", f"{uuid(9)}:1")
    assert reason.next_step == "Only its sidecar has them. Run mysql-ha member take-out for s3, then bring-back."
