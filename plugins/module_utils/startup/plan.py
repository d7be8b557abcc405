# SPDX-License-Identifier: BSD-2-Clause
"""Compare the options with which mysqld would start with those that the collection needs. Pure."""

from __future__ import annotations

import dataclasses
import posixpath
import re
from typing import Iterable, Iterator, Mapping, NamedTuple, Sequence

from ..server.settings import MUST_NOT_PERSIST, REQUIRED_DEFAULTS, SETTINGS, SYNC_RELAY_LOG, normal

PERSISTED = "SET PERSIST"
UNSET = "(unset)"

_PLUGINS = "plugin_load_add"
_LOGS = ("log_bin", "relay_log")
_REQUIRED = {
    **{each.name: each.expected for each in SETTINGS if each.safety and not each.optional and each.name not in _LOGS},
    "read_only": "ON",
    "super_read_only": "ON",
}
"""Required whatever the collection's option file says, since that can be edited too."""
_RULES = {each.name: each for each in (*SETTINGS, *REQUIRED_DEFAULTS)}
_BLOCKING = {*_REQUIRED, *_LOGS, "datadir", "binlog_format"}
_NAMED_SKIP = ("skip_replica_start", "skip_name_resolve", "skip_grant_tables", "skip_networking")
_UNWANTED = re.compile(r"(replicate|binlog)_(wild_)?(do|ignore|rewrite)_(db|table)|skip_grant_tables|skip_networking")


class Option(NamedTuple):
    """One option of mysqld, with the place where it is set.

    :param source: a file, the unit, or ``PERSISTED``.
    """

    name: str
    value: str
    source: str


@dataclasses.dataclass(frozen=True)
class Difference:
    """An option whose value at the next start would differ from the expected value.

    :param blocks: mysqld must not start with this value.
    :param tuning: no guarantee depends on the option, so it may be overridden.
    """

    option: Option
    expected: str
    blocks: bool = False
    tuning: bool = False

    def __str__(self) -> str:
        name, value, source = self.option
        # An option of server_settings may hold a secret.
        change = "would change" if self.tuning else f"would be {value}, not {self.expected}"
        return f"{name} {change}" + (f" ({source})" if source else "")


def parse_option(text: str, source: str) -> Option:
    """Return ``name`` or ``name=value`` under the current name of its variable, without prefixes."""
    name, equals, value = text.partition("=")
    name = name.lower().replace("-", "_").replace("slave", "replica").replace("master", "source").removeprefix("loose_")
    prefix, _separator, rest = name.partition("_")
    if prefix in ("skip", "disable", "enable") and name not in _NAMED_SKIP:
        return Option(rest, "ON" if (prefix == "enable") != (value == "0") else "OFF", source)
    return Option(name, value if equals else "ON", source)


def parse_arguments(words: Sequence[str], source: str) -> list[Option]:
    """Return the long options of a command line. A value may be a word of its own."""
    pairs = ((word[2:], after) for word, after in zip(words, (*words[1:], "-")) if word.startswith("--"))
    return [
        parse_option(word if "=" in word or after[:1] == "-" else f"{word}={after}", source) for word, after in pairs
    ]


def last_values(options: Iterable[Option]) -> dict[str, str]:
    return {each.name: each.value for each in options}


def log_path(datadir: str, value: str) -> str:
    """Return the base name of a log's files. mysqld drops an extension."""
    return posixpath.normpath(posixpath.join(datadir, posixpath.splitext(value)[0]))


def compare(ours: Sequence[Option], effective: Sequence[Option]) -> list[Difference]:
    """Return the differences, blocking ones first. Both arguments are in the order in which mysqld reads them."""
    wanted = {**last_values(ours), **_REQUIRED}
    if wanted.get("log_bin", "OFF") == "OFF":
        wanted["log_bin"] = "ON"
    actual = {each.name: each for each in effective}
    found = list(_unloaded_plugins(effective))
    for name in dict.fromkeys((*_REQUIRED, *wanted, *actual)):
        option, rule = actual.get(name, Option(name, UNSET, "")), _RULES.get(name)
        if name in _REQUIRED or name in _LOGS or (name in wanted and rule is None):
            expected = wanted.get(name, option.value)
            if name != _PLUGINS and not _is_same(name, option.value, expected, wanted.get("datadir", "")):
                blocks = name in _BLOCKING or (name, expected) == (SYNC_RELAY_LOG.name, SYNC_RELAY_LOG.expected)
                found.append(Difference(option, expected, blocks, not blocks and name not in MUST_NOT_PERSIST))
        elif rule is not None:
            if name in actual and not _holds(name, option.value):
                found.append(Difference(option, rule.expected, name in _BLOCKING, not rule.safety))
        elif _UNWANTED.fullmatch(name) and normal(option.value) not in ("", "0"):
            found.append(Difference(option, UNSET))
    return sorted(found, key=lambda each: not each.blocks)


def _is_same(name: str, value: str, expected: str, datadir: str = "") -> bool:
    if name in _LOGS:
        return log_path(datadir, value) == log_path(datadir, expected)
    if name == "datadir":
        return posixpath.normpath(value) == posixpath.normpath(expected)
    return normal(value).upper() == normal(expected).upper()


def _holds(name: str, value: str) -> bool:
    try:
        return _RULES[name].holds(normal(value))
    except ValueError:
        return False


def _unloaded_plugins(effective: Sequence[Option]) -> Iterator[Difference]:
    """Yield a difference for each ``plugin_load`` that would keep the semi-sync source plugin from loading.

    ``plugin_load`` discards every ``plugin_load_add`` before it.
    """
    for position, option in enumerate(effective):
        if option.name == "plugin_load" and not any("semisync_source" in each.value for each in effective[position:]):
            yield Difference(option, UNSET)


def worth_a_warning(differences: Iterable[Difference], running: Mapping[str, str]) -> list[Difference]:
    """Leave out tuning that an operator has overridden on the running server too: a restart does not change that."""
    return [
        each
        for each in differences
        if not each.tuning or _is_same(each.option.name, running.get(each.option.name, UNSET), each.expected)
    ]
