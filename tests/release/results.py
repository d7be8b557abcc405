# SPDX-License-Identifier: GPL-3.0-or-later
"""The last result of each step, and what follows from the results: the steps that are due."""

from __future__ import annotations

import json
import os
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import NamedTuple

from tests.release.sources import Sources
from tests.release.steps import Step


class Result(NamedTuple):
    """:param failures: how often the step has failed on this commit, so that a later pass does not hide it."""

    commit: str
    date: str
    passed: bool
    seconds: int
    failures: int = 0


Results = Mapping[str, Result]
"""By the name of the step."""


def load(path: Path) -> dict[str, Result]:
    return {name: Result(**fields) for name, fields in json.loads(path.read_text()).items()}


def save(path: Path, results: Results) -> None:
    lines = [f"{json.dumps(name)}: {json.dumps(result._asdict())}" for name, result in sorted(results.items())]
    replace(path, "{\n" + ",\n".join(lines) + "\n}\n")


def replace(path: Path, text: str) -> None:
    temporary = path.with_suffix(f".{os.getpid()}.new")  # LIST=1 may run beside a check
    temporary.write_text(text)
    temporary.replace(path)


def passed_on(commit: str, step: Step, results: Results) -> bool:
    result = results.get(step.name)
    return result is not None and result.passed and result.commit == commit


def due(steps: Sequence[Step], results: Results, sources: Sources) -> list[Step]:
    """Return the steps without a pass on the current commit. A pass of mutants stands while its inputs do."""
    commit = sources.commit()

    def stands(step: Step) -> bool:
        result = results.get(step.name)
        if step.inputs and result and result.passed:
            return not sources.changed_since(result.commit, step.inputs)
        return passed_on(commit, step, results)

    return [step for step in steps if not stands(step)]


def oldest_first(steps: Sequence[Step], results: Results) -> list[Step]:
    """Order the steps by the day of their pass, after those without one. Within a day, they keep sharing their labs."""
    return sorted(steps, key=lambda step: result.date if (result := results.get(step.name)) and result.passed else "")
