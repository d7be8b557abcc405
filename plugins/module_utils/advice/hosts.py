# SPDX-License-Identifier: BSD-2-Clause
"""Advice on members that cannot be queried, in both topologies. Pure."""

from __future__ import annotations

from typing import AbstractSet, Iterable, Iterator

from ..server.state import IN_PRE_START_CHECK, IN_RESTART_LOOP, LOGIN_FAILED, TLS_FAILED, WAITS_FOR_SPACE, NoAnswer
from . import steps
from .steps import DEPLOY, FIX, MYSQLD, WAIT, WITNESS, Step, listed, sentence


def for_silent(answers: Iterable[NoAnswer], lost: AbstractSet[str], witnesses: AbstractSet[str]) -> Iterator[Step]:
    """Yield what could bring these members back. ``lost``: those that could not be started."""
    down, refusing = [], []
    for answer in answers:
        why, name = sentence(answer.message), answer.name
        if WAITS_FOR_SPACE in answer.message:
            yield Step(FIX, why, f"Free space on {name}.", (name,))
        elif IN_PRE_START_CHECK in answer.message:
            yield Step(WAIT, why, "Wait for it to start.", (name,))
        elif IN_RESTART_LOOP in answer.message:
            yield Step(FIX, why, f"Fix that error on {name}. systemd keeps trying to start mysqld.", (name,))
        elif name in lost:
            continue
        elif not answer.alive:
            down.append(name)
        elif answer.kind in (LOGIN_FAILED, TLS_FAILED):
            refusing.append(answer)
        else:
            yield Step(FIX, why, answer.next_step, (name,))
    for unit, names in ((MYSQLD, sorted(set(down) - witnesses)), (WITNESS, sorted(set(down) & witnesses))):
        if names:
            yield steps.start(names, unit, f"{listed(names)} cannot be reached.")
    if refusing:
        why = " ".join(sentence(each.message) for each in refusing)
        yield Step(DEPLOY, why, "Deploy the accounts and certificates again.", tuple(each.name for each in refusing))


def for_lost(names: Iterable[str]) -> Iterator[Step]:
    if names := tuple(sorted(names)):
        instruction = f"Repair the host or the network of {listed(names)}, or replace the server (docs/maintenance.md)."
        yield Step(FIX, f"{listed(names)} could not be brought back.", instruction, names)


def for_nothing_left() -> Step:
    instruction = "Check the network of this host. If all database hosts are lost, restore a backup (docs/restore.md)."
    return Step(FIX, "No member is reachable.", instruction)
