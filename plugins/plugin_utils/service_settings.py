# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Apply the services' own validation to a host's variables, on the controller.

A service reports a line of its generated file. Here that line is traced back to the variable that produced it.
"""

from __future__ import annotations

import json
import re
import shutil
from typing import Any, Callable, Iterator, Mapping, Sequence

from ansible.utils.display import Display
from ansible.utils.vars import merge_hash

from ..module_utils.backup import keyring, retention
from ..module_utils.consistency import config as consistency_config
from ..module_utils.consistency.business import assertions
from ..module_utils.errors import HaError
from ..module_utils.manager import config as manager_config
from ..module_utils.programs import commands
from ..module_utils.services.config_file import Document, KeyPath
from .nested import CALENDARS
from .nested_values import format_place, format_value, suggest

Value = Callable[[str], Any]
"""Returns a variable of one host, parsed, or the role's default."""

_UNCHECKED = "unchecked"
"""Stands for accounts, which need no check here, and for the content of files on the host."""
_MISSING = object()


def check_manager(value: Value) -> Iterator[str]:
    """Yield the first error in the manager's configuration."""
    defaults, clusters = value("manager_cluster_defaults"), value("manager_clusters")
    base = {"user": _UNCHECKED, "replication": {}, "failure_timeout": value("mysql_ha_failure_timeout")}
    top = ("tick", "recoveries_at_once", "listen_address", "listen_port", "token", "tokens")
    data = {key: value(f"manager_{key}") for key in top}
    data["clusters"] = [merge_hash(merge_hash(base, defaults), each) for each in clusters]
    if address := value("manager_https_address"):
        port = value("manager_https_port")
        data["https"] = {"address": address, "port": port, "certificate": _UNCHECKED, "key": _UNCHECKED}
    for key in ("acknowledgement", "innodb_cluster", "max_failover_lag"):
        if key in defaults and all(each[key] != defaults[key] for each in data["clusters"]):
            Display().warning(
                f"manager_cluster_defaults.{key} has no effect, because every cluster has its own value. For the"
                f" inventory's cluster, set mysql_ha_{key}."
            )
    for place, why in _find_objection(manager_config.parse, data):
        origin = (f"manager_{place[0]}", *place[1:])
        if place[0] == "https":
            origin = (f"manager_https_{place[-1]}",)
        elif place[2:] and _find(clusters, place[1:]) is _MISSING:
            origin = ("manager_cluster_defaults", *place[2:])
        yield _describe(origin, format_value(place, _find(data, place)), why)


def check_consistency(value: Value) -> Iterator[str]:
    """Yield the errors of the scheduled consistency checks."""
    for index, run in enumerate(value("consistency_runs")):
        origin = ("mysql_ha_consistency_runs", index)
        yield from _check_calendar((*origin, "on_calendar"), run["on_calendar"])
        data = {
            **dict.fromkeys(("cluster", "run", "user", "admin_password"), _UNCHECKED),
            **{key: value(f"consistency_{key}") for key in ("members", "include", "exclude", "keep")},
            "assertions": value("consistency_assertions") if "business" in run["modes"] else [],
            **{key: entry for key, entry in run.items() if key not in ("name", "on_calendar")},
            "limits": {**value("consistency_limits"), **run.get("limits", {})},
        }
        name = format_place((*origin, "assertions")) if "assertions" in run else "mysql_ha_consistency_assertions"
        errors = list(check_assertions(name, data["assertions"]))
        yield from errors
        for place, why in () if errors else _find_objection(consistency_config.parse, data):
            is_own = _find(run, place) is not _MISSING
            where = (*origin, *place) if is_own else (f"consistency_{place[0]}", *place[1:])
            yield _describe(where, format_value(place, _find(data, place)), why)


def check_shared_assertions(value: Value) -> Iterator[str]:
    return check_assertions("mysql_ha_consistency_assertions", value("mysql_ha_consistency_assertions"))


def check_assertions(name: str, entries: Sequence[Any]) -> Iterator[str]:
    try:
        if entries:
            assertions.parse(entries)
    except HaError as error:
        yield f"{name} is invalid: {error.message}. {error.next_step}"


