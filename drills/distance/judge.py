"""Checks of the distance drills. Pure. A check is {name, holds, said}, as in ``comeback/judge.py``.

The clients of each site keep their own log. All logs and samples are on one clock.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from drills.core.checks import Check, check
from drills.programs import findings, page

PORT_BOUND_MS = 3500
"""How long a write port may outlast its primary's quorum: the lease, plus two seconds (roles/vip)."""
LIMITS = findings.Limits(acknowledgements=50, samples=25, largest_hole_ms=1500)
TITLES: Mapping[str, str] = {
    "distance": "The links have the intended round trip",
    "stalled": "Neither city continues without a decision",
    "resumed": "The clients of every surviving site write again, through their own HAProxy",
    "decided": "The membership record shows the decision, who took it, and that nothing was lost",
    "one_promotion": "Exactly one manager promoted a server, on the surviving side",
    "one_history": "Nothing was acknowledged on the side that was cut off",
    "port_closed": "The cut-off primary closed its write port, although a replica in its site still followed it",
    "rejoined": "Every server replicates from the primary again, without an operator",
    "whole": "Every server is registered and acknowledges, k is restored, and every site writes",
    "archived": "The unacknowledged transactions of the cut-off servers are archived on their hosts",
    "no_extra_rows": "No server kept a row that the primary lacks",
    **page.TITLES,
    "round": "The case ran to completion",
}
_OF_A_LOG = (
    findings.no_acknowledged_transaction_lost,
    findings.enough_acknowledgements,
    findings.writer_log_whole,
    findings.acknowledged_once,
    findings.replicas_complete,
    findings.rows_explained,
    findings.balances_agree,
)

Acknowledgement = Mapping[str, Any]
"""A line of a writer's log."""


@dataclass(frozen=True)
class Record:
    """The newest membership record. ``counted``: the members that acknowledge and are in service."""

    term: int
    k: int
    proof: str
    reason: str
    counted: tuple[str, ...]


def _checks(of: Iterable[Callable[[Any], Any]], drill: Any, where: str) -> list[Check]:
    found = (evaluate(drill) for evaluate in of)
    return [{"name": one.name, "holds": one.holds, "said": f"{where}: {one.evidence}"} for one in found]


def rows(clients: str, checked: dict[str, Any]) -> list[Check]:
    """Compare one log with every server, by the drill role's functions. ``checked``: the checker's result."""
    drill = findings.Drill({}, checked, limits=LIMITS)
    extra = {server["name"]: findings.count_of(server, "not_on_primary") for server in drill.servers}
    kept = [f"{clients}: {count} on {name}" for name, count in extra.items() if count]
    return [
        *_checks(_OF_A_LOG, drill, clients),
        check("no_extra_rows", kept, f"{clients}: none on {len(extra)} servers", seen=None not in extra.values()),
    ]


def observed(site: str, samples: Sequence[Any], fault_at: float, overlap_ms: float) -> list[Check]:
    """Check what one site could reach. ``overlap_ms``: how long a returning primary may appear writable."""
    limits = findings.Limits(LIMITS.acknowledgements, LIMITS.samples, LIMITS.largest_hole_ms, overlap_ms)
    drill = findings.Drill({"fault": {"at": fault_at}, "address_lease_ms": PORT_BOUND_MS}, {}, tuple(samples), limits)
    return _checks((findings.at_most_one_reachable_writable, findings.one_holder_of_the_address), drill, f"from {site}")


def distance(measured_ms: float, wanted_ms: float) -> Check:
    """Check the round trip. A busy machine may add to it, but not a second one."""
    message = f"{measured_ms:.1f} ms, intended {wanted_ms:g} ms"
    return check("distance", [] if wanted_ms <= measured_ms < 2 * wanted_ms else [message], message)


def _committed(log: Iterable[Acknowledgement], since: float, until: float) -> list[Acknowledgement]:
    """Return the transactions whose COMMIT was sent after ``since`` and acknowledged before ``until``."""
    return [
        line
        for line in log
        if line["ended_wall"] - (line["ended"] - line["commit_started"]) > since and line["ended_wall"] < until
    ]


def stalled(logs: Mapping[str, Sequence[Acknowledgement]], cut_at: float, until: float) -> Check:
    counts = {site: len(_committed(log, cut_at, until)) for site, log in logs.items()}
    wrong = [f"the clients in {site} received {count} OKs" for site, count in counts.items() if count]
    return check("stalled", wrong, f"no OK for {until - cut_at:.0f} s", seen=bool(logs) and all(logs.values()))


