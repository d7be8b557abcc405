# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The rules for input that Ansible would ignore or misread without a word. Pure."""

from __future__ import annotations

import dataclasses
import enum
import re
from typing import Any, Iterable, Iterator, Mapping, NamedTuple, Sequence

from ansible.errors import AnsibleError
from ansible.parsing.splitter import split_args

from . import schema, spelling
from .values import has_unit, not_set
from .variables import VARIABLES, Read, value_of

IGNORE = "mysql_ha_ignore_variables"
_PERMISSIONS = [name for name, entry in schema.SHARED.items() if entry.get("one_run")]
_SECRET = re.compile(r"(password|secret|token|key)s?$")


class Severity(enum.IntEnum):
    """Which playbooks a finding stops. The others warn of it."""

    STOPS_VALIDATE = 1
    STOPS_GUARDED = 2
    STOPS_ALL = 3


class Finding(NamedTuple):
    severity: Severity
    message: str


@dataclasses.dataclass(frozen=True)
class Input:
    """What the user has given to one run.

    ``run`` holds the extra variables and those of an importing playbook, and ``inventory`` the others, by host. Neither
    is templated; ``readers`` template a variable, by host. ``arguments`` are those of ``-e`` in the form name=value.
    """

    run: Mapping[str, Any]
    inventory: Mapping[str, Mapping[str, Any]]
    readers: Mapping[str, Read]
    arguments: Sequence[str] = ()
    groups: Sequence[str] = ()

    def list_hosts(self, name: str) -> list[str]:
        """Return the hosts for which the variable is set."""
        return [host for host, own in self.inventory.items() if name in own or name in self.run]

    def locate(self, name: str) -> str:
        """Return the name with the place where it is set."""
        if name in self.run:
            return f"{name} (given for this run)"
        return f"{name} (in the inventory, for {join_hosts(self.list_hosts(name))})"

    def parse(self, name: str) -> Iterator[Any]:
        """Yield the valid values that are set for a variable. An invalid one is reported by the task that needs it."""
        for host in self.list_hosts(name):
            try:
                yield value_of(name, self.readers[host])
            except AnsibleError:
                continue

    def is_in_effect(self, name: str) -> bool:
        return any(value != VARIABLES[name].default for value in self.parse(name))


def join_hosts(hosts: Sequence[str]) -> str:
    return ", ".join(hosts[:3]) + (f" and {len(hosts) - 3} more" if hosts[3:] else "")


def choose_threshold(playbook: str, given: Input) -> Severity:
    """Return the lowest severity that stops this run. With a permission or a new primary, any playbook is guarded."""
    if playbook == "validate":
        return Severity.STOPS_VALIDATE
    is_risky = any(name in given.run and given.is_in_effect(name) for name in (*_PERMISSIONS, "mysql_ha_primary"))
    return Severity.STOPS_GUARDED if is_risky or schema.PLAYBOOKS[playbook].get("guarded") else Severity.STOPS_ALL


def find_all(playbook: str, given: Input) -> list[Finding]:
    """Return the findings of all rules."""
    entry = schema.PLAYBOOKS[playbook]
    ignored = {name for names in given.parse(IGNORE) for name in names}
    typed = {word.partition("=")[0] for argument in given.arguments for word in split_args(argument)}
    split = [finding for argument in given.arguments for finding in _find_split_values(argument)]
    return [
        *(split or _find_invalid_values(given, {*typed, *entry.get("survey", ())})),
        *_find_unconvertible_units(given),
        *_find_unknown_names(given, ignored),
        *_find_missed_targets(given, entry, typed, ignored),
        *_find_empty_targets(given, entry, entry.get("targets", ())),
        *_find_empty_targets(given, entry, typed & {"mysql_ha_hosts"}),
        *_find_standing_permissions(given),
        *_find_misspelt_groups(given, ignored),
    ]


def _advise_ignoring(name: str) -> str:
    return f"If it is intended, add it to this comma-separated list: -e {IGNORE}={name}"


def _find_unknown_names(given: Input, ignored: set[str]) -> Iterator[Finding]:
    names = {str(name) for scope in (given.run, *given.inventory.values()) for name in scope}
    matches = {name: match for name in sorted(names - ignored) if (match := spelling.find_match(name))}
    used = set(_list_references([given.run, given.inventory])) if matches else set()
    for name, match in matches.items():
        has_prefix = name.startswith(schema.PREFIX)
        if name in used or (not has_prefix and name not in given.run and match.name in names):
            continue
        # A name that is given for one run is meant to have an effect on it, unless it comes with a whole vault.
        stops = match.likely or (name in given.run and not _SECRET.search(name))
        hint = f"Did you mean {match.name}?" if match.likely else f"The nearest name is {match.name}."
        yield Finding(
            Severity.STOPS_GUARDED if stops else Severity.STOPS_VALIDATE,
            f"{given.locate(name)} is not a variable of this collection. {hint} {_advise_ignoring(name)}",
        )


def _list_references(value: Any) -> Iterator[str]:
    """Yield the names in templates. A variable that another one reads is the user's own, and has an effect."""
    if isinstance(value, str) and ("{{" in value or "{%" in value):
        yield from re.findall(r"\w+", value)
    elif isinstance(value, (dict, list)):
        for entry in value.values() if isinstance(value, dict) else value:
            yield from _list_references(entry)


