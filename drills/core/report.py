"""The report of a drill: build/drill/report.json. Pure.

verdict             pass or fail
scenario            its name; description
rounds              [{case, said, seconds, checks [{name, holds, said}], facts {...}, condition}]; said is a message
checks              [{name, title, holds, said}] over all rounds: False if one failed, None if one observed nothing
reasons             messages of the checks that did not pass
not_run             cases that were not requested
mutant, server_version, conditions, began_at, ended_at, and the drill's other options (commits)
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from harness.machine import Condition, summary


def document(
    rounds: Sequence[Mapping[str, Any]],
    *,
    scenario: str,
    description: str,
    asked: Sequence[str],
    all_cases: Sequence[str],
    settings: Mapping[str, Any],
    mutant: str,
    server_version: str,
    began_at: float,
    ended_at: float,
    titles: Mapping[str, str],
) -> dict[str, Any]:
    """Return the complete report.

    :param settings: the drill's other options.
    :param titles: the check titles in display order.
    """
    broken = [
        f"{one['case']}, {found['name']}: {found['said']}"
        for one in rounds
        for found in one["checks"]
        if found["holds"] is not True
    ]
    missing = [name for name in asked if name not in {one["case"] for one in rounds}]
    broken += [f"{name} was not run" for name in missing]
    return {
        "scenario": scenario,
        "description": description,
        "verdict": "pass" if rounds and not broken else "fail",
        "rounds": [dict(one) for one in rounds],
        "checks": _over_all(rounds, titles),
        "reasons": broken or ([] if rounds else ["nothing was run"]),
        "not_run": [name for name in all_cases if name not in asked],
        **settings,
        "mutant": mutant,
        "server_version": server_version,
        "conditions": summary([Condition(**one["condition"]) for one in rounds], server_version),
        "began_at": began_at,
        "ended_at": ended_at,
    }


def _over_all(rounds: Sequence[Mapping[str, Any]], titles: Mapping[str, str]) -> list[dict[str, Any]]:
    found = []
    for name, title in titles.items():
        of = [(one["case"], each) for one in rounds for each in one["checks"] if each["name"] == name]
        if not of:
            continue
        wrong = [(case, each) for case, each in of if each["holds"] is not True]
        holds = True if not wrong else False if any(each["holds"] is False for _case, each in wrong) else None
        message = (
            "; ".join(f"{case}: {each['said']}" for case, each in wrong)
            or f"rounds: {len({case for case, _each in of})}"
        )
        found.append({"name": name, "title": title, "holds": holds, "said": message})
    return found