def check_backup(value: Value) -> Iterator[str]:
    """Yield the errors of the backup schedules, the retention and the keys."""
    for name in CALENDARS:
        if (name, value(name)) != ("backup_verification_on_calendar", "after_backup"):
            yield from _check_calendar((name,), value(name))
    for index, full in enumerate(value("backup_fulls")):
        yield from _check_calendar(("backup_fulls", index, "on_calendar"), full["on_calendar"])
        source = full.get("source")
        if source and source not in (members := [each["name"] for each in value("backup_members")]):
            Display().warning(
                f"backup_fulls[{index}].source is {source!r}{suggest(source, members)}, which is no member, so that"
                f" backup will fail. Use one of {', '.join(members)}, or remove the key."
            )
    rules = ("keep_fulls", "keep_days", "promise_days", "keep_weekly", "keep_monthly", "keep_yearly")
    given = {f"backup_{rule}": value(f"backup_{rule}") for rule in rules}
    negative = [f"{name} is {count}; it must be 0 or more." for name, count in given.items() if count < 0]
    yield from negative
    for reason in () if negative else retention.policy_errors(retention.Policy(*given.values())):
        yield re.sub("|".join(rules), r"backup_\g<0>", f"The backups have an {reason.message}. {reason.next_step}")
    keys = {f"mysql_ha_backup_old_keys[{index}]": key for index, key in enumerate(value("mysql_ha_backup_old_keys"))}
    for name, key in {"mysql_ha_backup_key": value("mysql_ha_backup_key"), **keys}.items():
        if key and keyring.parse_key(key) is None:
            yield (
                f"{name} is not {keyring.KEY_SIZE} bytes in base64. Compare it with your copy of the key: 44"
                " characters, the last one is '='. A first key comes from: openssl rand -base64 32"
            )
    if value("backup_fulls") and value("backup_verification_on_calendar"):
        entries = value("backup_verification_assertions")
        is_shared = entries == value("mysql_ha_consistency_assertions")
        yield from check_assertions(
            f"{'mysql_ha_consistency' if is_shared else 'backup_verification'}_assertions", entries
        )


def _check_calendar(origin: KeyPath, expression: str) -> Iterator[str]:
    """Yield an error if the controller's systemd rejects a calendar expression. Without systemd, check nothing.

    The time zone is left out: the host checks the expression again, with the time zones that it knows.
    """
    program = shutil.which("systemd-analyze")
    if not (program and expression):
        return
    without_zone = re.sub(r" [A-Z][\w/+-]*$", "", expression)
    if "Failed to parse" in commands.run([program, "calendar", "--", without_zone], timeout=30).stderr:
        expected = 'it must be a systemd calendar expression, such as daily, "Sun 01:10" or "*:0/15"'
        yield _describe(origin, repr(str(expression)), expected)


def _find_objection(parse: Callable[[str, str], Any], data: Mapping[str, Any]) -> Iterator[tuple[KeyPath, str]]:
    """Yield the place and the reason if a service would refuse this configuration."""
    text = json.dumps(_without_files(data), indent=1, default=str)
    try:
        parse(text, "")
    except HaError as error:
        yield Document(text, "", "").place(error.evidence["line"]), error.message.partition(": ")[2]


def _without_files(data: Any) -> Any:
    """Replace each reference to a file with a secret, which is on the host."""
    if isinstance(data, list):
        return [_without_files(entry) for entry in data]
    if not isinstance(data, Mapping):
        return data
    found = {key: _without_files(entry) for key, entry in data.items()}
    for key in ("password", "admin_password", "token"):
        if found.pop(f"{key}_file", ""):
            found[key] = _UNCHECKED
    return found


def _find(data: Any, place: KeyPath) -> Any:
    try:
        for part in place:
            data = data[part]
    except (LookupError, TypeError):
        return _MISSING
    return data


def _describe(origin: KeyPath, shown: str, why: str) -> str:
    return f"{format_place(origin)} is {shown or 'invalid'}: {why}."


CHECKS = {
    "manager": check_manager,
    "consistency": check_consistency,
    "backup": check_backup,
    "assertions": check_shared_assertions,
}
