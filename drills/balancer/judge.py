"""Evaluate what the clients observed. Pure. Times are Unix times."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from drills.core.checks import Check, check
from drills.unattended import judge as unattended

READ_ONLY_ERROR = 1290
SETTLE = 2.0
"""Seconds after the new primary's first commit in which a pool may still report errors."""

TITLES = {
    "reads": "A returning server gets readers only when it replicates and is verified",
    "lease_holder": "Only the lease holder accepts writers",
    "closed": "Connections to the old primary end within the bound",
    "kept": "A reload drops no connection",
    "recovered": "A stuck process is replaced without an operator",
    "pool": "The connection pool moves to the new primary and keeps no read-only connection",
    "sysbench": "sysbench continues on the new primary",
    "stored": "Every write that this client saw acknowledged is on every server",
    "case": "The case ran to completion",
    **{name: unattended.TITLES[name] for name in ("writes", "whole", "rows")},
}


@dataclass(frozen=True)
class Answer:
    """The server behind one new connection, or the error. ``rejoin``: the state of its last rejoin, if any."""

    at: float
    server_uuid: str = ""
    read_only: bool = True
    replicating: bool = False
    rejoin: str = ""
    error: str = ""


@dataclass(frozen=True)
class Write:
    """One statement of the JDBC client. Without a ``server_uuid`` it failed with ``error``."""

    at: float
    identifier: int
    server_uuid: str = ""
    error: int = 0


def reads(answers: Sequence[Answer], old: str, held_from: float, held_until: float) -> Check:
    """Check reads. Between the two times the old primary accepted connections and did not replicate."""
    served = [answer for answer in answers if answer.server_uuid == old]
    early = [answer for answer in served if not answer.replicating or answer.rejoin != "verified"]
    meanwhile = [answer for answer in answers if held_from <= answer.at <= held_until]
    wrong = [f"{len(early)} reads reached it too early, the first: {early[0]}"] if early else []
    wrong += [f"a read failed meanwhile: {answer.error}" for answer in meanwhile if answer.error][:1]
    wrong += [] if served else ["it never got a reader"]
    summary = (
        f"{len(meanwhile)} reads went elsewhere while it did not replicate; {len(served)} reached it once verified"
    )
    return check("reads", wrong, summary, seen=bool(meanwhile))


def lease_holder(answers: Sequence[Answer], primary: str) -> Check:
    misrouted = Counter(one.error or one.server_uuid for one in answers if one.server_uuid != primary or one.read_only)
    wrong = [f"{count} of {len(answers)} connections: {where}" for where, count in misrouted.items()]
    return check("lease_holder", wrong, f"all {len(answers)} connections reached the primary", seen=bool(answers))


def closed(ended: Sequence[float | None], since: float, bound: float, which: str) -> Check:
    """Check that the connections, which were open when the fault began at ``since``, ended within the bound."""
    after = [moment - since for moment in ended if moment is not None]
    wrong = [f"{which}: {len(ended) - len(after)} still open after {bound:g} s"] if len(after) < len(ended) else []
    wrong += [f"{which}: ended after {seconds:.1f} s; the bound is {bound:g} s" for seconds in after if seconds > bound]
    summary = f"{which}: {len(after)} ended within {max([0.0, *after]):.1f} s; the bound is {bound:g} s"
    return check("closed", wrong[:1], summary, seen=bool(ended))


def kept(ended: Sequence[float | None], log: Sequence[Mapping[str, Any]] = ()) -> Check:
    """Check that no connection was dropped. ``log``: the writer's lines from the time of the reloads."""
    dropped = sum(moment is not None for moment in ended)
    errors = [line["error"] for line in log if line.get("error")]
    wrong = [f"{dropped} of {len(ended)} waiting connections were dropped"] if dropped else []
    wrong += [f"the writer had {len(errors)} errors, the first: {errors[0]}"] if errors else []
    commits = sum(line.get("outcome") == "acknowledged" for line in log)
    summary = f"{len(ended)} waiting connections stayed open; {commits} commits meanwhile, and no error"
    return check("kept", wrong, summary, seen=bool(ended) and commits > 0)


def recovered(what: str, seconds: float, bound: float) -> Check:
    wrong = [f"{what}: {seconds:.1f} s; the bound is {bound:g} s"] if seconds > bound else []
    return check("recovered", wrong, f"{what}: routed again after {seconds:.1f} s; the bound is {bound:g} s")


def pool(writes: Sequence[Write], old: str, event: str) -> Check:
    """Check that the pool moved to the new primary. ``writes``: from before the event until well after it."""
    resumed = min((write.at for write in writes if write.server_uuid not in ("", old)), default=None)
    if resumed is None:
        return check("pool", [f"{event}: the pool never reached the new primary"], "")
    settled = [write for write in writes if write.at > resumed + SETTLE]
    late = Counter(write.error for write in settled if not write.server_uuid)
    wrong = [f"{event}: error {code} still came {count} times after {SETTLE:g} s" for code, count in late.items()]
    errors = Counter(write.error for write in writes if not write.server_uuid)
    summary = (
        f"{event}: {errors.total()} errors, {errors[READ_ONLY_ERROR]} of them 1290; then {len(settled)} without one"
    )
    return check("pool", wrong, summary, seen=bool(settled) and any(write.server_uuid == old for write in writes))


def stored(acknowledged: Collection[int], rows: Mapping[str, Collection[int]]) -> Check:
    lost = {name: len(set(acknowledged).difference(found)) for name, found in rows.items()}
    wrong = [f"{name} lacks {count}" for name, count in lost.items() if count]
    return check("stored", wrong, f"{len(acknowledged)} acknowledged, none missing", seen=bool(acknowledged and rows))


def sysbench(status: int, output: str, rows: Mapping[str, int]) -> list[Check]:
    """Check sysbench. ``rows``: the row count of each server. sysbench logs no row ids, so only counts are compared."""
    total = re.search(r"transactions: +(\d+)", output)
    if status or total is None:
        return [check("sysbench", [f"exit status {status}: {output[-300:]}"], "")]
    _before, reconnected, rest = output.rpartition("reconnected\n")
    # The first report after the last reconnect also covers time before it.
    after = [float(tps) for tps in re.findall(r"tps: ([\d.]+)", rest)[1:]] if reconnected else []
    wrong = [] if any(after) else ["it did not reconnect and commit again"]
    short = [f"{name} has {count} of {total[1]} rows" for name, count in rows.items() if count < int(total[1])]
    return [
        check("sysbench", wrong, f"{total[1]} commits; it reconnected and ran for another {len(after)} s"),
        check("stored", short, f"every server has at least the {total[1]} rows that it committed", seen=bool(rows)),
    ]