def _find_missed_targets(given: Input, playbook: schema.Entry, typed: set[str], ignored: set[str]) -> Iterator[Finding]:
    """Yield a finding for each variable that was probably meant to set the playbook's target, but has no effect.

    It is either the target's variable without its prefix, or a variable of another playbook.
    """
    targets = playbook.get("targets", ())
    for name in sorted(set(map(str, given.run)) - ignored):
        stem = name.removeprefix("mysql_")
        meant = spelling.GUESSES.get(stem, schema.PREFIX + stem)
        if name in typed and name in playbook.get("ignores", ()):
            hint = f"Its target is set by {' or '.join(targets)}."
        elif meant in targets and not any(map(given.list_hosts, targets)):
            hint = f"Did you mean {meant}?"
        else:
            continue
        yield Finding(
            Severity.STOPS_GUARDED,
            f"{given.locate(name)} has no effect on this playbook. {hint} {_advise_ignoring(name)}",
        )


def _find_empty_targets(given: Input, playbook: schema.Entry, targets: Iterable[str]) -> Iterator[Finding]:
    # AWX passes on the questions that were left unanswered.
    optional = playbook.get("survey", ()) if {"awx_job_id", "tower_job_id"} & set(given.run) else ()
    if any(map(given.is_in_effect, targets)):
        return
    for name in targets:
        if name not in optional and any(_is_empty(name, given.readers[host]) for host in given.list_hosts(name)):
            default = VARIABLES[name].default
            yield Finding(
                Severity.STOPS_GUARDED,
                f"{given.locate(name)} is empty, perhaps because of an unset shell variable. Give it a value, or leave"
                f" it out to run {f'with its default, {default}' if default else 'without a target'}.",
            )


def _is_empty(name: str, read: Read) -> bool:
    try:
        return not_set(read(name))
    except AnsibleError:
        return False  # Its template may be defined only on the host that uses it.


def _find_standing_permissions(given: Input) -> Iterator[Finding]:
    for name in _PERMISSIONS:
        if name not in given.run and given.is_in_effect(name):
            yield Finding(
                Severity.STOPS_VALIDATE,
                f"{given.locate(name)} is a permission for one run, but there it applies to every run. Remove it, and"
                " pass it with -e when you need it.",
            )


def _find_split_values(argument: str) -> Iterator[Finding]:
    """Find the words of one ``-e`` that belong to no variable. Any of them may be part of a secret."""
    assignments: list[list[str]] = []
    for word in split_args(argument):
        if "=" in word[1:] or not assignments:
            assignments.append([])
        assignments[-1] += [word] if word.strip() else []
    for first, *rest in filter(None, assignments):
        name, equals, value = first.partition("=")
        if not equals:
            shown = first if re.fullmatch(rf"{schema.PREFIX}\w+:?|.*[.](ya?ml|json)", first) else "..."
            yield Finding(
                Severity.STOPS_GUARDED,
                f"-e {shown} sets no variable. Write -e name=value, without spaces around the =, or -e @FILE.",
            )
        elif joined := re.search(rf"[,;]({schema.PREFIX}\w+)=", value):
            yield Finding(Severity.STOPS_ALL, f"{joined[1]} became part of the value of {name}. Give each its own -e.")
        elif rest and name in schema.list_names():
            whole = " ".join([value, *rest]) if name in VARIABLES and not VARIABLES[name].secret else "..."
            yield Finding(
                Severity.STOPS_ALL,
                f"Ansible has cut {name} at its first space. Quote a value with spaces twice: -e \"{name}='{whole}'\"",
            )


def _find_invalid_values(given: Input, names: set[str]) -> Iterator[Finding]:
    """Parse this run's arguments. The inventory is left to the roles: a bad backup setting must not stop a failover."""
    for name in sorted(names & set(given.run) & set(VARIABLES)):
        if not any(_list_references(given.run[name])):
            try:
                value_of(name, given.readers[min(given.readers)], optional=True)
            except AnsibleError as error:
                yield Finding(Severity.STOPS_ALL, str(error))


def _find_unconvertible_units(given: Input) -> Iterator[Finding]:
    """Yield a finding for each numeric role variable that is given with a unit as an extra variable.

    The playbooks convert a role variable's unit by setting a fact, which an extra variable overrides.
    """
    for name in sorted(schema.ROLE_NUMBERS.intersection(given.run)):
        read = given.readers[min(given.readers)]
        try:
            number = value_of(name, read)
        except AnsibleError:
            continue  # Its role reports that.
        if has_unit(read(name)):
            yield Finding(
                Severity.STOPS_ALL,
                f"{given.locate(name)} is {read(name)!r}, but Ansible requires a plain number there. Write"
                f" {name}={number}, or set it in the inventory.",
            )


def _find_misspelt_groups(given: Input, ignored: set[str]) -> Iterator[Finding]:
    defaults = {name: entry["default"] for name, entry in schema.SHARED.items() if entry["type"] == "host_pattern"}
    for name, default in defaults.items():
        if default in given.groups or given.list_hosts(name):
            continue
        for group in sorted(set(given.groups) - ignored):
            if spelling.is_one_edit(group.lower(), default) or group in (f"{default}es", f"{default}_hosts"):
                yield Finding(
                    Severity.STOPS_VALIDATE,
                    f"The group {group} is not used. Rename it to {default}, or set {name}={group}."
                    f" {_advise_ignoring(group)}",
                )
