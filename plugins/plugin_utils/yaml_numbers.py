# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find values that YAML has read as another number than they show: ``4:00`` is 240, and ``0600`` is 384.

A parsed number keeps no trace of its notation, so the files are searched. Encrypted files yield nothing.
"""

from __future__ import annotations

import re
from pathlib import Path
from typing import Any, Iterable, Iterator, Mapping

from ansible.module_utils.common.yaml import yaml_load

from . import schema
from .input_rules import Finding, Input, Severity

_MISREAD = re.compile(
    r"""\b(\w+)["']? *:[ \t]+([1-9][0-9]*(?::[0-5]?[0-9])+|0+[1-7][0-7]+)[ \t]*(?:[,}]|$)""",
)


def list_files(sources: Iterable[str], playbooks: Iterable[str], owners: Iterable[str]) -> Iterator[Path]:
    """Yield the source files, and the variable files of these hosts and groups beside a source or a playbook."""
    paths = [Path(source) for source in sources if "," not in source]
    wanted = set(owners)
    for path in paths:
        yield from sorted(path.glob("*")) if path.is_dir() else [path]
    for folder in dict.fromkeys(each if each.is_dir() else each.parent for each in (*paths, *map(Path, playbooks))):
        for path in sorted([*folder.glob("group_vars/*"), *folder.glob("host_vars/*")]):
            if wanted & {path.name, path.stem}:
                yield from sorted(path.rglob("*")) if path.is_dir() else [path]


def find_misread_numbers(files: Iterable[Path], given: Input) -> Iterator[Finding]:
    """Yield a finding for each such line whose number is in effect. Secrets and windows have their own warning."""
    scopes = [
        {name: scope[name] for name in schema.list_names() if name in scope}
        for scope in (given.run, *given.inventory.values())
    ]
    for path in files:
        for number, line in enumerate(_read_lines(path), 1):
            for name, written in _MISREAD.findall(line.partition("#")[0]):
                if re.search("password|token|secret|key|^(from|until)$", name):
                    continue
                value = yaml_load(written)
                if any(_holds(scope, name, value) for scope in scopes):
                    fix = "a duration with its unit, such as 4h or 4m," if ":" in written else "a number without the 0,"
                    yield Finding(
                        Severity.STOPS_VALIDATE,
                        f"{name} is written as {written} ({path}, line {number}), which YAML reads as {value}. Write"
                        f" {fix} and text in quotes.",
                    )


def _holds(data: Any, name: str, value: int) -> bool:
    """Return whether a key at any depth has this number, except in mappings that may hold secrets under any key."""
    if isinstance(data, Mapping):
        inner = [entry for key, entry in data.items() if key not in ("manager_tokens", "headers", "body")]
        return (isinstance(data.get(name), int) and data[name] == value) or _holds(inner, name, value)
    return isinstance(data, list) and any(_holds(entry, name, value) for entry in data)


def _read_lines(path: Path) -> list[str]:
    try:
        return path.read_text(encoding="utf-8-sig", errors="replace").splitlines() if path.is_file() else []
    except OSError:
        return []
