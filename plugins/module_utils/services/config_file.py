# SPDX-License-Identifier: BSD-2-Clause
"""Parser for the services' configuration files: owner-only JSON with known keys and type-checked values.

An error reports the line number but never the value, which may be a secret.
"""

from __future__ import annotations

import json
import math
import os
import stat
from pathlib import Path
from typing import Any, Mapping, Sequence, Union

from ..errors import HaError

Kind = Union[type, tuple[type, ...]]
KeyPath = Sequence[Union[str, int]]
"""The location of a value: keys and indexes from the root, for example ``("clusters", 0, "name")``."""

NUMBER: Kind = (int, float)

MEMBER_REQUIRED: Mapping[str, Kind] = {"name": str, "host": str}
MEMBER_OPTIONAL: Mapping[str, tuple[Kind, Any]] = {
    "port": (int, 33062),
    "replication_port": (int, 3306),
    "zone": (str, ""),
    "city": (str, ""),
    "priority": (int, 100),
    "acknowledges": (bool, True),
    "replication_delay": (int, 0),
    "never_promote": (bool, False),
    "standby": (bool, False),
}
"""Optional keys of a member entry in any service's configuration, with their types and defaults."""

_KIND_NAMES: Mapping[Kind, str] = {
    list: "a list",
    dict: "an object",
    str: "a string",
    bool: "true or false",
    int: "an integer",
    NUMBER: "a number",
}


def read_private(path: str, next_step: str) -> str:
    """Read a file that only its owner may access.

    :param next_step: the hint to give if the file cannot be read.
    :raises HaError: ``config_unreadable``, ``config_not_private``.
    """
    try:
        mode = stat.S_IMODE(os.stat(path).st_mode)
        text = Path(path).read_text(encoding="utf-8-sig")
    except (OSError, UnicodeDecodeError) as error:
        raise HaError(
            "config_unreadable",
            f"{path}: {error.strerror if isinstance(error, OSError) else error}",
            evidence={"path": path},
            next_step=next_step,
        ) from error
    if mode & 0o077:
        raise HaError(
            "config_not_private",
            f"{path} contains a password and is accessible to other users (mode {mode:04o})",
            evidence={"path": path, "mode": f"{mode:04o}"},
            next_step=f"chmod 0600 {path}",
        )
    return text


