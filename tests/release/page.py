# SPDX-License-Identifier: GPL-3.0-or-later
"""The generated parts of docs/test-coverage.md. Pure."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from tests.release.results import Result, Results
from tests.release.steps import PLATFORMS, Step


def update(page: str, gate: Sequence[Step], rotation: Sequence[Step], results: Results) -> str:
    """Replace the text between each pair of markers."""
    commit = next((results[step.name].commit for step in gate if step.name in results), "")
    for name, text in (("gate", _gate(commit, gate, results)), ("rotation", _rotation(commit, rotation, results))):
        begin, end = f"<!-- begin {name} -->", f"<!-- end {name} -->"
        page = f"{page[: page.index(begin)]}{begin}\n\n{text}\n{page[page.index(end) :]}"
    return page


def _gate(commit: str, steps: Sequence[Step], results: Results) -> str:
    found = {each: results[each.name] for each in steps if each.name in results}
    passes, minutes = sum(each.passed for each in found.values()), sum(each.seconds for each in found.values()) / 60
    if not found:
        headline = "**The gate has not run yet.**"
    elif passes == len(steps):
        day = max(each.date for each in found.values())
        headline = f"**Commit `{commit}` passed the gate** on {day}, in {minutes:.0f} minutes."
    else:
        headline = f"**Commit `{commit}` has not passed the gate:** only {passes} of {len(steps)} steps have passed."
    rows = [(step.feature, f"`{' '.join(step.words)}`", step.platform, _outcome(found.get(step))) for step in steps]
    return f"{headline}\n\n{_table(('feature', 'make', 'platform', 'result'), rows)}"


def _outcome(result: Result | None) -> str:
    if result is None:
        return "not run"
    earlier = f", at attempt {result.failures + 1}" if result.failures else ""
    return f"passed in {result.seconds / 60:.1f} min{earlier}" if result.passed else "FAILED"


def _rotation(commit: str, steps: Sequence[Step], results: Results) -> str:
    def cell(feature: str, platform: str) -> str:
        found = [results.get(step.name) for step in steps if (step.feature, step.platform) == (feature, platform)]
        passes = [each for each in found if each and each.passed]
        older = [each.date for each in passes if each.commit != commit]
        counts = {
            "FAILED": sum(not each.passed for each in found if each),
            "passed on that commit": len(passes) - len(older),
            f"passed (oldest: {min(older, default='')})": len(older),
            "not run": found.count(None),
        }
        return ", ".join(f"{count} {label}" for label, count in counts.items() if count) or "-"

    features = dict.fromkeys(step.feature for step in steps)
    return _table(("feature", *PLATFORMS), ((name, *(cell(name, each) for each in PLATFORMS)) for name in features))


def _table(head: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    return "".join(f"| {' | '.join(cells)} |\n" for cells in (head, ["---"] * len(head), *rows))
