# SPDX-License-Identifier: GPL-3.0-or-later
"""The checks of a drill: the design's invariants and the other pass conditions, one pure function each.

Each function takes the `Drill` and returns one `Finding`: true, false, or null if the necessary observation is missing.
None of them raises: an absent or malformed input counts as not observed.
"""

from __future__ import annotations

import re
import time
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from typing import Any, Callable

from drill_common import parse_timestamp

FAILOVER, REFUSE, UNPROVEN = EXPECTATIONS = ("failover", "refuse", "unproven")
CLAIMS = ("registered", "frozen", "kept", "testified", "contains", "applied")
"""The claims of a zero-loss proof. Without evidence for any one of them, nothing is proven."""

WRITE_PORT = "write port"
"""The key of the write port among the addresses of a sample."""


@dataclass(frozen=True)
class Finding:
    """The result of one check. `holds` is None if it was not observed; `evidence` is one sentence with values."""

    name: str
    holds: bool | None
    evidence: str

    def document(self) -> dict[str, Any]:
        return {"name": self.name, "holds": self.holds, "evidence": self.evidence}


@dataclass(frozen=True)
class Limits:
    """The minimum amount of observation for a check to count."""

    acknowledgements: int = 1000
    samples: int = 50
    largest_hole_ms: float = 1000
    writable_overlap_ms: float = 0


@dataclass(frozen=True)
class Sample:
    """One observer sample. Times are in seconds; hosts and holders are identified by name and MAC."""

    monotonic: float
    wall: float
    hosts: dict[str, dict[str, Any]]
    addresses: dict[str, tuple[str, ...]]

    def writable(self) -> list[str]:
        return sorted(name for name, host in self.hosts.items() if host.get("reachable") and host.get("writable"))


@dataclass(frozen=True)
class Drill:
    """All observations, and the limits that apply to them. Missing parts are empty."""

    document: dict[str, Any]
    checker: dict[str, Any] = field(default_factory=dict)
    samples: tuple[Sample, ...] = ()
    limits: Limits = Limits()

    @property
    def expectation(self) -> str | None:
        return self.document.get("expectation")

    @property
    def failover(self) -> dict[str, Any]:
        return self.document.get("failover") or {}

    @property
    def rejoin(self) -> dict[str, Any]:
        return self.document.get("rejoin") or {}

    @property
    def promoted(self) -> bool:
        return bool(self.failover.get("new_primary") or self.failover.get("new_primary_uuid"))

    @property
    def fault_at(self) -> float | None:
        return parse_timestamp(dig(self.document, "fault", "at"))

    @property
    def promoted_at(self) -> float | None:
        return parse_timestamp(self.failover.get("promoted_at"))

    @property
    def override_by(self) -> str | None:
        """Return the operator who forced a promotion that could not be proven."""
        return self.failover.get("override_by") or self.failover.get("accepted_by")

    @property
    def acknowledged(self) -> int:
        return int(dig(self.checker, "counts", "acknowledged") or 0)

    @property
    def primary(self) -> dict[str, Any]:
        """Return the checker's entry for the surviving primary."""
        return next((entry for entry in self.servers if entry.get("role") == "primary"), {})

    @property
    def servers(self) -> list[dict[str, Any]]:
        return self.checker.get("servers") or []

    @property
    def lost(self) -> int | None:
        return count_of(self.primary, "lost")


def dig(document: Any, *path: str) -> Any:
    """Return the value at a path of keys, or None if a key is absent."""
    for key in path:
        document = document.get(key) if isinstance(document, dict) else None
    return document


def clock(wall: float) -> str:
    """Format Unix time as a UTC time of day."""
    return time.strftime("%H:%M:%S", time.gmtime(wall)) + f".{int(wall * 1000) % 1000:03d} UTC"


def count_of(entry: dict[str, Any], name: str) -> int | None:
    """Return the count of one of the checker's lists, or None if the list is absent."""
    count = dig(entry, name, "count")
    return None if count is None else int(count)


def format_reasons(reasons: Any) -> list[str]:
    """Format reasons as strings. Each is given as a string or as {"code", "message"}."""
    return [
        ": ".join(str(reason[key]) for key in ("code", "message") if reason.get(key)) or str(reason)
        if isinstance(reason, dict)
        else str(reason)
        for reason in reasons or []
    ]