def resumed(logs: Mapping[str, Sequence[Acknowledgement]], cut_at: float, least: int) -> Check:
    """Check that each of these sites committed after the cut, and report its outage."""
    wrong, outages = [], []
    for site, log in logs.items():
        after = _committed(log, cut_at, float("inf"))
        if len(after) < least:
            wrong.append(f"the clients in {site} received {len(after)} OKs after the fault")
            continue
        last = max((line["ended_wall"] for line in log if line["ended_wall"] < after[0]["ended_wall"]), default=cut_at)
        outages.append(f"{site} after {after[0]['ended_wall'] - last:.2f} s")
    return check("resumed", wrong, ", ".join(outages), seen=bool(logs))


def one_history(
    logs: Mapping[str, Sequence[Acknowledgement]],
    *,
    cut_off: str,
    uuids: Collection[str],
    cut_at: float,
    healed_at: float,
) -> Check:
    """Check that the cut-off site's servers (``uuids``) never acknowledged again, nor its clients got OK while cut."""
    later = [line for log in logs.values() for line in _committed(log, cut_at, float("inf"))]
    stale = sum(line["server_uuid"] in uuids for line in later)
    local = len(_committed(logs[cut_off], cut_at, healed_at))
    wrong = [f"the servers in {cut_off} acknowledged {stale} commits after the cut"] if stale else []
    wrong += [f"the clients in {cut_off} received {local} OKs while cut off"] if local else []
    return check("one_history", wrong, f"all {len(later)} later commits were acknowledged elsewhere", seen=bool(later))


def port_closed(samples: Sequence[Any], primary: str, fault_at: float, healed_at: float) -> Check:
    """Check the samples taken in the cut-off site."""
    opened = [one.wall for one in samples if primary in one.addresses[findings.WRITE_PORT] and one.wall < healed_at]
    bound = fault_at + PORT_BOUND_MS / 1000
    last = max(opened, default=fault_at)
    message = f"last seen open {last - fault_at:.1f} s after the fault"
    seen = bool(opened) and any(bound < one.wall < healed_at and one.hosts[primary]["reachable"] for one in samples)
    return check("port_closed", [message] if last > bound else [], message, seen=seen)


def promotion(
    reports: Sequence[tuple[str, dict[str, Any]]], surviving: Collection[str], before: Record, after: Record
) -> list[Check]:
    """Check the promotions, each a manager's host and its report, and recompute their proofs."""
    told = [f"{host} promoted {report['new_primary']}" for host, report in reports]
    wrong = [] if len(reports) == 1 and reports[0][0] in surviving else [", ".join(told) or "no manager promoted"]
    wrong += [] if after.term == before.term + 1 else [f"the term went from {before.term} to {after.term}"]
    proofs = [
        _checks((findings.nothing_promoted_unproven,), findings.Drill({"failover": report}), host)[0]
        for host, report in reports
    ]
    return [check("one_promotion", wrong, "".join(told)), *proofs]


def decided(record: Record, operator: str, members: Collection[str]) -> Check:
    """Check the record after a city of these members has continued alone."""
    wrong = [] if record.proof == "proven" else [f"the record is {record.proof}"]
    wrong += [] if operator in record.reason else [f"its reason does not name {operator}: {record.reason}"]
    wrong += [] if record.k == len(members) - 1 else [f"k is {record.k} for {len(members)} servers"]
    return check("decided", wrong, f"k={record.k}, {record.proof}: {record.reason}")


def record_problems(record: Record, members: Collection[str], k: int) -> list[str]:
    found = [f"{name} is not registered" for name in members if name not in record.counted]
    return found + ([] if record.k == k else [f"k is {record.k}, not {k}"])


def archived(unacknowledged: str, archives: Mapping[str, Sequence[str]]) -> Check:
    """Check that each server's archives, given as GTID sets, contain the transactions that only its site had."""
    wanted = findings.normal_gtid_set(unacknowledged)
    wrong = [
        f"{name} archived {','.join(found) or 'nothing'}, not all of {unacknowledged}"
        for name, found in archives.items()
        if not findings.contained(wanted, findings.normal_gtid_set(",".join(found)))
    ]
    return check("archived", wrong, f"{unacknowledged} on {' and '.join(archives)}", seen=bool(wanted and archives))
