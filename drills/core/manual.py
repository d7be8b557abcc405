"""Read commands from a page of the manual, so that a drill runs exactly what an operator would copy."""

from __future__ import annotations

import re
import shlex

from drills.errors import DrillError
from lab.config import CHECKOUT

_PLAYBOOK = re.compile(r"^ {4,}ansible-playbook -i inventory lossless\.mysql_ha\.(.+)$", re.MULTILINE)
_PLACEHOLDER = re.compile(r"\b[A-Z]{2,}\b")


def section(heading: str, page: str = "runbook.md") -> str:
    """:raises DrillError: the page has no such heading."""
    parts = re.split(r"^#+ (.+)\n", (CHECKOUT / "docs" / page).read_text(), flags=re.MULTILINE)
    if heading not in parts[1::2]:
        raise DrillError(f"docs/{page} has no section {heading!r}")
    return str(parts[parts.index(heading) + 1])


def playbook(heading: str, number: int = 1, **values: str) -> list[str]:
    """Return the playbook and the options of the section's n-th command, with ``values`` for its placeholders."""
    words = shlex.split(_PLAYBOOK.findall(section(heading))[number - 1])
    return [_PLACEHOLDER.sub(lambda found: values[found[0].lower()], word) for word in words]
