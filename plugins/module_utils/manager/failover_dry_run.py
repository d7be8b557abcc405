# SPDX-License-Identifier: BSD-2-Clause
"""The failover dry run: what would happen if the primary failed now. Pure.

It is the prediction of ``failover/dry_run.py`` for the observed cluster with its primary removed.
"""

from __future__ import annotations

import dataclasses
from typing import Any, Mapping, Optional

from ..failover import dry_run, plan
from ..refusal import Reason, Refusal
from ..server.state import CONNECTING, ON, REFUSED, NoAnswer, Observation
from ..topology import durability
from ..topology.diagnose import diagnose
from .config import ClusterConfig
from .recover import Cause, request_for


@dataclasses.dataclass(frozen=True)
class DryRunResult:
    """The result of a dry run. ``elected``: the replica that would be promoted; if empty, ``reasons`` says why."""

    elected: str = ""
    reasons: tuple[Reason, ...] = ()
    plan: tuple[str, ...] = ()
    durability: tuple[str, ...] = ()


def without_primary(observation: Observation, primary: str, primary_uuid: str) -> Observation:
    """Return the observation as if the primary had just died: connections refused, and its replicas reconnecting."""
    answers: dict[str, Any] = {}
    for name, answer in observation.answers.items():
        receiver = getattr(answer, "receiver", None)
        if receiver is not None and receiver.source_uuid == primary_uuid and receiver.state == ON:
            answer = dataclasses.replace(answer, receiver=dataclasses.replace(receiver, state=CONNECTING))
        answers[name] = answer
    if primary in answers:
        answers[primary] = NoAnswer(primary, REFUSED, "simulated failure")
    return dataclasses.replace(observation, answers=answers)


def simulate_failover(
    config: ClusterConfig, observation: Observation, stuck: Optional[Mapping[str, str]] = None
) -> DryRunResult:
    """Predict the result of a failover of this cluster.

    :param stuck: the members whose receivers appear connected but receive nothing, with the reasons.
    """
    now = diagnose(observation, acknowledgement=config.acknowledgement)
    tolerance = (
        tuple(durability.format_durability(now.durability, doubted=now.lossless_doubted)) if now.durability else ()
    )
    primary = observation.by_uuid(now.primary_uuid)
    then = without_primary(observation, now.primary or "", now.primary_uuid)
    found = dry_run.predict(request_for(config, Cause()), then, config.candidates, primary, stuck or {})
    if isinstance(found, Refusal):
        return DryRunResult(reasons=found.reasons, durability=tolerance)
    return DryRunResult(found.elected, plan=tuple(plan.describe_plan(found.start, then)), durability=tolerance)
