"""Checks of the InnoDB Cluster drills. Pure."""

from __future__ import annotations

import bisect
import itertools
from collections.abc import Mapping, Sequence
from typing import Any

from drills.core.checks import Check, check

TITLES = {
    "served": "Writes continued through Router",
    "blocked": "Without quorum nothing was acknowledged",
    "refused": "An unprovable recovery was refused",
    "named": "After an operator accepted data loss, recovery continued and reported unproven",
    "probed": "Probes that do not log in block no client",
    "conflict": "Of two transactions that change one row, one is rolled back with an error",
    "gaps": "Each primary uses its own AUTO_INCREMENT offset",
    "cloned": "A member was cloned while writes continued",
    "in_time": "It took no longer than its limit",
    "stayed": "The primary kept its role",
    "released": "Without the group service, MySQL's own flow control threshold is back",
    "recorded": "The manager recorded the change of primary",
    "followed": "The enabled event runs on the new primary, and the disabled one does not",
    "reported": "The manager reported the fault",
    "avoided": "The stuck member was neither read from nor elected",
    "operated": "The playbook did its work",
    "agrees": "The manager's write state agreed with the writer's log",
    "kept": "Every server has every acknowledged transaction, and the balances are correct",
    "round": "The round ran to completion",
}
_LEAST = 100
AGREE_WITHIN = 8.0
"""Seconds for which the manager may be wrong: an overdue heartbeat, a poll with an unreachable member, and Router."""


def kept(checked: Mapping[str, Any]) -> Check:
    """Check that no transaction was lost. ``checked``: the checker's result."""
    wrong = []
    for server in checked["servers"]:
        if server["error"]:
            wrong.append(f"{server['name']}: {server['error']}")
            continue
        lists = {key: server[key] for key in ("lost", "phantom", "alien", "altered", "not_on_primary")}
        lists["wrong balances"] = server["balances"]["mismatches"]
        wrong += [f"{server['name']}: {each['count']} {key}" for key, each in lists.items() if each and each["count"]]
    counts = checked["counts"]
    summary = f"{counts['acknowledged']} acknowledged, 0 lost; {counts['failed']} failed, {counts['unknown']} unknown"
    return check("kept", wrong, summary, seen=counts["acknowledged"] >= _LEAST)


def served(checked: Mapping[str, Any], after: int) -> Check:
    """Check that writes resumed. ``after``: the transactions acknowledged after the case."""
    pause = (checked["outage"]["largest_gap_ms"] or 0) / 1000
    return check("served", [] if after else ["nothing was acknowledged afterwards"], f"longest pause {pause:.1f} s")


def within(name: str, seconds: float, limit: float) -> Check:
    text = f"{seconds:.1f} s (limit {limit:g} s)"
    return check(name, [text] if seconds > limit else [], text)


def longest_pause(acknowledged: Sequence[float]) -> float:
    return max((later - earlier for earlier, later in itertools.pairwise(acknowledged)), default=0.0)


def agrees(samples: Sequence[tuple[float, str]], acknowledged: Sequence[float]) -> Check:
    """Check that the manager said ``open`` if and only if the writer had an acknowledgement within a second.

    :param samples: the manager's write states, with their times. ``acknowledged``: the writer's times, ascending.
    """

    def mistake(sample: tuple[float, str]) -> str:
        at, state = sample
        wrote = bisect.bisect(acknowledged, at + 1) > bisect.bisect(acknowledged, at - 1)
        return "" if wrote == (state == "open") else f"{state} while writes {'succeeded' if wrote else 'failed'}"

    runs = [(text, [at for at, _state in run]) for text, run in itertools.groupby(samples, mistake) if text]
    longest, text = max(((times[-1] - times[0], text) for text, times in runs), default=(0.0, ""))
    wrong = [f"it said {text}, for {longest:.1f} s"] if longest > AGREE_WITHIN else []
    return check("agrees", wrong, f"{len(samples)} samples, behind by at most {longest:.1f} s", seen=bool(samples))


def equal(name: str, found: object, expected: object) -> Check:
    return check(name, [] if found == expected else [f"{found}, not {expected}"], str(found))