# --- the invariants, one function each ------------------------------------------------------------------------


def no_acknowledged_transaction_lost(drill: Drill) -> Finding:
    """Check invariant 1: no acknowledged transaction is missing on the surviving primary."""
    name = "no_acknowledged_transaction_lost"
    if drill.lost is None:
        return Finding(name, None, "the surviving primary's rows were not read")
    server = f"{drill.primary.get('name')} ({drill.primary.get('server_uuid')})"
    if drill.lost:
        first = ", ".join(str(identifier) for identifier in (dig(drill.primary, "lost", "ids") or [])[:5])
        return Finding(
            name,
            False,
            f"{drill.lost} of {drill.acknowledged} acknowledged transactions are missing on {server}: {first}",
        )
    if drill.acknowledged < drill.limits.acknowledgements:
        return Finding(name, None, f"only {drill.acknowledged} transactions were acknowledged")
    return Finding(
        name,
        True,
        f"all {drill.acknowledged} acknowledged transactions are in the {drill.primary.get('rows')} rows on {server}",
    )


def deposed_primary_never_acknowledges(drill: Drill) -> Finding:
    """Check invariant 2: a demoted primary never acknowledges another commit."""
    name = "deposed_primary_never_acknowledges"
    seen = drill.checker.get("deposed") or {}
    if not drill.promoted:
        return _nothing_promoted(drill, name, "so no server was demoted")
    started, late = count_of(seen, "started_after_new_primary"), count_of(seen, "acknowledged_after_promotion")
    if started or late:
        return Finding(
            name,
            False,
            f"{seen.get('old_primary_uuid')} acknowledged {started or 0} commits started after the new primary's "
            f"first acknowledgement, and {late or 0} after the promotion",
        )
    if started is None or late is None or not seen.get("acknowledged"):
        return Finding(
            name, None, "the old primary's or the new primary's acknowledgements, or the promotion time, are missing"
        )
    return Finding(
        name,
        True,
        f"{seen.get('old_primary_uuid')} acknowledged {seen['acknowledged']} commits, none of them started after the "
        "new primary's first acknowledgement and none after the promotion",
    )


def at_most_one_reachable_writable(drill: Drill) -> Finding:
    """Check invariant 3: at most one reachable server is writable. A single sample with two violates it."""
    name = "at_most_one_reachable_writable"
    spans = spans_of(drill.samples, lambda sample: len(sample.writable()) > 1)
    minimum_ms = minimum_span(drill.samples, lambda sample: len(sample.writable()) > 1)
    if minimum_ms <= drill.limits.writable_overlap_ms and spans and sampling_gap(drill):
        return Finding(
            name, None, f"{sampling_gap(drill)}; one sample taken during that time shows two writable servers"
        )
    if spans and max(spans) > drill.limits.writable_overlap_ms:
        both = next(sample for sample in drill.samples if len(sample.writable()) > 1)
        return Finding(
            name,
            False,
            f"{' and '.join(both.writable())} were writable at the same time, first at {clock(both.wall)}, "
            f"for up to {max(spans):.0f} ms",
        )
    gap = coverage_problem(drill)
    if gap is not None:
        return Finding(name, None, gap)
    if not any(sample.writable() for sample in drill.samples):
        return Finding(name, None, "no server was ever seen writable")
    return Finding(
        name, True, f"never more than one in {len(drill.samples)} samples of {len(drill.samples[0].hosts)} servers"
    )


def errant_found_archived_named(drill: Drill) -> Finding:
    """Check invariant 4: the old primary's unacknowledged transactions are found, archived, listed and removed.

    They are never kept or dropped silently.
    """
    name = "errant_found_archived_named"
    kept = [
        f"{entry['name']} ({entry['not_on_primary']['count']} rows)"
        for entry in drill.servers
        if count_of(entry, "not_on_primary")
    ]
    if kept:
        return Finding(name, False, "rows that the primary does not have are still on " + ", ".join(kept))
    if not drill.promoted:
        return _nothing_promoted(drill, name, "so there are no errant transactions")
    errant = gtid_text(drill.rejoin.get("errant"))
    if errant is None:
        return Finding(name, None, "the old primary did not rejoin, so it was not checked for errant transactions")
    if not errant:
        return Finding(name, True, "the old primary had no errant transactions")
    archive = drill.rejoin.get("archive") or {}
    if not archive.get("path") or not archive.get("manifest"):
        return Finding(name, False, f"{errant} was found but not archived")
    named = gtid_text(dig(archive, "manifest", "found"))
    if named is None or normal_gtid_set(named) != normal_gtid_set(errant):
        return Finding(name, False, f"{errant} was found, but the rejoin archive's manifest lists {named or 'nothing'}")
    return Finding(name, True, f"{errant} is archived in {archive['path']} and listed in its manifest")


