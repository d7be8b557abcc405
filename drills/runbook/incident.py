"""An operator who reads the status, and runs the runbook's commands as they stand on the page."""

from __future__ import annotations

import re
import time
from collections.abc import Iterator
from contextlib import ExitStack
from functools import partial

from drills.core import manual
from drills.core.checks import Check
from drills.standby.stage import LOAD, Stage, commits_since, eventually, expect
from harness.manager import CONTROL_HOST, Manager
from harness.writer import Writer

_EXIT_WITH_FINDING = ("mysql-ha explain", "mysql-ha backups")
"""Commands whose exit status describes the cluster."""


class Incident:
    """A healthy cluster under load, with a ready manager. ``primary`` is the one that the incident begins with."""

    def __init__(self, stage: Stage) -> None:
        self.stage, self.hosts, self.manager = stage, stage.hosts, Manager(stage.cluster)
        self.primary = stage.servers.primary()
        self.replicas = [name for name in stage.servers.names if name != self.primary]
        self.faults = stage.stack.enter_context(ExitStack())
        self.manager.resume()
        self.manager.ready(self.primary)
        self._writer = stage.start(partial(Writer, stage.cluster.access, load=LOAD))

    def inject(self, host: str, fault: str, **options: str) -> None:
        """Inject a fault that lasts until ``faults`` is closed."""
        self.faults.callback(self.hosts.heal, host, fault)
        self.hosts.inject(host, fault, options)

    def status(self) -> str:
        return self.hosts.run(CONTROL_HOST, "mysql-ha", "status", check=False)

    def shows(self, heading: str, within: float = 30.0) -> Check:
        """Wait for the headline of the section's sample. The output is saved, so that the sample can be renewed."""
        expected = manual.headline(manual.section(heading))

        def differences() -> list[str]:
            status = self.status()
            (self.stage.directory / f"{re.sub(r'[^a-z]+', '-', heading.lower())}.txt").write_text(status)
            found = manual.headline(status)
            return [] if expected and found == expected else [f"{heading}: {found!r} instead of {expected!r}"]

        return eventually("headline", differences, within)

    def prints(self, heading: str) -> Check:
        """Compare the error of ``mysql-ha status`` with the section's whole sample."""
        found = self.hosts.run(CONTROL_HOST, "sh", "-c", "mysql-ha status 2>&1", check=False)
        return expect("headline", found.split() == manual.sample(heading).split(), found)

    def follow(self, heading: str, *numbers: int, on: str = CONTROL_HOST, **values: str) -> None:
        """Run these commands of the section, counted from 1. Playbooks run on this machine, all others on a host."""
        values["cluster"] = self.stage.cluster.access.cluster
        for command in (manual.commands(heading)[number - 1] for number in numbers):
            words = manual.fill_in(command.removeprefix(manual.PLAYBOOK), **values)
            if command.startswith(manual.PLAYBOOK):
                self.stage.playbooks.run(*words)
                continue
            output = self.hosts.run(on, *words, check=not command.startswith(_EXIT_WITH_FINDING))
            with (self.stage.directory / "commands.txt").open("a") as transcript:
                transcript.write(f"$ {' '.join(words)}\n{output}\n")

    def is_ok(self, within: float = 30.0) -> Check:
        return eventually("resolved", lambda: [] if (status := self.status()).startswith("OK") else [status], within)

    def primary_stays(self) -> Check:
        primary = self.stage.servers.primary()
        return expect("stays", primary == self.primary, f"it was {self.primary}, and is {primary}")

    def writes(self) -> Check:
        began = time.time()
        return expect("writes", commits_since(self._writer, began), f"after {time.time() - began:.0f} s")

    def end(self) -> Iterator[Check]:
        """Undo what is left of the fault. The cluster must then be whole, and have every acknowledged row."""
        self.faults.close()
        self.manager.resume()
        yield eventually("whole", partial(self.stage.not_whole, self.stage.servers.names))
        yield self.stage.check_rows(self.stage.servers.primary())
