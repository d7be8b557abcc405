"""What a scenario is made of: frozen data. Hosts are named by their part in the run, moments as a range of seconds."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import dataclass, field
from typing import Any, Union

PRIMARY = "primary"
"""Who is primary when the run begins, whatever becomes of it."""
REPLICA_1, REPLICA_2 = "replica_1", "replica_2"
"""The replicas, in an order that the seed chooses."""
NEW = "new_primary"
"""Who was promoted in this run."""
CURRENT = "current_primary"
"""Who was promoted in this run, else who was primary when it began."""
ELECTED = "elected"
"""Who was elected by a failover that was killed before it had opened it."""
CONTROL, APPLICATION = "control", "application"

FAIL_OVER, REFUSE, NOTHING, EITHER, KILLED = "fail_over", "refuse", "nothing", "either", "killed"
"""Outcomes. ``nothing``: no attempt, or one that was refused. ``either``: promoted or refused, both are right.
``killed``: the acting process died, as it was meant to, and nobody has been promoted for it yet."""

EMERGENCY, PLANNED = "emergency", "planned"
MANAGER, PROCEDURE = "manager", "procedure"
"""Drivers: the service acts by itself, or the runner calls the procedure right after the fault."""

VIP, WRITE_PORT, HAPROXY = "VIP", "write port", "HAProxy"
"""What a scenario may require of the cluster."""


@dataclass(frozen=True)
class Inject:
    fault: str
    on: str = PRIMARY
    options: Mapping[str, Any] = field(default_factory=dict)


@dataclass(frozen=True)
class Heal:
    """Undo a fault on a host. ``driver``: only with this one."""

    fault: str
    on: str = PRIMARY
    driver: str = ""


@dataclass(frozen=True)
class Pause:
    """Something between ``low`` and ``high`` seconds."""

    low: float
    high: float


@dataclass(frozen=True)
class Act:
    """From here on a failover is due.

    :param points: fault points (``failover/faults.py``) at which the acting process is killed, one attempt each.
    :param actors: how many act at the same moment.
    :param finish: after the points, act until it is done.
    :param again: not needed when an attempt before this one has promoted somebody.
    :param to: the part that is asked for by name; only the procedure can be.
    :param driver: only with this one.
    """

    mode: str = EMERGENCY
    points: tuple[str, ...] = ()
    finish: bool = True
    actors: int = 1
    again: bool = False
    to: str = ""
    driver: str = ""


@dataclass(frozen=True)
class Expect:
    """How what was due has to end. ``by_procedure``: where the procedure alone cannot do what the manager does.

    ``driver``: only with this one.
    """

    outcome: str
    within: float = 45.0
    by_procedure: str = ""
    driver: str = ""

    def of(self, driver: str) -> str:
        return self.by_procedure if driver == PROCEDURE and self.by_procedure else self.outcome


@dataclass(frozen=True)
class Blocked:
    """Until nobody has acknowledged anything for so long: commits wait."""

    seconds: float = 0.4


@dataclass(frozen=True)
class Acknowledged:
    """Somebody acknowledges again, so many transactions after this moment."""

    by: str = PRIMARY
    count: int = 20
    within: float = 20.0


@dataclass(frozen=True)
class Large:
    """A client begins one large transaction through the write endpoint, beside the small ones.

    :param until: ``committing``: all of it is sent, and COMMIT; ``acknowledged``: and the client read OK, while nobody
        else's session ended.
    """

    until: str
    within: float = 600.0


@dataclass(frozen=True)
class Told:
    """Whoever asks for the status reads this word, while nobody has failed over yet."""

    word: str
    within: float = 30.0


@dataclass(frozen=True)
class Answers:
    """A server answers."""

    on: str
    within: float = 60.0


@dataclass(frozen=True)
class Follow:
    """A replica that came back stopped follows again (START REPLICA), as somebody who looks after it would have it."""

    on: str


@dataclass(frozen=True)
class Fenced:
    """The old primary, awake again and reachable, takes no more writes: a manager's and the keepers' work."""

    on: str = PRIMARY
    within: float = 10.0
    driver: str = MANAGER


@dataclass(frozen=True)
class PortClosed:
    """After ``within`` seconds the write port is closed, also to established connections, for ``hold`` seconds."""

    on: str = PRIMARY
    within: float = 0.0
    hold: float = 1.5


@dataclass(frozen=True)
class AllBackendsUp:
    """From here on HAProxy runs no health checks and believes that every server is up."""


@dataclass(frozen=True)
class Exited:
    """mysqld has ended. The clients wait for as long as that takes, so that they read whatever it still sends."""

    on: str = PRIMARY
    within: float = 90.0


Step = Union[
    Inject,
    Heal,
    Pause,
    Act,
    Expect,
    Blocked,
    Acknowledged,
    Large,
    Told,
    Answers,
    Follow,
    Fenced,
    PortClosed,
    AllBackendsUp,
    Exited,
]


@dataclass(frozen=True)
class Scenario:
    """One row of the matrix.

    :param number: its place in the matrix.
    :param needs: database hosts; k is 1.
    :param gate: one of those that a release may not fail.
    :param surplus: the old primary has to come back with transactions of its own, which are then archived.
    :param limits: what of the original cannot be made in this lab, and why.
    :param requires: VIP, WRITE_PORT or HAPROXY. One that requires HAProxy writes through it, also beside a VIP.
    """

    name: str
    number: int
    description: str
    steps: tuple[Step, ...]
    gate: bool = False
    needs: int = 3
    surplus: bool = False
    limits: str = ""
    requires: tuple[str, ...] = ()

    def does_not_apply(self, present: Collection[str]) -> str:
        """Why it cannot run on a cluster that has only these; empty when it can."""
        absent = [what for what in self.requires if what not in present]
        return f"the cluster has no {' and no '.join(absent)}" if absent else ""

    def expected(self, driver: str) -> tuple[str, ...]:
        return tuple(step.of(driver) for step in self.steps if isinstance(step, Expect) and step.driver in ("", driver))