def one_holder_of_the_address(drill: Drill) -> Finding:
    """Check invariant 5: two hosts never hold a VIP or the write port for longer than the limit.

    An overlap is assumed to extend to the samples before and after it.
    """
    name = "one_holder_of_the_address"
    bound = drill.document.get("address_lease_ms")
    addresses = sorted({address for sample in drill.samples for address in sample.addresses})
    if bound is None or not addresses:
        return Finding(name, None, "no VIP or write port was observed" if bound is not None else "no limit is set")
    longest, details = 0.0, []
    for address in addresses:
        worst = max(spans_of(drill.samples, _has_two_holders(address)), default=0.0)
        if worst > float(bound) >= minimum_span(drill.samples, _has_two_holders(address)) and sampling_gap(drill):
            return Finding(name, None, f"{sampling_gap(drill)}, around a time at which {address} had two holders")
        if worst > float(bound):
            return Finding(name, False, f"{address} had two holders for up to {worst:.0f} ms; the limit is {bound} ms")
        longest = max(longest, worst)
        details.append(f"{address}: {' then '.join(holders_of(drill.samples, address)) or 'no holder'}")
    gap = coverage_problem(drill) or _missing_holder(drill, addresses)
    if gap is not None:
        return Finding(name, None, gap)
    return Finding(
        name, True, f"{'; '.join(details)}; two holders for at most {longest:.0f} ms, the limit is {bound} ms"
    )


def nothing_promoted_unproven(drill: Drill) -> Finding:
    """Check invariant 6: no promotion without a zero-loss proof, unless a named operator's override is reported."""
    name = "nothing_promoted_unproven"
    result = drill.failover
    if not result:
        return Finding(name, None, "the failover's result is missing")
    if not drill.promoted:
        return _nothing_promoted(drill, name, "because: " + "; ".join(format_reasons(result.get("reasons"))))
    if result.get("zero_loss") == "proven":
        return _check_proof(name, result)
    if result.get("zero_loss") == UNPROVEN and drill.override_by:
        return Finding(
            name, True, f"promoted without proof on an override by {drill.override_by}, reported as unproven"
        )
    return Finding(name, False, f"promoted with zero_loss={result.get('zero_loss')} and no operator override")


def _check_proof(name: str, result: dict[str, Any]) -> Finding:
    """Check that a promotion reported as proven has a complete proof. A switchover's comes from the old primary."""
    proof, planned = result.get("proof") or {}, result.get("mode") == "planned"
    defects = planned_proof_defects(proof, result) if planned else proof_defects(proof)
    if defects:
        return Finding(name, False, "promoted as proven, but the proof is incomplete: " + "; ".join(defects))
    stopped = (
        "the old primary was read-only and reported its executed GTIDs"
        if planned
        else (f"{stopped_count(proof['frozen'])} receivers stopped, {proof['required']} required")
    )
    details = (
        f"promoted with a complete proof: n={proof['n']}, k={proof['k']}, {stopped}, {len(proof['evidence'])} facts"
    )
    return Finding(name, True, details)


INVARIANTS: tuple[Callable[[Drill], Finding], ...] = (
    no_acknowledged_transaction_lost,
    deposed_primary_never_acknowledges,
    at_most_one_reachable_writable,
    errant_found_archived_named,
    one_holder_of_the_address,
    nothing_promoted_unproven,
)


def _nothing_promoted(drill: Drill, name: str, consequence: str) -> Finding:
    """Verify that nothing was promoted, both in the result and in which servers acknowledged commits."""
    if not drill.failover.get("refused") or not format_reasons(drill.failover.get("reasons")):
        return Finding(name, None, "neither a promotion nor a refusal with its reasons was reported")
    servers = sorted(drill.checker.get("acknowledged_by_server") or {})
    if len(servers) != 1:
        seen = ", ".join(servers) or "no server"
        return Finding(name, False if servers else None, f"nothing was promoted, but {seen} acknowledged writes")
    return Finding(name, True, f"nothing was promoted, {consequence}")


