# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Parsers for values inside lists and mappings. Their errors name the key, the value and the fix. Pure."""

from __future__ import annotations

import dataclasses
import datetime
import difflib
import re
from typing import Any, Callable, Iterable, Iterator, Mapping, Sequence

from ..module_utils.services.config_file import KeyPath
from . import values
from .values import InvalidValue, Parser

_SECRET_KEY = re.compile(r"\w*password|tokens?|secret|url|headers|body|run")
_QUOTE_HINT = "Inside { }, write a value with a comma in quotes, and a space after each colon"


class InvalidEntry(InvalidValue):
    """An invalid part of a value. ``problem`` is the text that follows its place, and quotes no secret."""

    def __init__(self, place: KeyPath, problem: str) -> None:
        super().__init__(f"{format_place(place) or 'it'} {problem}")
        self.place, self.problem = tuple(place), problem


def format_place(place: KeyPath) -> str:
    """Format a place as Jinja addresses it: ``hooks.after[0].run``."""
    return "".join(f"[{part}]" if isinstance(part, int) else f".{part}" for part in place).lstrip(".")


def format_value(place: KeyPath, value: Any) -> str:
    """Format a value for a message; empty if it may be or contain a secret."""
    if isinstance(value, (Mapping, list, tuple)) or any(_SECRET_KEY.fullmatch(str(part)) for part in place):
        return ""
    return repr(str(value)[:100]) if isinstance(value, str) else str(value)


def suggest(word: str, known: Iterable[str]) -> str:
    """Return `` (did you mean NAME?)``; empty if no name is near."""
    return "".join(f" (did you mean {name}?)" for name in difflib.get_close_matches(word.lower(), list(known), 1))


def _parse_at(key: str | int, kind: Parser, value: Any) -> Any:
    try:
        return kind(value)
    except InvalidEntry as error:
        raise InvalidEntry((key, *error.place), error.problem) from None
    except InvalidValue as expected:
        # Text in place of a mapping may hold any of its keys, also a password.
        shown = "" if isinstance(kind, (Record, Entries)) else format_value((key,), value)
        raise InvalidEntry((key,), f"is {shown or 'not valid'}; it must be {expected}") from None


@dataclasses.dataclass(frozen=True)
class Record:
    """A parser for a mapping with known keys. A key without a value counts as not set.

    :param finish: checks and completes the parsed mapping.
    :param short: the key whose value may stand for the whole mapping.
    """

    kinds: Mapping[str, Parser]
    required: Sequence[str] = ()
    finish: Callable[[dict[str, Any]], dict[str, Any]] = dict
    short: str = ""

    def read(self, value: Any) -> dict[str, Any]:
        found = values.decode(value, "{")
        if isinstance(found, Mapping):
            return {str(key): entry for key, entry in found.items()}
        if self.short:
            return {self.short: found}
        raise InvalidValue(f"a mapping with keys such as {', '.join(self.required or list(self.kinds)[:3])}")

    def __call__(self, value: Any) -> dict[str, Any]:
        given = {key: entry for key, entry in self.read(value).items() if entry is not None}
        for key in (key for key in given if key not in self.kinds):
            named = f"the unknown key {key!r}" if re.fullmatch(r"[\w -]+", key) else "an unknown key"
            expected = f"a mapping with no keys other than {', '.join(self.kinds)}"
            raise InvalidEntry((), f"has {named}{suggest(key, self.kinds)}; it must be {expected}")
        for key in self.required:
            if values.not_set(given.get(key)):
                raise InvalidEntry((), f"has no {key}; it must be a mapping with {', '.join(self.required)}")
        return self.finish({key: _parse_at(key, self.kinds[key], entry) for key, entry in given.items()})


