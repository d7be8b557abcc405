# SPDX-License-Identifier: BSD-2-Clause
"""The vocabulary of advice: the steps that an operator or the playbook ``repair`` can take. Pure."""

from __future__ import annotations

import dataclasses
import shlex
from typing import Any, Iterable, Mapping, Optional, Sequence

from ..refusal import Reason

WAIT, FIX = "wait", "fix"
"""Nothing is to be done yet; an operator must fix something by hand."""
START, RESTART = "start", "restart"
CONVERGE, DEPLOY = "converge", "deploy"
"""``site``: only for replication; for the hosts of some members, or for all."""
FAILOVER, SWITCHOVER, REJOIN, REBUILD = "failover", "switchover", "rejoin", "rebuild"
RECOVER_CLUSTER = "recover_cluster"
CONTINUE_ALONE, PROMOTE_STANDBY, LAST_SERVER = "continue_alone", "promote_standby", "last_server"

MYSQLD, KEEPER, WITNESS, GROUP = (
    "mysql",
    "lossless-mysql-ha-keeper",
    "lossless-mysql-ha-witness",
    "lossless-mysql-ha-group",
)
YOUR_NAME = "YOUR_NAME"
"""A placeholder that every run refuses, so that consent cannot be given by pasting a command."""
REPAIR = "ansible-playbook -i inventory lossless.mysql_ha.repair"

_WITHOUT_PLAYBOOK = (WAIT, FIX, START, RESTART)


@dataclasses.dataclass(frozen=True)
class Step:
    """One step. ``why`` is the observed state, and ``instruction`` what to do about it; each is whole sentences.

    * ``members``: those that it acts on. ``unit``: their systemd unit, for ``START``.
    * ``variables``: those of its playbook.
    * ``cost``: what it may lose, as sentences. Such a step needs an operator's consent.
    """

    action: str
    why: str
    instruction: str
    members: tuple[str, ...] = ()
    variables: Mapping[str, str] = dataclasses.field(default_factory=dict)
    cost: str = ""
    unit: str = ""

    @property
    def is_automatic(self) -> bool:
        """Return whether ``repair`` takes this step."""
        return self.action != FIX and not self.cost

    @property
    def command(self) -> str:
        if self.action in _WITHOUT_PLAYBOOK:
            return ""
        limit = {CONVERGE: "mysql_control", DEPLOY: ",".join(self.members)}.get(self.action)
        words = [
            f"lossless.mysql_ha.{self.action if limit is None else 'site'}",
            *(("--limit", limit) if limit else ()),
        ]
        words += [word for name, value in self.variables.items() for word in ("-e", f"{name}={_quoted(value)}")]
        return shlex.join(["ansible-playbook", "-i", "inventory", *words])

    @property
    def text(self) -> str:
        parts = (self.why, self.instruction, self.cost, self.command and f"Run: {self.command}")
        return " ".join(filter(None, parts))

    def as_result(self) -> dict[str, Any]:
        values = {**dataclasses.asdict(self), "members": list(self.members)}
        return {**values, "automatic": self.is_automatic, "command": self.command, "text": self.text}


def _quoted(value: str) -> str:
    """Ansible splits the argument of ``-e`` at spaces, and pairs its quotes."""
    return f'"{value}"' if " " in value or "'" in value else value


@dataclasses.dataclass(frozen=True)
class Advice:
    """What to do about a cluster. It has no steps if the cluster is healthy.

    * ``steps``: the next step, and those that are known to follow. Only the first is sure not to be refused.
    * ``otherwise``: the step to take if the first is impossible, or takes too long.
    * ``is_outage``: no client can commit.
    * ``activity``: what each member's own services are doing, or why they have given up.
    """

    steps: tuple[Step, ...] = ()
    otherwise: Optional[Step] = None
    is_outage: bool = False
    activity: Mapping[str, str] = dataclasses.field(default_factory=dict)

    @property
    def text(self) -> str:
        if not self.steps:
            return ""
        first, other = self.steps[0], self.otherwise
        if other is None:
            return first.text
        condition = "If that is impossible" if first.action != WAIT else "If you cannot wait"
        other = dataclasses.replace(other, why="")
        return f"{first.text} {condition}: {other.text}"

    def as_result(self) -> dict[str, Any]:
        return {
            "text": self.text,
            "steps": [each.as_result() for each in self.steps],
            "otherwise": self.otherwise.as_result() if self.otherwise else None,
            "outage": self.is_outage,
        }


def sentence(text: str) -> str:
    """End a clause with a full stop. It keeps its first letter, which may be that of a member's name."""
    return f"{text.rstrip('. ')}."


def listed(names: Iterable[str]) -> str:
    return ", ".join(names)


def by_hand(reason: Reason) -> Step:
    """Return the step for a refusal that no run can resolve."""
    return Step(FIX, sentence(reason.message), reason.next_step)


def start(names: Sequence[str], unit: str, why: str) -> Step:
    what = "mysqld" if unit == MYSQLD else "it"
    return Step(START, why, f"Start {what} on {listed(names)} (systemctl start {unit}).", tuple(names), unit=unit)


def restart(names: Sequence[str], why: str) -> Step:
    instruction = f"Restart mysqld on {listed(names)} (systemctl restart {MYSQLD}); it starts read-only."
    return Step(RESTART, why, instruction, tuple(names), unit=MYSQLD)


def in_order(steps: Iterable[Step]) -> tuple[Step, ...]:
    """Put first what can be done now, then what is under way, and last what needs an operator."""
    unique = {step.text: step for step in steps}.values()
    return tuple(sorted(unique, key=lambda step: (not step.is_automatic, step.action == WAIT)))