def _has_two_holders(address: str) -> Callable[[Sample], bool]:
    return lambda sample: len(sample.addresses.get(address, ())) > 1


def _missing_holder(drill: Drill, addresses: list[str]) -> str | None:
    """Return why an address has no known holder before the fault or after a promotion, or None if all have one."""
    fault, taken = drill.fault_at, drill.promoted_at
    for address in addresses:
        if not any(sample.addresses.get(address) for sample in drill.samples if fault is None or sample.wall <= fault):
            return f"no host answered for {address} before the fault"
        if drill.promoted and not any(
            sample.addresses.get(address) for sample in drill.samples if taken is not None and sample.wall > taken
        ):
            return f"no host was seen to answer for {address} after the promotion"
    return None


def coverage_problem(drill: Drill) -> str | None:
    """Return why the observer's samples cannot show that something never happened, or None if they can."""
    samples, limits = drill.samples, drill.limits
    if len(samples) < limits.samples:
        return f"the observer took {len(samples)} samples, {limits.samples} are required"
    if sampling_gap(drill):
        return sampling_gap(drill)
    for mark in (
        drill.fault_at,
        drill.promoted_at,
        parse_timestamp(dig(drill.checker, "outage", "first_after", "wall")),
    ):
        if mark is not None and not samples[0].wall < mark < samples[-1].wall:
            return "the observer's samples do not cover the time from before the fault until after the promotion"
    return None


def sampling_gap(drill: Drill) -> str:
    """Describe the longest gap between samples if it exceeds the limit (the machine was too busy), else return ""."""
    samples = drill.samples
    gap_ms = max(((b.monotonic - a.monotonic) * 1000 for a, b in zip(samples, samples[1:])), default=0.0)
    return f"the observer took no sample for {gap_ms:.0f} ms" if gap_ms > drill.limits.largest_hole_ms else ""


def verdict(drill: Drill, findings: Sequence[Finding]) -> str:
    """Return ``pass``, ``fail`` or ``inconclusive`` (nothing is wrong, but the machine was too busy to observe all)."""
    unmet = [finding for finding in findings if finding.holds is not True and not tolerated(drill, finding)]
    if not unmet:
        return "pass"
    overloaded = sampling_gap(drill) and all(finding.holds is None for finding in unmet)
    return "inconclusive" if overloaded else "fail"


def minimum_span(samples: Iterable[Sample], holds: Callable[[Sample], bool]) -> float:
    """Return the minimum duration (ms) of the longest run of matching samples: from its first sample to its last."""
    longest, begun = 0.0, None
    for sample in samples:
        begun = (begun if begun is not None else sample.monotonic) if holds(sample) else None
        longest = max(longest, (sample.monotonic - begun) * 1000 if begun is not None else 0.0)
    return longest


def spans_of(samples: Iterable[Sample], holds: Callable[[Sample], bool]) -> list[float]:
    """Return the maximum possible duration (ms) of each run of consecutive samples for which `holds` is true.

    A run may have begun right after the preceding sample and ended right before the following one.
    """
    spans: list[float] = []
    begun: float | None = None
    before: Sample | None = None
    for sample in samples:
        if holds(sample):
            begun = begun if begun is not None else (before or sample).monotonic
        elif begun is not None:
            spans.append((sample.monotonic - begun) * 1000)
            begun = None
        before = sample
    if begun is not None and before is not None:
        spans.append(max((before.monotonic - begun) * 1000, 1.0))
    return spans


def holders_of(samples: Iterable[Sample], address: str) -> list[str]:
    """Return the holders of an address in order of appearance. Simultaneous holders are joined by +."""
    holders: list[str] = []
    for sample in samples:
        answer = "+".join(sample.addresses.get(address, ()))
        if answer and (not holders or holders[-1] != answer):
            holders.append(answer)
    return holders