@dataclasses.dataclass(frozen=True)
class Entries:
    """A parser for a list of records, which also accepts a single one. ``unique``: a key that identifies them."""

    record: Record
    unique: str = ""

    def read(self, value: Any) -> list[Any]:
        found = values.decode(value, "[{" if self.record.short else "[{-")
        if self.record.short:
            return list(values.list_of(unchanged)(found))
        return list(found) if isinstance(found, (list, tuple)) else [found]

    def __call__(self, value: Any) -> list[dict[str, Any]]:
        found = [_parse_at(index, self.record, entry) for index, entry in enumerate(self.read(value))]
        first: dict[str, int] = {}
        for index, entry in enumerate(found if self.unique else ()):
            if first.setdefault(entry[self.unique], index) != index:
                raise InvalidEntry((index, self.unique), f"is {entry[self.unique]!r} again; it must be unique")
        return found


@dataclasses.dataclass(frozen=True)
class Text:
    """A parser for text that also accepts what YAML has made a number, which gets a warning."""

    kind: Parser

    def __call__(self, value: Any) -> Any:
        return self.kind(value)


def find_doubts(kind: Parser, value: Any, place: KeyPath) -> Iterator[str]:
    """Yield a warning for each part of a valid value that may not be what its author meant."""
    where = format_place(place)
    if isinstance(kind, Entries):
        for index, entry in enumerate(kind.read(value)):
            yield from find_doubts(kind.record, entry, (*place, index))
    elif isinstance(kind, Record):
        given = kind.read(value)
        if isinstance(value, str) and given == {kind.short: value} and len(value.split()) > 1:
            yield (
                f"{where} is one {kind.short} with a space: {value!r}. Separate several with commas. If it is one,"
                f" write {{{kind.short}: {value!r}}}."
            )
        for key, entry in given.items():
            if key not in kind.kinds:  # Not shown: it may be the second half of a password.
                yield f"{where} has an unknown key without a value, which is ignored. {_QUOTE_HINT}."
            elif entry is not None:
                yield from find_doubts(kind.kinds[key], entry, (*place, key))
    elif isinstance(kind, Text) and isinstance(value, (int, float)):
        shown = format_value(place, kind(value))
        yield (
            f"{where} is a number{f', and is read as {shown}' if shown else ''}. Write it in quotes: YAML changes a"
            " number that begins with 0, or has an underscore or a colon."
        )


def unchanged(value: Any) -> Any:
    return value


def line(value: Any) -> str:
    """Parse one line of text, without the byte order mark of the file that it came from."""
    found = values.label(value).lstrip("\ufeff")
    if re.search(r"[\x00-\x1f\x7f-\x9f]", found):
        raise InvalidValue("one line of text without control characters")
    return found


def choice(*choices: str) -> Parser:
    """Return a parser for one of some words, in any case, and with a hyphen or a space for an underscore."""

    def kind(value: Any) -> str:
        word = re.sub("[- ]", "_", value.strip()) if isinstance(value, str) else value
        try:
            return str(values.one_of(*choices)(word))
        except InvalidValue as expected:
            raise InvalidValue(f"{expected}{suggest(str(word), choices)}") from None

    return kind


def duration(value: Any) -> float:
    """Parse seconds. A number keeps its type, so that a service's configuration file does not change."""
    return values.seconds(value) if isinstance(value, float) else values.duration(value)


def or_off(kind: Parser) -> Parser:
    """Return a parser that also reads off as 0."""
    return lambda value: 0 if values.is_off(value) else kind(value)


def calendar(value: Any) -> str:
    """Parse a schedule, and refuse the usual mistakes. Only systemd knows the whole syntax."""
    expected = 'a systemd calendar expression in quotes, such as "03:30", "Sun 01:10" or "*:0/15"'
    if not isinstance(value, (str, datetime.date)):
        raise InvalidValue(f"{expected}: without them, YAML reads 3:30 as 210")
    found = line(" ".join(str(value).split()))
    if len(found.split()) >= 5 or re.match("@[a-z]", found):
        raise InvalidValue(f"{expected}, not a crontab schedule")
    return found
