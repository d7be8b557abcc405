"""The faults of the week, drawn from a seed. Pure.

None stops a host, the manager or a keeper. Each ends without an operator: systemd restarts a killed mysqld, and the
others are faults of the environment, which pass.
"""

from __future__ import annotations

import random
from collections.abc import Sequence
from dataclasses import dataclass

from harness.manager import APPLICATION_HOST, CONTROL_HOST

SWITCHOVER, CRASH = "switchover", "mysqld_kill"
EVERY = 60.0
"""Seconds between two faults, on average."""
_FIRST_AT, _JITTER = 15.0, 30.0
"""The jitter lets a fault meet any stage of a backup."""
_SHORTEST, _LONGEST = 5.0, 25.0


@dataclass(frozen=True)
class Kind:
    """``fault``: its name in ``lab/faults``, or ``SWITCHOVER``. ``blocks``: writes may wait until it has passed."""

    fault: str
    on_primary: bool = True
    peer: str = ""
    blocks: bool = False

    @property
    def needs_healing(self) -> bool:
        """Healing a crash would start a mysqld that systemd has given up, which is an operator's work."""
        return self.fault not in (SWITCHOVER, CRASH)


KINDS = {
    "primary_crash": Kind(CRASH),
    "primary_hang": Kind("hang"),
    "primary_isolated": Kind("isolate_all"),
    "replication_cut": Kind("replication_cut"),
    "primary_disk_hung": Kind("disk_hung"),
    "primary_disk_full": Kind("disk_full", blocks=True),
    "primary_read_lock": Kind("applier_held", blocks=True),
    "manager_cut_off": Kind("cut", peer=CONTROL_HOST),
    "clients_cut_off": Kind("cut", peer=APPLICATION_HOST, blocks=True),
    "switchover": Kind(SWITCHOVER),
    "replica_crash": Kind(CRASH, on_primary=False),
    "replica_hang": Kind("hang", on_primary=False),
    "replica_isolated": Kind("isolate_all", on_primary=False),
    "replica_disk_hung": Kind("disk_hung", on_primary=False),
    "replica_disk_full": Kind("disk_full", on_primary=False),
    "replica_read_lock": Kind("applier_held", on_primary=False),
}
_DECK = ("primary_crash", "primary_crash", "switchover", *KINDS)
"""Most points of the failover times come from the kinds that are in it more than once."""


@dataclass(frozen=True)
class Step:
    """``at``: its earliest start, in seconds. ``lasts``: its least duration. ``replica``: selects one, in [0, 1)."""

    kind: str
    at: float
    lasts: float
    replica: float

    def target(self, primary: str, members: Sequence[str]) -> str:
        replicas = [name for name in members if name != primary]
        return primary if KINDS[self.kind].on_primary else replicas[int(self.replica * len(replicas))]


def draw(seed: int, minutes: float, kinds: Sequence[str] = ()) -> list[Step]:
    """Draw the steps from shuffled decks, so that every part of the run has the same mix.

    The first step is the deck's first kind: even a short run has a failover. A longer run begins like a shorter one.
    """
    chance, deck = random.Random(seed), kinds or _DECK
    left = [*chance.sample(deck[1:], len(deck) - 1), deck[0]]
    steps = []
    for number in range(max(int(minutes * 60 / EVERY), 1)):
        left = left or chance.sample(deck, len(deck))
        at = _FIRST_AT + number * EVERY + chance.uniform(0, _JITTER)
        steps.append(Step(left.pop(), round(at, 1), round(chance.uniform(_SHORTEST, _LONGEST), 1), chance.random()))
    return steps
