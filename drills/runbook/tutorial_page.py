"""Read the tutorial's commands and their sample output, and compare real output with the samples. Pure."""

from __future__ import annotations

import re
import textwrap
from collections.abc import Iterator
from typing import NamedTuple

_BLOCK = re.compile(r"(?:^ {4}.*\n(?:\n(?= {4}))?)+", re.MULTILINE)
_PROMPT = re.compile(r"^\$ ((?:.*\\\n)*.*)\n", re.MULTILINE)
_RECOVERY_ID, _GTID = r"\d{8}T\d{6}\.\d+Z-[0-9a-f]{8}", r"[0-9a-f]{8}-[0-9a-f-]{27}:\d+"
_IDENTIFIER = f"{_RECOVERY_ID}|{_GTID}"
_VARYING = (
    _RECOVERY_ID,
    _GTID,
    r"(?<=__restored_)\w+",
    r"\d+(?:\.\d+)? (?:ms|s|min)\b",
    r"\d+",
    r"-{2,}",
    r"\s+",
)
"""What differs from run to run. That includes the number of the server which an election chooses."""


class Step(NamedTuple):
    """Shell commands, and lines that their output must have."""

    commands: str
    sample: tuple[str, ...] = ()


def steps(section: str) -> Iterator[Step]:
    """Yield a section's indented blocks. A block with prompts has output; any other has only commands."""
    for block in map(textwrap.dedent, _BLOCK.findall(section)):
        _before, *parts = _PROMPT.split(block)
        if not parts:
            yield Step(block.strip())
        for command, output in zip(parts[::2], parts[1::2], strict=True):
            yield Step(command, tuple(filter(None, map(str.strip, output.splitlines()))))


def _pattern(line: str) -> str:
    """Return a regular expression for a line of a sample, with one group for each of its identifiers."""
    pattern = ""
    for number, part in enumerate(re.split(f"({'|'.join(_VARYING)})", line)):
        if number % 2 == 0:
            pattern += re.escape(part)
        elif re.fullmatch(_IDENTIFIER, part):
            pattern += f"({_IDENTIFIER})"
        else:
            pattern += next((f"(?:{each})" for each in _VARYING if re.fullmatch(each, part)), r"\w+")
    return pattern


def compare(step: Step, output: str) -> tuple[list[str], dict[str, str]]:
    """Return the lines of the sample that the output lacks, and the real value of each identifier in the others."""
    missing = []
    identifiers: dict[str, str] = {}
    for line in step.sample:
        if found := re.search(_pattern(line), output):
            identifiers.update(zip(re.findall(_IDENTIFIER, line), found.groups(), strict=True))
        else:
            missing.append(line)
    return missing, identifiers


def with_identifiers(commands: str, identifiers: dict[str, str]) -> str:
    """Replace the samples' identifiers with the real ones, as a reader does."""
    return re.sub(_IDENTIFIER, lambda found: identifiers.get(found[0], found[0]), commands)
