# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs the histories of many seeds, on several cores if asked."""

from __future__ import annotations

import dataclasses
import multiprocessing
from collections.abc import Iterable

from . import history
from .scenario import generate

_DESCRIBED = 3
"""The number of failures that are shortened and shown in full."""


@dataclasses.dataclass(frozen=True)
class Outcome:
    """What remains of a history. ``needed_operator``: the cluster did not become whole by itself."""

    seed: int
    failure: str
    needed_operator: bool
    acknowledged: int
    promotions: int


@dataclasses.dataclass(frozen=True)
class Summary:
    outcomes: list[Outcome]

    @property
    def failures(self) -> list[Outcome]:
        return [each for each in self.outcomes if each.failure]

    def __str__(self) -> str:
        outcomes, failures = self.outcomes, self.failures
        lines = [
            f"{len(outcomes)} histories: {sum(each.acknowledged for each in outcomes)} acknowledged transactions,"
            f" {sum(each.promotions for each in outcomes)} promotions,"
            f" {sum(each.needed_operator for each in outcomes)} needed an operator, {len(failures)} failed",
            *(f"Seed {each.seed}: {each.failure.splitlines()[0][:200]}" for each in failures[:100]),
        ]
        shown = [history.shrink(history.run(generate(each.seed))).describe() for each in failures[:_DESCRIBED]]
        return "\n\n".join(("\n".join(lines), *shown))


def _outcome(seed: int) -> Outcome:
    ended = history.run(generate(seed))
    return Outcome(seed, ended.failure, bool(ended.actions), ended.acknowledged, ended.promotions)


def search(seeds: Iterable[int], processes: int = 1) -> Summary:
    if processes == 1:
        return Summary([_outcome(seed) for seed in seeds])
    # A forked process can import the collection, and has the mutant that its parent applied.
    with multiprocessing.get_context("fork").Pool(processes) as pool:
        return Summary(list(pool.imap(_outcome, seeds, chunksize=8)))
