"""Run the drill ``tutorial``: every command of that page, in one shell, on a lab of its own."""

from __future__ import annotations

import contextlib
import os
import re
import shutil
import subprocess
import time
from collections.abc import Iterator
from functools import partial

from drills.core import manual
from drills.core.checks import Check, check
from drills.core.rounds import Outcome, run_case, write_report
from drills.errors import DrillError
from drills.paths import REPORTS
from drills.runbook import tutorial_page
from lab import config

NAME = "tutorial"
DESCRIPTION = "The tutorial's commands work as they stand on the page, and print its samples"
TITLES = {"step": "The commands succeed, and print the sample", "round": "The section ran to completion"}
_PAGE = "tutorial.md"
_END = "--- end of step ---"
_VERSION = "python -m lab exec db1 -- mysql -Ne 'SELECT @@version' 2>/dev/null || true"
"""Empty until the cluster is deployed."""


class Shell:
    """A bash that keeps its variables and functions from step to step, and exits when a command fails."""

    def __init__(self, process: subprocess.Popen[str]) -> None:
        self._process = process
        self.run("set -e")

    def run(self, commands: str) -> str:
        """Return the output, which also goes to the transcript.

        :raises DrillError: a command failed.
        """
        into, out, output = self._process.stdin, self._process.stdout, ""
        if into is None or out is None:
            raise DrillError("the shell has no pipes")
        into.write(f"{{\n{commands}\n}} </dev/null\necho\necho '{_END}'\n")
        into.flush()
        while (line := out.readline()) and line.strip() != _END:
            output += line
        with (REPORTS / NAME / "transcript.txt").open("a") as transcript:
            transcript.write(f"$ {commands}\n{output}")
        if not line:
            raise DrillError(f"{commands!r} failed: {output[-600:]}")
        return output


@contextlib.contextmanager
def _shell() -> Iterator[Shell]:
    """Start a shell whose lab is new, and remove that lab afterwards."""
    own = ("LAB_STATE_DIR", "LAB_COMPANION", "ANSIBLE_INVENTORY", "MAKEFLAGS")
    environment = {**{name: value for name, value in os.environ.items() if name not in own}, "LAB_NAME": NAME}
    environment |= {"ANSIBLE_INVENTORY": str(config.load(environment).inventory), "ANSIBLE_NOCOLOR": "1"}
    remove = partial(subprocess.run, ["make", "lab-down"], cwd=config.CHECKOUT, env=environment, check=False)
    remove()
    try:
        with subprocess.Popen(
            ["bash"],
            cwd=config.CHECKOUT,
            env=environment,
            text=True,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
        ) as process:
            yield Shell(process)
    finally:
        remove()


def _follow(shell: Shell, heading: str, identifiers: dict[str, str]) -> Outcome:
    checks: list[Check] = []
    for step in tutorial_page.steps(manual.section(heading, _PAGE)):
        output = shell.run(tutorial_page.with_identifiers(step.commands, identifiers))
        missing, found = tutorial_page.compare(step, output)
        identifiers.update(found)
        checks.append(check("step", [f"the output lacks: {each}" for each in missing], step.commands.splitlines()[0]))
    return checks, {}


def run() -> int:
    """Run the drill and return the exit status: 0 if all checks pass. It ends with the first command that fails."""
    shutil.rmtree(REPORTS / NAME, ignore_errors=True)
    (REPORTS / NAME).mkdir(parents=True)
    headings = re.findall(r"^## (.+)$", (config.CHECKOUT / "docs" / _PAGE).read_text(), re.MULTILINE)
    began_at, rounds, version = time.time(), [], ""
    identifiers: dict[str, str] = {}
    with _shell() as shell:
        for heading in headings:
            rounds.append(run_case(heading, partial(_follow, shell, heading, identifiers), TITLES))
            if any(each["name"] == "round" for each in rounds[-1]["checks"]):
                break
            version = version or shell.run(_VERSION).strip()
    about = {"scenario": NAME, "description": DESCRIPTION, "all_cases": headings, "began_at": began_at}
    return write_report(rounds, TITLES, server_version=version, **about)