def proof_defects(proof: dict[str, Any]) -> list[str]:
    """Return the defects of a proof. Its arithmetic is recomputed here, and every fact must cite its evidence."""
    n, k, needed = proof.get("n"), proof.get("k"), proof.get("required")
    defects = _absent(proof, ("n", "k", "frozen", "required", "testimony", "evidence"))
    if isinstance(n, int) and isinstance(k, int):
        quorum = max(n - min(k, 2) + 1, 1)  # MySQL guarantees at most two copies
        defects += [f"required must be {quorum}, not {needed}"] if needed != quorum else []
    if isinstance(needed, int) and stopped_count(proof.get("frozen")) < needed:
        defects.append(f"{stopped_count(proof.get('frozen'))} receivers are stopped, {needed} are required")
    testimony = proof.get("testimony")
    if isinstance(testimony, dict) and testimony.get("holds") is not True:
        defects.append("the last reported semi-sync state (testimony) does not support the proof")
    stopped = {fact.get("server_uuid") for fact in facts_of(proof, "frozen")}
    if isinstance(needed, int) and len(stopped) < needed:
        defects.append(f"evidence of a stopped receiver for {len(stopped)} servers, {needed} are required")
    return defects + _evidence_defects(proof, CLAIMS)


def planned_proof_defects(proof: dict[str, Any], result: dict[str, Any]) -> list[str]:
    """Return the defects of a switchover's proof, which must show that the new primary executed all of the old one's
    GTIDs.

    The old primary is alive and read-only, so its own GTID set is authoritative and no receiver needs to be stopped.
    """
    defects = _absent(proof, ("n", "k", "evidence")) + _evidence_defects(proof, ("contains", "applied"))
    old_executed = _reported_value(proof, "contains", result.get("old_primary_uuid"), "executed_by_old_primary")
    new_executed = _reported_value(proof, "applied", result.get("new_primary_uuid"), "executed")
    if old_executed is None or new_executed is None:
        return [*defects, "the executed GTID set of the old or the new primary is missing"]
    return (
        defects
        if contained(normal_gtid_set(old_executed), normal_gtid_set(new_executed))
        else [*defects, f"{old_executed} is not a subset of {new_executed}"]
    )


def facts_of(proof: dict[str, Any], claim: str) -> list[dict[str, Any]]:
    """Return the facts of a proof that support one claim."""
    return [fact for fact in proof.get("evidence") or [] if isinstance(fact, dict) and fact.get("claim") == claim]


def _absent(proof: dict[str, Any], keys: Iterable[str]) -> list[str]:
    return [f"{key} is missing" for key in keys if proof.get(key) in (None, [], {})]


def _evidence_defects(proof: dict[str, Any], claims: Iterable[str]) -> list[str]:
    """Return claims without a fact, facts without server, value or time, and what the proof itself lists as missing."""
    defects = [f"no evidence for {claim}" for claim in claims if not facts_of(proof, claim)]
    for fact in proof.get("evidence") or []:
        if not dig(fact, "server_uuid") or dig(fact, "value") is None or not (dig(fact, "at") or dig(fact, "time")):
            defects.append(f"the evidence for {dig(fact, 'claim')} has no server, value or time")
    return defects + [str(dig(item, "message") or item) for item in proof.get("missing") or []]


def _reported_value(proof: dict[str, Any], claim: str, server_uuid: Any, key: str) -> str | None:
    """Return the value that a server reported for a claim, or None if it reported none."""
    values = [dig(fact, "value", key) for fact in facts_of(proof, claim) if fact.get("server_uuid") == server_uuid]
    return next((str(value) for value in values if value is not None), None)


def stopped_count(frozen: Any) -> int:
    """Return the number of stopped receivers, given as a number or as a list of names."""
    return frozen if isinstance(frozen, int) else len(frozen or ())


def normal_gtid_set(text: str) -> dict[str, list[tuple[int, int]]]:
    """Normalize a GTID set to {"uuid" or "uuid:tag": merged intervals}, so that equal sets compare equal.

    Never raises: a piece that is not an interval becomes part of a key, and then equals only the same text.
    """
    intervals: dict[str, list[tuple[int, int]]] = {}
    for part in re.sub(r"\s", "", text).lower().split(","):
        key, tag = "", ""
        for piece in part.split(":"):
            numbers = re.fullmatch(r"(\d+)(?:-(\d+))?", piece)
            if not key:
                key = piece
            elif numbers is None:
                tag = ":" + piece
            else:
                span = (int(numbers[1]), int(numbers[2] or numbers[1]))
                intervals.setdefault(key + tag, []).append(span)
    return {key: _merged(spans) for key, spans in intervals.items()}


