"""Read commands from a page of the manual, so that a drill runs exactly what an operator would copy."""

from __future__ import annotations

import re
import shlex

from drills.errors import DrillError
from lab.config import CHECKOUT

PLAYBOOK = "ansible-playbook -i inventory lossless.mysql_ha."
_COMMAND = re.compile(r"^ {4,}(\S.*)$", re.MULTILINE)
_SAMPLE = re.compile(r"^```text\n(.*?)^```$", re.MULTILINE | re.DOTALL)
_PLACEHOLDER = re.compile(r"\b(CLUSTER|SERVER|CITY|NAME|GTIDS|ID)\b")
_HEADLINE = re.compile(r"^\S \S+  (?:CRITICAL|WARNING|OK): (.+?)(?:  |$)", re.MULTILINE)


def section(heading: str, page: str = "runbook.md") -> str:
    """Return the text below a heading.

    :raises DrillError: the page has no such heading.
    """
    parts = re.split(r"^#+ (.+)\n", (CHECKOUT / "docs" / page).read_text(), flags=re.MULTILINE)
    if heading not in parts[1::2]:
        raise DrillError(f"docs/{page} has no section {heading!r}")
    return str(parts[parts.index(heading) + 1])


def commands(heading: str) -> list[str]:
    """Return the section's indented commands. Sample output is fenced instead."""
    return _COMMAND.findall(_SAMPLE.sub("", section(heading)))


def sample(heading: str) -> str:
    """Return the section's sample output."""
    return "".join(_SAMPLE.findall(section(heading)))


def fill_in(command: str, **values: str) -> list[str]:
    """Split a command into its words, with ``values`` for its placeholders."""
    return [_PLACEHOLDER.sub(lambda found: values[found[0].lower()], word) for word in shlex.split(command)]


def playbook(heading: str, number: int = 1, **values: str) -> list[str]:
    """Return the playbook and the options of the section's n-th playbook command."""
    playbooks = [each.removeprefix(PLAYBOOK) for each in commands(heading) if each.startswith(PLAYBOOK)]
    return fill_in(playbooks[number - 1], **values)


def headline(status: str) -> str:
    """Return the headline in the output of ``mysql-ha status``, without its severity, duration and server name."""
    found = _HEADLINE.search(status)
    return re.sub(r" for [\d.]+ \w+|\S+(?= out of service)", "", found[1]) if found else ""
