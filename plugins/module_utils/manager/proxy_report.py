# SPDX-License-Identifier: BSD-2-Clause
"""Derive which members an HAProxy host can reach from its statistics. Pure.

Proxies are outside the trust zone. No text of theirs is passed on, only configured members are looked up, and durations
come from the manager's clock. The backends are those of ``roles/haproxy/templates/haproxy.cfg.j2``.
"""

from __future__ import annotations

import csv
import dataclasses
import hashlib
from typing import Mapping, Optional, Sequence

FRESH = 4.0
"""Seconds for which a report counts."""
CONFIRMED_AFTER = 3.0
"""Seconds for which checks must fail. They run independently, so they disagree briefly when a write port opens."""
CHECK_TIMEOUT = 1.0
"""The connect timeout of HAProxy's check of a write port."""

_BACKENDS = ("writer", "hosts", "write_ports")
_COLUMNS = ("# pxname", "svname", "status", "check_status", "last_chk")
REACHED, REJECTED, TIMED_OUT, UNKNOWN = "reached", "rejected", "timed_out", "unknown"


@dataclasses.dataclass(frozen=True)
class ProxyReport:
    """What one proxy can reach. A member that is in neither collection is unknown.

    :param cut_off: the members that it cannot reach, with the estimated ``time.monotonic()`` since when.
    :param reaches: the members that would get its clients as the primary. Their write port may be closed now.
    :param error: why there is no fresh report; both collections are then empty.
    """

    name: str
    cut_off: Mapping[str, float] = dataclasses.field(default_factory=dict, hash=False)
    reaches: frozenset[str] = frozenset()
    error: str = ""


@dataclasses.dataclass(frozen=True)
class Reading:
    """A proxy's answer at one time. ``failing``: since when each member has failed in every answer."""

    at: float
    failing: Mapping[str, float]
    reaches: frozenset[str]

    def report(self, name: str) -> ProxyReport:
        confirmed = {member: since for member, since in self.failing.items() if self.at - since >= CONFIRMED_AFTER}
        return ProxyReport(name, confirmed, self.reaches)


@dataclasses.dataclass(frozen=True)
class _Check:
    status: str
    result: str
    detail: str


def parse(statistics: str, members: Sequence[str]) -> dict[str, str]:
    """Return the reachability of each member, from HAProxy's statistics in CSV format.

    :raises ValueError: they are not those of this cluster's instance.
    """
    try:
        header, *rows = csv.reader(statistics.splitlines())
        columns = [header.index(name) for name in _COLUMNS]
    except (csv.Error, ValueError):
        raise ValueError("the answer is not an HAProxy report") from None
    checks = {}
    for row in rows:
        if len(row) > max(columns):
            backend, server, status, result, detail = (row[column] for column in columns)
            # An asterisk marks the previous result while a check runs.
            checks[backend, server] = _Check(status, result.removeprefix("* "), detail)
    found = {}
    for member in members:
        for server in (member, f"member-{hashlib.sha256(member.encode()).hexdigest()[:12]}"):
            if all((backend, server) in checks for backend in _BACKENDS):
                found[member] = _classify(*(checks[backend, server] for backend in _BACKENDS))
    if not found:
        raise ValueError("the report lists no member of this cluster")
    return found


def _classify(primary: _Check, host: _Check, write_port: _Check) -> str:
    # MAINT and DRAIN are an operator's decision.
    if not all(check.status.startswith(("UP", "DOWN")) for check in (primary, host, write_port)):
        return UNKNOWN
    if write_port.result == "L4TOUT":
        return TIMED_OUT
    # Every write port but the lease holder's refuses connections, which shows that the path works.
    closed = write_port.result == "L4CON" and "refused" in write_port.detail.lower() and primary.result != "L7OK"
    if write_port.result == "L4CON" and not closed:
        return REJECTED
    if host.status.startswith("DOWN") and primary.status.startswith("DOWN") and host.result in ("L4CON", "L4TOUT"):
        return REJECTED
    return REACHED if host.result == "L4OK" and (closed or write_port.result == "L4OK") else UNKNOWN


def advance(previous: Optional[Reading], states: Mapping[str, str], now: float) -> Reading:
    """Return the next reading. A failure is dated from the last answer without it, less a check's timeout."""
    if previous is None or now - previous.at > FRESH:
        previous = Reading(now, {}, frozenset())
    # After missed answers, one failed check must not count as confirmed.
    last_good = max(previous.at, now - CHECK_TIMEOUT)
    failing = {
        member: previous.failing.get(member, last_good - (CHECK_TIMEOUT if state == TIMED_OUT else 0.0))
        for member, state in states.items()
        if state in (REJECTED, TIMED_OUT)
    }
    return Reading(now, failing, frozenset(member for member, state in states.items() if state == REACHED))