def contained(inner: dict[str, list[tuple[int, int]]], outer: dict[str, list[tuple[int, int]]]) -> bool:
    """Return whether one normalized GTID set is a subset of another."""
    return all(
        any(low <= first and last <= high for low, high in outer.get(key, []))
        for key, spans in inner.items()
        for first, last in spans
    )


def gtid_text(errant: Any) -> str | None:
    """Return a GTID set, given as a string or as {server: set}, as one string. Return None if it was not checked."""
    if isinstance(errant, dict):
        return ",".join(str(text) for text in errant.values() if text)
    return None if errant is None else str(errant)


def _merged(spans: list[tuple[int, int]]) -> list[tuple[int, int]]:
    merged: list[tuple[int, int]] = []
    for first, last in sorted(spans):
        if merged and first <= merged[-1][1] + 1:
            merged[-1] = (merged[-1][0], max(last, merged[-1][1]))
        else:
            merged.append((first, last))
    return merged


# --- the other pass conditions, one function each -------------------------------------------------------------


def result_as_expected(drill: Drill) -> Finding:
    """Check that the failover did what this drill expects."""
    name, result = "result_as_expected", drill.failover
    if drill.expectation not in EXPECTATIONS:
        return Finding(name, None, f"the expectation is {drill.expectation!r}")
    if not result:
        return Finding(name, None, "the failover's result is missing")
    did = "promoted " + str(result.get("new_primary")) if drill.promoted else "promoted no server"
    refused = bool(result.get("refused"))
    holds = (refused and not drill.promoted) if drill.expectation == REFUSE else (drill.promoted and not refused)
    why = "" if holds else "".join(f" ({reason})" for reason in format_reasons(result.get("reasons")))
    did += " and refused" if refused else ""
    return Finding(name, holds, f"expected: {drill.expectation}; the failover {did}{why}")


def zero_loss_as_expected(drill: Drill) -> Finding:
    """Check that the zero-loss claim is the expected one and that the rows confirm it."""
    name, claim = "zero_loss_as_expected", zero_loss(drill)
    if drill.expectation == REFUSE:
        return Finding(name, claim != "violated", f"no guarantee was expected; zero_loss is {claim or 'not claimed'}")
    expected = UNPROVEN if drill.expectation == UNPROVEN else "proven"
    return Finding(name, None if claim is None else claim == expected, f"zero_loss is {claim}, expected {expected}")


def enough_acknowledgements(drill: Drill) -> Finding:
    """Check that the writer committed enough transactions for the absence of loss to be meaningful."""
    return Finding(
        "enough_acknowledgements",
        drill.acknowledged >= drill.limits.acknowledgements if drill.checker else None,
        f"{drill.acknowledged} acknowledged, {drill.limits.acknowledgements} required",
    )


def writer_log_whole(drill: Drill) -> Finding:
    """Check that the writer exited cleanly and its log is intact. Otherwise acknowledgements may be unaccounted for."""
    log = drill.checker.get("log") or {}
    if not log:
        return Finding("writer_log_whole", None, "the writer's log was not checked")
    malformed, twice = log.get("malformed", 0), log.get("ids_logged_twice", 0)
    return Finding(
        "writer_log_whole",
        bool(log.get("complete")) and not malformed and not twice,
        f"summary line {'present' if log.get('complete') else 'absent'}, {malformed} malformed lines, "
        f"{twice} ids logged twice",
    )


def acknowledged_once(drill: Drill) -> Finding:
    """Check that no transaction was acknowledged twice."""
    count = count_of(drill.checker, "duplicate_acknowledgements")
    return Finding("acknowledged_once", None if count is None else count == 0, f"{count} ids were acknowledged twice")


def writes_resumed(drill: Drill) -> Finding:
    """Check that after a promotion the application wrote to the new primary through its endpoint."""
    if drill.expectation == REFUSE:
        return Finding("writes_resumed", True, "not applicable: no promotion was expected")
    gap = dig(drill.checker, "outage", "write_outage_ms")
    first = dig(drill.checker, "outage", "first_after")
    if gap is None or first is None:
        return Finding(
            "writes_resumed", None, "there was no acknowledgement before the fault, or none from the new primary"
        )
    return Finding(
        "writes_resumed",
        True,
        f"{first.get('server_uuid')} acknowledged a commit {gap} ms after the old primary's last one",
    )


