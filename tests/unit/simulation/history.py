# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs one scenario as a history, and shortens and describes one that fails."""

from __future__ import annotations

import dataclasses
import re
import tempfile
import traceback

from . import seams
from .deployment import Deployment
from .faults import Faults
from .liveness import Liveness
from .operator_runs import Operator
from .safety import Violation
from .scenario import Scenario
from .storage import Storage
from .world import Event

WARM_UP = 1.0
"""Seconds before the first fault, in which the managers see the cluster healthy."""
SHOWN = 60
"""The number of lines in a short history."""


@dataclasses.dataclass(frozen=True)
class History:
    """``code``, ``failure``: the broken promise, if any. ``actions``: what the operator had to do at the end."""

    scenario: Scenario
    events: tuple[Event, ...]
    actions: tuple[str, ...]
    acknowledged: int
    promotions: int
    code: str = ""
    failure: str = ""

    @property
    def finding(self) -> str:
        """Return the broken promise, or else what an operator had to do."""
        return self.failure or f"operator: {'; '.join(self.actions)}"

    def describe(self, *, full: bool = False) -> str:
        lines = [_names(str(event)) for event in self.events] if full else _short(self.events)
        verdict = _names(self.failure) or "no promise was broken"
        seed = self.scenario.seed
        if seed is None:
            return "\n".join((verdict, str(self.scenario), *lines))
        replay = f"Replay: build/venv/bin/python -m tests.unit.simulation {seed}"
        return "\n".join((f"Seed {seed}: {verdict}", str(self.scenario), *lines, replay))


def _names(text: str) -> str:
    """Replace each server_uuid with the server's name."""
    return re.sub(r"0{7}(\d)(-0{4}){3}-0{11}[012]", r"db\1", text)


def _short(events: tuple[Event, ...]) -> list[str]:
    """Omit statements, the managers' suspicions, and what a retry repeats."""
    seen, lines = set(), []
    for event in events:
        routine = event.detail or event.text.startswith(("unknown: ", "waiting: ", "acting: "))
        if not routine and (event.who in ("FAULT", "operator") or (event.who, event.text) not in seen):
            seen.add((event.who, event.text))
            lines.append(_names(str(event))[:240])
    return lines if len(lines) <= SHOWN else [*lines[: SHOWN - 15], "    ...", *lines[-15:]]


def run(scenario: Scenario) -> History:
    with tempfile.TemporaryDirectory(prefix="simulation-") as directory:
        deployment = Deployment(scenario, directory)
        world, operator = deployment.world, Operator(deployment)
        liveness = Liveness(deployment, operator)
        code = failure = ""
        with seams.applied(seams.replacements(world, Storage(world, deployment.databases), directory)):
            try:
                deployment.start()
                world.scheduler.sleep(WARM_UP)
                Faults(deployment, operator).run()
                (liveness.check_repair if scenario.has_lasting_faults else liveness.check)()
            except Violation as violation:
                code, failure = violation.code, str(violation)
            except Exception as error:  # noqa: BLE001 - reported with the history that led to it
                endless = str(error).startswith("no end after")
                code = "endless" if endless else "exception"
                failure = f"{code}: {error if endless else ''.join(traceback.format_exception(error, limit=-4))}"
            finally:
                events = tuple(world.events)
                deployment.stop()
    promotions = max((server.data.term.term for server in world.servers.values() if server.data.term), default=1) - 1
    return History(scenario, events, tuple(liveness.actions), len(world.safety.ledger), promotions, code, failure)


def shrink(failed: History) -> History:
    """Remove faults for as long as the same promise is broken."""
    faults = failed.scenario.faults
    for index in reversed(range(len(faults))):
        shorter = run(dataclasses.replace(failed.scenario, faults=faults[:index] + faults[index + 1 :]))
        if shorter.code == failed.code:
            return shrink(shorter)
    return failed
