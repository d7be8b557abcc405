"""Checks of the rejoin drills. Pure. tests/unit/drills_comeback shows that each check can fail."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from typing import Any, Optional

from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import GtidSet

from drills.core.checks import Check, check
from drills.two_phase.contents import Contents

TITLES = {
    "waited": "The commits were in the primary's binlog when it was killed, and no client received OK",
    "told": "The degraded primary returned OK to its clients without an acknowledgement",
    "promoted": "The failover ended as expected",
    "died": "The rewind was killed at the fault point and resumed at the next start",
    "way": "The server rejoined by the expected method",
    "archived": "The rejoin archive has exactly its unacknowledged transactions",
    "kept": "The tail of its binlog is preserved",
    "refused": "An unsafe automatic action is refused, and the refusal names the cause",
    "harmless": "A server that must not be rewound starts read-only and does not replicate",
    "not_counted": "An unverified server does not count as a semi-sync replica",
    "done": "The playbook rejoin clones it",
    "broke": "The clone was interrupted halfway",
    "not_done": "The failure is reported, and nothing is marked as done",
    "registered": "It replicates, is registered and acknowledges: the cluster is lossless",
    "undone": "The application has every acknowledged transaction and no unacknowledged one",
    "gtids": "gtid_executed is the primary's on every server",
    "equal": "Every server equals the primary, row by row",
    "round": "The round ran to completion",
}


def waited(asked: int, number: int, succeeded: int, errors: Sequence[str]) -> Check:
    wrong = [f"only {number} of {asked} commits were in the binlog"] if number < asked else []
    wrong += [f"{succeeded} clients received OK"] if succeeded else []
    wrong += [f"clients got errors: {', '.join(sorted(set(errors))[:3])}"] if errors else []
    return check("waited", wrong, f"{number} transactions of {asked} clients", seen=asked > 0)


def all_succeeded(asked: int, succeeded: int) -> Check:
    return check(
        "told", [f"{succeeded} of {asked} received OK"] if succeeded != asked else [], f"all {asked}", seen=asked > 0
    )


def promoted(zero_loss: str, wanted: str, name: str) -> Check:
    wrong = [] if zero_loss == wanted and name else [f"{name or 'no server'} was promoted {zero_loss}, not {wanted}"]
    return check("promoted", wrong, f"{name} was promoted: {zero_loss}")


def died(point: str, how: str, was: bool) -> Check:
    """Check that the process was killed at the fault point. ``how``: what was observed."""
    return check("died", [] if was else [f"not killed at {point}: {how}"], f"at {point}: {how}")


def way(row: Mapping[str, str], state: str, *, cloned: bool = False) -> Check:
    """Check the rejoin state and method. ``row``: the server's row in the primary's rejoin table."""
    found = row.get("state", "")
    wrong = [] if found == state else [f"{found or 'no row'} ({row.get('detail', '')}), not {state}"]
    if found == "verified" and row.get("detail", "").startswith("cloned") != cloned:
        wrong.append(f"{row.get('detail')}: {'not cloned' if cloned else 'cloned'}")
    return check("way", wrong, f"{found}: {row.get('detail', '')}")


def archived(unacknowledged: str, manifest: Mapping[str, Any], least: int) -> Check:
    """Check the rejoin archive. ``unacknowledged``: the reported GTIDs. ``least``: the number that the clients sent."""
    had, kept = GtidSet.parse(unacknowledged), GtidSet.parse(str(manifest.get("found", "")))
    wrong = (
        [] if had == kept else [f"unacknowledged: {unacknowledged or 'nothing'}; in the archive: {kept or 'nothing'}"]
    )
    if len(kept) < least:
        wrong.append(f"{len(kept)} transactions, but {least} waited")
    if manifest.get("transactions", 0) != len(kept):
        wrong.append(f"the manifest lists {manifest.get('transactions', 0)} transactions of {len(kept)}")
    return check("archived", wrong, f"{len(kept)} transactions: {kept}", seen=bool(had))


def kept(files: Sequence[str], ending: str) -> Check:
    found = [file for file in files if file.endswith(ending)]
    return check(
        "kept", [] if found else [f"no file *{ending} among {', '.join(files) or 'nothing'}"], ", ".join(found)
    )


def refused(codes: Collection[str], wanted: Collection[str], gtids: str = "", named: Optional[str] = None) -> Check:
    """Check the reported ``codes``. ``named``: the GTIDs in the refusal, if it must name ``gtids``."""
    missing = sorted(set(wanted) - set(codes))
    wrong = [f"expected {', '.join(missing)}, got {', '.join(sorted(codes)) or 'nothing'}"] if missing else []
    if named is not None and GtidSet.parse(named) != GtidSet.parse(gtids):
        wrong.append(f"it names {named or 'nothing'}, but the unacknowledged transactions are {gtids}")
    return check("refused", wrong, ", ".join(sorted(wanted)) + (f": {named}" if named else ""), seen=bool(wanted))


def harmless(read_only: bool, follows: str) -> Check:
    wrong = [] if read_only else ["it is not read-only"]
    wrong += [f"it replicates from {follows}"] if follows else []
    return check("harmless", wrong, "read-only and not replicating")


def not_counted(acknowledges: bool) -> Check:
    return check("not_counted", ["it is registered, or acknowledges"] if acknowledges else [], "it is not registered")


def playbook_succeeded(exit_status: int, message: str) -> Check:
    """Check the exit status of the playbook that clones the server."""
    return check(
        "done", [f"exit status {exit_status}: {message[-600:]}"] if exit_status else [], "the playbook rejoin succeeded"
    )


def broke(what: str, share: float) -> Check:
    return check("broke", [] if what else ["no fault was injected"], f"{what} when {share:.0%} had been copied")


def failure_reported(exit_status: int, code: str, message: str, wanted: Collection[str]) -> Check:
    """Check that an interrupted run fails with a message and one of the expected codes."""
    wrong = [] if exit_status else ["it reported success"]
    if code not in wanted:
        wrong.append(f"{code or 'no code'} ({message[:200]}), not {' or '.join(sorted(wanted))}")
    return check("not_done", wrong, f"{code}: {message[:300]}")


def registered(why: str) -> Check:
    """Check that the cluster is lossless. ``why``: the reason why it is not, or empty."""
    return check("registered", [why] if why else [], "lossless")


def undone(before: Contents, primary: Contents) -> Check:
    """Check that the primary has exactly the data from before the commits waited. GTIDs are not compared."""
    wrong = list(apart(before, primary, "before", "now"))
    rows = sum(table.rows for table in before.tables.values())
    return check("undone", wrong, f"{len(before.tables)} tables, {rows} rows", seen=rows > 0)


def equal(primary: str, found: Mapping[str, Contents]) -> Check:
    """Compare every other server with the primary: definitions, row counts, and a checksum of all values."""
    theirs = found.get(primary)
    if theirs is None:
        return check("equal", [], "", seen=False)
    others = {name: ours for name, ours in found.items() if name != primary}
    wrong = [message for name, ours in sorted(others.items()) for message in apart(theirs, ours, primary, name)]
    rows = sum(table.rows for table in theirs.tables.values())
    message = f"{', '.join(sorted(others))}: {len(theirs.tables)} tables, {rows} rows, as on {primary}"
    return check("equal", wrong, message, seen=bool(others) and rows > 0)


def gtids(servers: Mapping[str, tuple[str, str, str]]) -> Check:
    """Compare gtid_executed. For each server: the primary's set before, its own, and the primary's set after."""
    wrong = []
    for name, (before, own, after) in sorted(servers.items()):
        lacking = GtidSet.parse(before) - GtidSet.parse(own)
        extra = GtidSet.parse(own) - GtidSet.parse(after)
        wrong += [f"{name} lacks {lacking}"] if lacking else []
        wrong += [f"{name} has errant transactions {extra}"] if extra else []
    return check("gtids", wrong, ", ".join(sorted(servers)), seen=bool(servers))


def apart(ours: Contents, theirs: Contents, one: str, other: str) -> list[str]:
    """Return a message for each difference between the tables of two servers."""
    found = []
    for name in sorted(ours.tables.keys() | theirs.tables.keys()):
        left, right = ours.tables.get(name), theirs.tables.get(name)
        if left is None or right is None:
            found.append(f"{name} exists on {one if right is None else other} only")
        elif left.definition != right.definition:
            found.append(f"{name} has different definitions on {one} and {other}")
        elif left.rows != right.rows:
            found.append(f"{name} has {left.rows} rows on {one}, {right.rows} on {other}")
        elif left.checksum != right.checksum:
            found.append(f"{name}: {left.rows} rows each, but their contents differ between {one} and {other}")
    return found