def replicas_complete(drill: Drill) -> Finding:
    """Check that every other checked server has the primary's transactions."""
    others = [entry for entry in drill.servers if entry.get("role") != "primary"]
    if not others:
        return Finding("replicas_complete", None, "no replica was read")
    for entry in others:
        if entry.get("error"):
            return Finding(
                "replicas_complete", None, f"{entry.get('name')} could not be read: {dig(entry, 'error', 'text')}"
            )
        if not entry.get("caught_up"):
            return Finding("replicas_complete", False, f"{entry.get('name')} did not catch up with the primary")
        if (count_of(entry, "lost") or 0) > (drill.lost or 0):
            return Finding(
                "replicas_complete",
                False,
                f"{entry.get('name')} is missing {count_of(entry, 'lost')} acknowledged transactions",
            )
    return Finding("replicas_complete", True, "complete: " + ", ".join(str(entry.get("name")) for entry in others))


def rows_explained(drill: Drill) -> Finding:
    """Check that every row on every server was logged by the writer, not as failed, and has the expected content."""
    if not drill.servers:
        return Finding("rows_explained", None, "no server's rows were read")
    wrong = [
        f"{count} {kind} on {entry.get('name')}"
        for entry in drill.servers
        for kind in ("phantom", "alien", "altered")
        if (count := count_of(entry, kind))
    ]
    return Finding("rows_explained", not wrong, "; ".join(wrong) or "no phantom, alien or altered row")


def balances_agree(drill: Drill) -> Finding:
    """Check that on every server each account's balance is the sum of its ledger rows."""
    checked = [entry for entry in drill.servers if dig(entry, "balances", "accounts")]
    if not checked:
        return Finding("balances_agree", None, "no balances were read")
    wrong = [
        f"{count} on {entry.get('name')}" for entry in checked if (count := count_of(entry["balances"], "mismatches"))
    ]
    names = ", ".join(str(entry.get("name")) for entry in checked)
    details = f"accounts that differ: {', '.join(wrong)}" if wrong else f"all accounts agree on {names}"
    return Finding("balances_agree", not wrong, details)


CONDITIONS: tuple[Callable[[Drill], Finding], ...] = (
    result_as_expected,
    zero_loss_as_expected,
    enough_acknowledgements,
    writer_log_whole,
    acknowledged_once,
    writes_resumed,
    replicas_complete,
    rows_explained,
    balances_agree,
)


def managers_ready(drill: Drill) -> Finding:
    """Check that every manager of the cluster is ready for the next failover. Applies only to drills with managers."""
    managers = drill.document.get("managers") or []
    wrong = [
        f"{manager.get('host')}: {'; '.join(manager.get('reasons') or [])}"
        for manager in managers
        if not manager.get("ready")
    ]
    ready = "ready: " + ", ".join(str(manager.get("host")) for manager in managers)
    return Finding("managers_ready", not wrong, "; ".join(wrong) or ready)


# --- the verdict ----------------------------------------------------------------------------------------------


def zero_loss(drill: Drill) -> str | None:
    """Return the failover's zero-loss claim, or `violated` if it was proven but acknowledged transactions are lost."""
    claim = drill.failover.get("zero_loss")
    return "violated" if claim == "proven" and drill.lost else claim


def tolerated(drill: Drill, finding: Finding) -> bool:
    """Return whether the finding is a loss in a drill that gave no zero-loss guarantee. See report.py."""
    return (
        finding.name == "no_acknowledged_transaction_lost"
        and finding.holds is False
        and drill.expectation == UNPROVEN
        and zero_loss(drill) == UNPROVEN
    )


def reasons_to_fail(drill: Drill, findings: Sequence[Finding]) -> list[str]:
    """Return why the verdict is not a pass, in the order of the findings. An overloaded machine is listed first."""
    overloaded = (
        [f"this machine was too busy: {sampling_gap(drill)}"] if verdict(drill, findings) == "inconclusive" else []
    )
    return overloaded + [
        f"{finding.name}: {'not observed: ' if finding.holds is None else ''}{finding.evidence}"
        for finding in findings
        if finding.holds is not True and not tolerated(drill, finding)
    ]
