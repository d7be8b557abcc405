"""The report of this drill: build/drill/report.json, and report.html from it. Pure but for ``write``.

verdict             pass or fail
scenario            two_phase_commit
rounds, asked       completed and requested
transactions        in the binlog, over all rounds; largest_transaction in bytes
torn_tails          files that ended in the middle of a transaction, and their torn_bytes
committed_by_recovery, rolled_back_by_recovery
waiting_commits     commits that no semi-sync replica had acknowledged when the server was killed
unknown_outcomes    {there, absent}: present and absent after recovery
checks              [{name, holds, said}]: said is the message; holds is None if nothing was observed
reasons             messages of the checks that did not pass
instants            [{aim, said, rounds, torn, committed, rolled_back, waiting}]
history             [{number, seed, aim, ..., differences [message], seconds {...}}] for each round
seed, mutant, server_version, conditions, began_at, ended_at
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from drills import paths
from drills.two_phase import kill_points
from drills.two_phase.page import render
from harness.machine import Condition, summary

SCENARIO = "two_phase_commit"
DESCRIPTION = (
    "kill -9 under load; after crash recovery the server's rows equal a replay of its binlog into an empty server"
)
AT_ALL = 6
"""From this many rounds on, every targeted stage must have been hit, or the drill proved less than it claims."""

TITLES = {
    "rows": "Rows, definitions and GTIDs equal the replay",
    "restored": "They equal a copy restored from a full backup and the archived binlog",
    "log": "Recovery truncates exactly the torn tail of the binlog",
    "acknowledged": "No acknowledged transaction is missing, and no unsent one is present",
    "waiting": "Commits that waited for an acknowledgement are in the binlog and are committed",
    "indexes": "Every index agrees with its table",
    "stages": "The kills hit the targeted stages",
    "rounds": "Every requested round ran, under load",
}


def document(
    history: Sequence[Mapping[str, Any]],
    *,
    asked: int,
    seed: int,
    mutant: str,
    server_version: str,
    index_trouble: Sequence[str] | None,
    restored: Sequence[str] | None,
    began_at: float,
    ended_at: float,
) -> dict[str, Any]:
    """Return the complete report. ``index_trouble``: the findings of CHECK TABLE. ``restored``: the differences of a
    restored copy. None: not checked.
    """
    checks = _checks(history, asked, index_trouble, restored)
    return {
        "scenario": SCENARIO,
        "description": DESCRIPTION,
        "rounds": len(history),
        "asked": asked,
        "transactions": _sum(history, "transactions"),
        "largest_transaction": max((one["largest"] for one in history), default=0),
        "torn_tails": sum(one["torn"] > 0 for one in history),
        "torn_bytes": _sum(history, "torn"),
        "committed_by_recovery": _sum(history, "committed"),
        "rolled_back_by_recovery": _sum(history, "rolled_back"),
        "waiting_commits": sum(len(one["waiting"]) for one in history),
        "unknown_outcomes": {"there": _sum(history, "there"), "absent": _sum(history, "absent")},
        "checks": checks,
        "reasons": [f"{one['name']}: {one['said']}" for one in checks if one["holds"] is not True],
        "instants": [_instants(history, aim) for aim in kill_points.DESCRIPTIONS],
        "history": [dict(one) for one in history],
        "seed": seed,
        "mutant": mutant,
        "server_version": server_version,
        "conditions": summary([Condition(**one["condition"]) for one in history], server_version),
        "began_at": began_at,
        "ended_at": ended_at,
        "verdict": "pass" if checks and all(one["holds"] is True for one in checks) else "fail",
    }


def _sum(history: Sequence[Mapping[str, Any]], key: str) -> int:
    return sum(int(one[key]) for one in history)


def _instants(history: Sequence[Mapping[str, Any]], aim: str) -> dict[str, Any]:
    of = [one for one in history if one["aim"] == aim]
    return {
        "aim": aim,
        "said": kill_points.DESCRIPTIONS[aim],
        "rounds": len(of),
        "torn": sum(one["torn"] > 0 for one in of),
        "committed": _sum(of, "committed"),
        "rolled_back": _sum(of, "rolled_back"),
        "waiting": sum(len(one["waiting"]) for one in of),
        "transactions": _sum(of, "transactions"),
    }


# --- judging ---------------------------------------------------------------------------------------------------------
def _checks(
    history: Sequence[Mapping[str, Any]],
    asked: int,
    index_trouble: Sequence[str] | None,
    restored: Sequence[str] | None,
) -> list[dict[str, Any]]:
    compared = sum(one["transactions"] for one in history)
    waited = sum(len(one["waiting"]) for one in history)
    return [
        _check("rows", _of(history, "differences"), f"{compared} transactions of {len(history)} rounds", bool(history)),
        _check("restored", restored or [], f"archived through {len(history)} rounds", restored is not None),
        _check("log", _of(history, "left_wrong"), f"{len(history)} recoveries", bool(history)),
        _check("acknowledged", _of(history, "beyond"), f"all clients in {len(history)} rounds", bool(history)),
        _check("waiting", _of(history, "released"), f"{waited} commits waited", _saw_waiting(history)),
        _check("indexes", index_trouble or [], "CHECK TABLE of every table", index_trouble is not None),
        _check("stages", _missed(history), "each of them, at least once", bool(history)),
        _check("rounds", _too_few(history, asked), f"{asked} of {asked}", True),
    ]


def _check(name: str, wrong: Sequence[str], message: str, seen: bool) -> dict[str, Any]:
    """Build a check. ``seen``: whether there was anything to observe."""
    if wrong:
        return {"name": name, "holds": False, "said": "; ".join(wrong)}
    return {"name": name, "holds": True if seen else None, "said": message if seen else "nothing was observed"}


def _of(history: Sequence[Mapping[str, Any]], key: str) -> list[str]:
    return [f"round {one['number']} (seed {one['seed']}): {message}" for one in history for message in one[key]]


def _saw_waiting(history: Sequence[Mapping[str, Any]]) -> bool:
    """Return whether a waiting commit was seen, or no round aimed at one, which is possible with few rounds."""
    return any(one["waiting"] for one in history) or all(one["aim"] != kill_points.NO_ACKNOWLEDGER for one in history)


def _missed(history: Sequence[Mapping[str, Any]]) -> list[str]:
    if len(history) < AT_ALL:
        return []
    found = {one["aim"]: one for one in (_instants(history, aim) for aim in kill_points.DESCRIPTIONS)}
    wrong = [f"no round was aimed at {aim}" for aim, one in found.items() if not one["rounds"]]
    if found[kill_points.WRITING]["rounds"] and not found[kill_points.WRITING]["torn"]:
        wrong.append("no binlog was torn while it was written")
    if found[kill_points.NO_ACKNOWLEDGER]["rounds"] and not found[kill_points.NO_ACKNOWLEDGER]["waiting"]:
        wrong.append("no commit waited for an acknowledgement")
    return wrong


def _too_few(history: Sequence[Mapping[str, Any]], asked: int) -> list[str]:
    wrong = [] if len(history) == asked else [f"{len(history)} of {asked} rounds were done"]
    return wrong + [f"round {one['number']}: no transaction" for one in history if not one["transactions"]]


def write(report: Mapping[str, Any], directory: Path) -> None:
    paths.write(directory, report, render(report, TITLES))
