# SPDX-License-Identifier: BSD-2-Clause
"""The loop's snapshot of one cluster after a tick. It is replaced atomically, so any thread may read it."""

from __future__ import annotations

import dataclasses

from .config import ClusterConfig
from .failover_time import Estimate
from .policy import Decision
from .readiness import WriteState
from .verdict import ClusterState, Verdict
from .write_stall import Stall


@dataclasses.dataclass(frozen=True)
class View:
    """A snapshot of one cluster. ``since`` and ``updated_at`` are in epoch seconds.

    ``outlook``: write availability, from ``readiness.update_write_state``.
    """

    config: ClusterConfig
    watched: ClusterState
    verdict: Verdict
    decision: Decision
    since: float
    updated_at: float
    outlook: WriteState = WriteState()
    estimate: Estimate = dataclasses.field(default_factory=Estimate)
    stall: Stall = dataclasses.field(default_factory=Stall)
