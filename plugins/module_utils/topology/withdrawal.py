# SPDX-License-Identifier: BSD-2-Clause
"""Withdrawn proofs: proven failovers that turned out to have dropped acknowledged transactions. Pure.

Each is a row of ``lossless_ha.rejoin`` for the old primary, in the term in which it *was* primary. No rejoin uses that
key, so the row stays for good. It is never the server's newest row, which is all that earlier releases read.
"""

from __future__ import annotations

import dataclasses
from typing import Any, Iterable, Iterator

from ..gtid import GtidSet
from ..refusal import Reason
from ..server.state import GIVEN_UP, WITHDRAWN, Rejoin
from .lineage import rejoin_command


@dataclasses.dataclass(frozen=True)
class Withdrawal:
    """A withdrawn proof. The fields are JSON keys.

    :param member: the old primary.
    :param old_term: the term that the failover ended.
    :param gtids: all transactions that the failover dropped.
    :param archive: the rejoin archive with their rows, on that member's host; empty if it could not be written.
    :param evidence: which of them were acknowledged, and what shows it.
    :param given_up: an operator has accepted their loss.
    :param run_id: that of the failover.
    """

    member: str
    server_uuid: str
    old_term: int
    gtids: str
    archive: str
    evidence: str
    given_up: bool = False
    run_id: str = ""

    @property
    def message(self) -> str:
        return (
            f"the failover from {self.member} (term {self.old_term}) lost acknowledged transactions, so its zero-loss"
            f" proof is withdrawn. It dropped {self.gtids}; {self.evidence}. The rows are in"
            f" {f'{self.archive}/rows.jsonl' if self.archive else 'the binlogs'} on {self.member}"
        )

    @property
    def next_step(self) -> str:
        return (
            "Review the rows with the data's owners (mysql-ha-decrypt FILE prints encrypted ones), and enter what is"
            " needed again on the primary. Then accept the"
            f" loss, which overwrites {self.member}: {rejoin_command(self.member)} -e mysql_ha_given_up={self.gtids}"
        )

    def is_covered_by(self, given_up: GtidSet) -> bool:
        return GtidSet.parse(self.gtids) <= given_up

    def as_reason(self) -> Reason:
        return Reason("proof_withdrawn", self.message, dataclasses.asdict(self), self.next_step)

    def as_result(self) -> dict[str, Any]:
        next_step = "" if self.given_up else self.next_step
        return {**dataclasses.asdict(self), "message": self.message, "next_step": next_step}

    def as_row(self) -> Rejoin:
        state = GIVEN_UP if self.given_up else WITHDRAWN
        return Rejoin(self.server_uuid, self.old_term, state, self.gtids, self.archive, self.evidence)


def merge(withdrawals: Iterable[Withdrawal]) -> tuple[Withdrawal, ...]:
    """Merge what several servers know: the primary may be down, and a replica may lag. Pure."""
    ordered = sorted(withdrawals, key=lambda each: (each.old_term, each.given_up, each.archive))
    return tuple({(each.server_uuid, each.old_term): each for each in ordered}.values())


def check_given_up(server_uuid: str, withdrawals: Iterable[Withdrawal]) -> Iterator[Reason]:
    """Refuse to discard this old primary's transactions while an operator has not given them up. Pure."""
    return (each.as_reason() for each in withdrawals if each.server_uuid == server_uuid and not each.given_up)
