# SPDX-License-Identifier: BSD-2-Clause
"""The variables of ``SET PERSIST`` in ``mysqld-auto.cnf``, which override the option files."""

from __future__ import annotations

import json
import os
from pathlib import Path
from typing import Any, Callable, Iterator

from ..errors import HaError
from ..files import durable_file

FILE = "mysqld-auto.cnf"


def read(data_directory: str) -> dict[str, str]:
    """Return the value of each persisted variable, by name.

    :raises HaError: ``persisted_unreadable``.
    """
    return {name: str(group[name]["Value"]) for group, name in _variables(_load(Path(data_directory, FILE)))}


def remove(data_directory: str, is_unwanted: Callable[[str], bool]) -> list[str]:
    """Remove the unwanted persisted variables of a stopped server, as ``RESET PERSIST`` would. Return their names.

    It raises the same errors as ``read``.
    """
    path = Path(data_directory, FILE)
    content = _load(path)
    found = [(group, name) for group, name in _variables(content) if is_unwanted(name)]
    for group, name in found:
        del group[name]
    if found:
        before = path.stat()
        durable_file.replace(str(path), json.dumps(content), mode=before.st_mode & 0o777).close()
        os.chown(path, before.st_uid, before.st_gid, follow_symlinks=False)
    return [name for _group, name in found]


def _load(path: Path) -> object:
    try:
        return json.loads(path.read_text(encoding="utf-8"))
    except FileNotFoundError:
        return {}
    except (OSError, ValueError) as error:
        raise HaError(
            "persisted_unreadable",
            f"cannot read {path}: {error}",
            evidence={"path": str(path)},
            next_step="Run on the database host as root, and check the file.",
        ) from error


def _variables(value: object) -> Iterator[tuple[dict[str, Any], str]]:
    """Yield the objects with a ``Value`` key, as parent and name. Their depth differs between MySQL versions."""
    if isinstance(value, dict):
        for name, inner in value.items():
            if isinstance(inner, dict) and "Value" in inner:
                yield value, name
            else:
                yield from _variables(inner)