class Document:
    """A parsed configuration file: its ``data`` and the line number of each value."""

    def __init__(self, text: str, path: str, next_step: str) -> None:
        """Parse the text, and record the line of each key for error messages.

        :raises HaError: ``config_invalid`` if the text is not a JSON object or has a duplicate key.
        """
        self.path = path
        self._next_step = next_step
        try:
            data = json.loads(text)
        except json.JSONDecodeError as error:
            raise self._invalid(error.lineno, error.msg) from error
        self._lines: dict[tuple[Union[str, int], ...], int] = {}
        walker = _Walker(text)
        walker.walk((), self._lines)
        if walker.duplicates:
            line, key = walker.duplicates[0]
            raise self._invalid(line, f"duplicate key {key!r}")
        if not isinstance(data, dict):
            raise self._invalid(1, "the file must contain one JSON object")
        self.data: dict[str, Any] = data

    def line(self, place: KeyPath) -> int:
        """Return the line of a value's key or, if the key is missing, the line of its nearest parent."""
        path = tuple(place)
        while path not in self._lines:
            path = path[:-1]
        return self._lines[path]

    def place(self, line: int) -> KeyPath:
        """Return the location of the first value on a line that an error has named."""
        return next(place for place, its_line in self._lines.items() if its_line == line)

    def invalid(self, place: KeyPath, why: str) -> HaError:
        """Build the error to raise for the value at ``place``."""
        return self._invalid(self.line(place), why)

    def _invalid(self, line: int, why: str) -> HaError:
        return HaError(
            "config_invalid",
            f"{self.path}, line {line}: {why}",
            evidence={"path": self.path, "line": line},
            next_step=self._next_step,
        )

    def fields(
        self, value: Any, place: KeyPath, required: Mapping[str, Kind], optional: Mapping[str, tuple[Kind, Any]]
    ) -> dict[str, Any]:
        """Validate one object and fill in the defaults.

        :param required: type by key. These keys must be present, and strings must not be empty.
        :param optional: type and default by key.
        """
        if not isinstance(value, dict):
            raise self.invalid(place, f"{self._name(place)} must be an object")
        kinds = {**required, **{key: kind for key, (kind, _default) in optional.items()}}
        for key in value:
            if key not in kinds:
                raise self.invalid((*place, key), f"unknown key {key!r}; valid keys are {', '.join(sorted(kinds))}")
        for key in required:
            if key not in value:
                raise self.invalid(place, f"the key {key!r} is missing")
        for key, item in value.items():
            self.require_kind(item, (*place, key), kinds[key])
            if key in required and item == "":
                raise self.invalid((*place, key), f"{key} is empty")
        return {**{key: default for key, (_kind, default) in optional.items()}, **value}

    def members(self, entries: Sequence[Any], optional: Mapping[str, tuple[Kind, Any]]) -> list[dict[str, Any]]:
        """Validate each entry under ``members`` with ``fields``, and check that the names are unique."""
        if not entries:
            raise self.invalid(("members",), "members is empty")
        found = [self.fields(each, ("members", index), MEMBER_REQUIRED, optional) for index, each in enumerate(entries)]
        if len({each["name"] for each in found}) != len(found):
            raise self.invalid(("members",), "two members have the same name")
        return found

    def require_absolute(self, values: Mapping[str, str], *keys: str) -> None:
        """Check that the given keys hold absolute paths. An empty value means unset."""
        for key in keys:
            if values[key] and not values[key].startswith("/"):
                raise self.invalid((key,), f"{key} must be an absolute path")

    def require_kind(self, value: Any, place: KeyPath, kind: Kind) -> None:
        """Check the type of a value. Neither a boolean nor NaN, which passes every range check, is a number."""
        is_nan = isinstance(value, float) and math.isnan(value)
        if is_nan or not isinstance(value, kind) or isinstance(value, bool) != (kind is bool):
            raise self.invalid(place, f"{self._name(place)} must be {_KIND_NAMES[kind]}")

    @staticmethod
    def _name(place: KeyPath) -> str:
        return next((part for part in reversed(place) if isinstance(part, str)), "the file")


class _Walker:
    """Scanner that finds line numbers and duplicate keys in valid JSON, which ``json`` does not report."""

    def __init__(self, text: str) -> None:
        self._text = text
        self._at = 0
        self._decoder = json.JSONDecoder()
        self.duplicates: list[tuple[int, str]] = []

    def _skip(self) -> str:
        while self._text[self._at] in " \t\r\n":
            self._at += 1
        return self._text[self._at]

    def _line(self) -> int:
        return self._text.count("\n", 0, self._at) + 1

    def walk(self, place: tuple[Union[str, int], ...], lines: dict[tuple[Union[str, int], ...], int]) -> None:
        first = self._skip()
        lines.setdefault(place, self._line())
        if first not in "{[":
            _value, self._at = self._decoder.raw_decode(self._text, self._at)
            return
        self._at += 1
        count = 0
        while self._skip() not in "}]":
            if self._text[self._at] == ",":
                self._at += 1
                self._skip()
            part: Union[str, int] = count
            if first == "{":
                line = self._line()
                part, self._at = self._decoder.raw_decode(self._text, self._at)
                if (*place, part) in lines:
                    self.duplicates.append((line, str(part)))
                lines.setdefault((*place, part), line)
                self._skip()
                self._at += 1  # the colon
            self.walk((*place, part), lines)
            count += 1
        self._at += 1
