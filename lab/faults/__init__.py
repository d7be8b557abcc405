"""Named faults. Each is verified after injection and has a function that undoes it.

A fault's only state is its effect, on the host or in the router's rules, so `heal` works after any interruption. `heal`
is idempotent and can be called at any time.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator

import docker.errors

from lab import hosts
from lab.errors import LabError
from lab.faults.clients import CLIENTS_NOTES, CLIENTS_TABLE
from lab.faults.mysqld import UNIT
from lab.faults.network import ANNOUNCEMENT_TABLE
from lab.faults.table import FAULTS, Fault
from lab.faults.target import DEFAULT_PERCENT, DEFAULT_STEP, DEFAULT_TABLE, Lab, Target, open_lab

__all__ = [
    "ANNOUNCEMENT_TABLE",
    "CLIENTS_NOTES",
    "CLIENTS_TABLE",
    "DEFAULT_PERCENT",
    "DEFAULT_STEP",
    "DEFAULT_TABLE",
    "FAULTS",
    "UNIT",
    "Fault",
    "Lab",
    "Target",
    "find",
    "heal",
    "inject",
    "open_lab",
]


def inject(target: Target, name: str) -> float:
    """Inject a fault, verify that it took effect, and return the seconds taken."""
    fault = find(name)
    began = time.monotonic()
    try:
        fault.inject(target)
    except docker.errors.APIError as error:
        raise LabError(f"{name} on {target.host}: {error.explanation}; heal and try again") from error
    return time.monotonic() - began


def find(name: str) -> Fault:
    if name not in FAULTS:
        raise LabError(f"unknown fault '{name}'; valid faults: {', '.join(sorted(FAULTS))}")
    return FAULTS[name]


def heal(lab: Lab, host: str | None = None, name: str | None = None) -> None:
    """Undo one fault or all of them, on one host or on all."""
    selected = [find(name)] if name else list(_distinct())
    names = [host] if host else hosts.names(lab.client, lab.config)
    if not name:
        # First, because healing any other fault may wait for a frozen disk, or fail.
        for each in names:
            FAULTS["disk_hung"].heal(Target(lab, each))
    for each in names:
        for fault in selected:
            fault.heal(Target(lab, each))


def _distinct() -> Iterator[Fault]:
    """Yield one fault per distinct heal function, in table order."""
    seen: set[Callable[[Target], None]] = set()
    for fault in FAULTS.values():
        if fault.heal not in seen:
            seen.add(fault.heal)
            yield fault
