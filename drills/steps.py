"""The steps of a scenario, as immutable data. Hosts are named by their role, times as a range of seconds.

Class and field names of the steps are written to plan.json.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import dataclass, field
from typing import Any, Union

PRIMARY = "primary"
"""The primary at the start of the run, whatever happens to it."""
REPLICA_1, REPLICA_2 = "replica_1", "replica_2"
"""The replicas, in an order that the seed chooses."""
NEW = "new_primary"
"""The server promoted in this run."""
CURRENT = "current_primary"
"""The server promoted in this run, otherwise the original primary."""
ELECTED = "elected"
"""The server elected by a failover that was killed before it allowed writes."""
CONTROL, APPLICATION = "control", "application"

FAIL_OVER, REFUSE, NOTHING, EITHER, KILLED = "fail_over", "refuse", "nothing", "either", "killed"
"""Outcomes. ``nothing``: no attempt, or a refused one. ``either``: both a promotion and a refusal are correct.
``killed``: the actor process died as planned, and no server has been promoted yet.
"""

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
    """Heal a fault on a host. ``driver``: only with this driver."""

    fault: str
    on: str = PRIMARY
    driver: str = ""


@dataclass(frozen=True)
class Pause:
    """A random pause between ``low`` and ``high`` seconds."""

    low: float
    high: float


@dataclass(frozen=True)
class Act:
    """The point from which a failover is due.

    :param points: fault points (``failover/faults.py``) at which the actor is killed, one attempt each.
    :param actors: the number of concurrent actors.
    :param finish: after the fault points, retry until the failover succeeds.
    :param again: skip this step if an earlier attempt has promoted a server.
    :param to: the role to promote by name; only the procedure supports this.
    :param driver: only with this driver.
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
    """The expected outcome. ``by_procedure``: the outcome where the procedure alone cannot do what the manager does.

    ``driver``: only with this driver.
    """

    outcome: str
    within: float = 45.0
    by_procedure: str = ""
    driver: str = ""

    def of(self, driver: str) -> str:
        return self.by_procedure if driver == PROCEDURE and self.by_procedure else self.outcome


@dataclass(frozen=True)
class Blocked:
    """Wait until no commit has been acknowledged for this long."""

    seconds: float = 0.4


@dataclass(frozen=True)
class Acknowledged:
    """Wait until a server has acknowledged ``count`` more transactions."""

    by: str = PRIMARY
    count: int = 20
    within: float = 20.0


@dataclass(frozen=True)
class Large:
    """Start one large transaction through the write endpoint, alongside the small ones.

    :param until: ``committing``: all rows and COMMIT are sent. ``acknowledged``: the client also received OK, and no
        other session ended.
    """

    until: str
    within: float = 600.0


@dataclass(frozen=True)
class Told:
    """Wait until the cluster status contains the text ``word``, before any failover."""

    word: str
    within: float = 30.0


@dataclass(frozen=True)
class Answers:
    """Wait until a server responds."""

    on: str
    within: float = 60.0


@dataclass(frozen=True)
class Follow:
    """Run START REPLICA on a restarted replica, as an operator would."""

    on: str


@dataclass(frozen=True)
class Fenced:
    """Wait until the manager and the keepers have fenced the old primary, which is running and reachable again."""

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
    """Wait until mysqld has exited. The clients wait that long too, so that they read whatever it still sends."""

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

    :param number: its position in the matrix.
    :param needs: the number of database hosts; k is 1.
    :param gate: it is a release gate and must pass.
    :param expects_unacknowledged: the old primary must return with unacknowledged transactions to archive.
    :param limits: which aspects of the real fault this lab cannot reproduce, and why.
    :param requires: VIP, WRITE_PORT or HAPROXY. A scenario that requires HAProxy writes through it, even with a VIP.
    """

    name: str
    number: int
    description: str
    steps: tuple[Step, ...]
    gate: bool = False
    needs: int = 3
    expects_unacknowledged: bool = False
    limits: str = ""
    requires: tuple[str, ...] = ()

    def does_not_apply(self, present: Collection[str]) -> str:
        """Return why it cannot run on a cluster with only these features; empty if it can."""
        absent = [what for what in self.requires if what not in present]
        return f"the cluster has no {' and no '.join(absent)}" if absent else ""

    def expected(self, driver: str) -> tuple[str, ...]:
        return tuple(step.of(driver) for step in self.steps if isinstance(step, Expect) and step.driver in ("", driver))
