# SPDX-License-Identifier: BSD-2-Clause
"""The report of a failover run, and the exception for a refused one."""

from __future__ import annotations

import dataclasses
from typing import Any

from ..errors import HaError
from ..refusal import Refusal
from ..server.state import TermRow
from ..topology import proof as proofs
from ..topology.proof import Proof


@dataclasses.dataclass
class Report:
    """The result of a run, filled in as it proceeds. Times in ``phases`` are milliseconds since the run began."""

    run_id: str
    mode: str
    started_at: float = 0.0
    changed: bool = False
    old_primary: str = ""
    old_primary_uuid: str = ""
    new_primary: str = ""
    new_primary_uuid: str = ""
    zero_loss: str = proofs.UNPROVEN
    proof: dict[str, Any] = dataclasses.field(default_factory=dict)
    term: int = 0
    n: int = 0
    k: int = 0
    promoted_at: float = 0.0
    accepted_by: str = ""
    resumed: str = ""
    ended_elsewhere: str = ""
    plan: list[str] = dataclasses.field(default_factory=list)
    phases: list[dict[str, Any]] = dataclasses.field(default_factory=list)
    notes: list[str] = dataclasses.field(default_factory=list)
    errant: dict[str, str] = dataclasses.field(default_factory=dict)
    read_replicas: dict[str, str] = dataclasses.field(default_factory=dict)
    last_transaction: dict[str, Any] = dataclasses.field(default_factory=dict)
    events: list[str] = dataclasses.field(default_factory=list)
    journal: str = ""
    topology_before: dict[str, str] = dataclasses.field(default_factory=dict)
    topology_after: dict[str, str] = dataclasses.field(default_factory=dict)

    def as_result(self) -> dict[str, Any]:
        return dataclasses.asdict(self)

    def record_proof(self, proof: Proof) -> None:
        self.zero_loss = proof.zero_loss
        self.proof = proof.as_result()

    def record_primary(self, name: str, row: TermRow) -> None:
        """Record the new primary, and the term, n and k of its membership record."""
        self.new_primary, self.new_primary_uuid = name, row.primary_uuid
        self.term, self.n, self.k = row.term, row.n, row.k


class Refused(HaError):
    """The run was refused, and its changes were rolled back."""

    def __init__(self, refusal: Refusal, report: Report) -> None:
        error = refusal.as_error()
        evidence = dict(error.evidence, phases=report.phases, proof=report.proof, journal=report.journal)
        super().__init__(error.code, error.message, evidence=evidence, next_step=error.next_step)
        self.refusal = refusal
