"""Check of the ``make`` commands in the documentation against the Makefile's targets."""

from __future__ import annotations

import re
from collections.abc import Iterator

TARGET = re.compile(r"^([A-Za-z0-9][\w./-]*)\s*:(?!=)", re.MULTILINE)
FENCED = re.compile(r"^(```+|~~~+)[^\n]*\n(.*?)^\1", re.MULTILINE | re.DOTALL)
INLINE = re.compile(r"`([^`\n]+)`")
CALL = re.compile(r"(?:^|[\s;&|(])make((?:[ \t]+[^\s;&|)#]+)+)")


def targets(makefile: str) -> set[str]:
    """Return the Makefile's targets."""
    return set(TARGET.findall(makefile))


def documented_targets(document: str) -> Iterator[str]:
    """Yield the targets named in the code blocks and code spans of a Markdown document."""
    blocks = [block for _fence, block in FENCED.findall(document)]
    spans = INLINE.findall(FENCED.sub("", document))
    for code in [*blocks, *spans]:
        for line in code.splitlines():
            for call in CALL.finditer(line.partition(" #")[0]):
                for target in call[1].split():
                    if re.fullmatch(r"[A-Za-z][\w.-]*", target):
                        yield target


def findings(name: str, document: str, makefile: str) -> Iterator[str]:
    """Yield a finding for each documented target that does not exist."""
    for target in sorted(set(documented_targets(document)) - targets(makefile)):
        yield f"{name}: make {target}: the Makefile has no such target"
