"""Checks of the drill power_loss. Pure."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from drills.core.checks import Check, check
from drills.group import judge as group

TITLES = {
    "interrupted": "The power failed during the operation",
    "waited": "The group waited for the member that may alone have the last commits",
    "keys": "Every keyring kept its new master key",
    "backed_up": "The next full backup succeeded",
    "whole": "Writes resumed, and every member and any binlog archiver returned, without an operator",
    "proven": "Every recovery was proven lossless, and no refusal waits for an operator",
    "kept": group.TITLES["kept"],
    "decrypted": "Every server reads the encrypted table, with the rows of all earlier rounds",
    "restored": "The backups pass a restore verification after all cuts",
    "lost": "Control: commits that were acknowledged from memory are lost",
    "not_proven": "Control: no failover claims zero loss",
    "round": group.TITLES["round"],
}
Entries = Sequence[Mapping[str, Any]]


def interrupted(operation: str, unfinished: bool) -> Check:
    return check("interrupted", [] if unfinished else [f"the cut came too late for {operation}"], operation)


def keys_kept(rotated: Mapping[str, bytes], found: Mapping[str, bytes]) -> Check:
    wrong = [
        f"{name} has {len(found[name])} of {len(keys)} bytes" for name, keys in rotated.items() if found[name] != keys
    ]
    return check("keys", wrong, f"{len(rotated)} keyrings", seen=bool(rotated))


def proven(recoveries: Entries) -> Check:
    """Check the manager's history of a round, newest first."""
    recoveries = [each for each in recoveries if each["trigger"] == "automatic"]
    wrong = [
        f"the promotion of {each['new_primary']} is {each['zero_loss']}"
        for each in recoveries
        if each["outcome"] == "promoted" and each["zero_loss"] != "proven"
    ]
    wrong += [
        f"a {each['outcome']} failover must be acknowledged: {' '.join(each['refusal'])}"
        for each in recoveries[:1]
        if each["outcome"] in ("refused", "failed") and not each["acknowledged"]
    ]
    return check("proven", wrong, ", ".join(each["outcome"] for each in reversed(recoveries)) or "no failover")


def group_proven(proofs: Entries) -> Check:
    """Check the proofs with which a group was restarted."""
    doubts = ("unread", "beyond", "unsynced", "forgotten")
    wrong = [f"{key}: {each[key]}" for each in proofs for key in doubts if each.get(key)]
    return check("proven", wrong, ", ".join(f"restarted from {each['seed']}" for each in proofs) or "no restart")


def decrypted(counts: Mapping[str, int], expected: int) -> Check:
    wrong = [f"{name} has {count} of {expected} rows" for name, count in counts.items() if count != expected]
    return check("decrypted", wrong, f"{expected} rows")


def lost(counts: Sequence[int]) -> Check:
    """``counts``: the acknowledged commits that each replica lacks. The most advanced one has all that others have."""
    wrong = [] if min(counts) else ["a replica has every commit, so the cut does not show what syncing is for"]
    return check("lost", wrong, f"{min(counts)} acknowledged commits are on no server")


def not_proven(recoveries: Entries) -> Check:
    wrong = [f"{each['new_primary']} was promoted as proven" for each in recoveries if each["zero_loss"] == "proven"]
    last = "".join(f"{each['outcome']}: {' '.join(each['refusal'])}" for each in recoveries[:1])
    return check("not_proven", wrong, last, seen=bool(recoveries))
