# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The collection's variables, with the parser and the default of each.

``schema.yml`` defines them. Roles and playbooks read them only through the ``value`` lookup, so that
every notation of a value means the same everywhere.

A role's variables are those of its argument specification. Ansible validates them against it, but discards the
converted values.
"""

from __future__ import annotations

import base64
import dataclasses
import functools
import hmac
import re
from pathlib import Path
from typing import Any, Callable, Mapping

from ansible.errors import AnsibleLookupError
from ansible.module_utils.common.yaml import yaml_load
from ansible.utils.display import Display

from ..module_utils import detection
from . import schema, values, weak_secrets
from .ansible_versions import decrypt, read_host_variable
from .nested import ROLE_KINDS
from .nested_values import InvalidEntry, find_doubts
from .values import InvalidValue, Parser
from .variable_types import build_parser

Read = Callable[[str], Any]
"""Returns the raw value of a variable, or None if it is not set."""


@dataclasses.dataclass(frozen=True)
class Variable:
    """The definition of a variable.

    ``kind`` parses the value. ``instead`` lists the fallback variables that are read, before ``default``, when this one
    is not set. A ``secret`` value is never shown. A ``default`` that depends on other variables is a function of
    ``Read``. A ``derived`` password defaults to one computed from ``mysql_ha_secret``.
    """

    kind: Parser
    default: Any = ""
    instead: tuple[str, ...] = ()
    secret: bool = False
    derived: bool = False


_NO_DEFAULT = object()
WRITE_PORT = 3307
BACKUP_KEY_FILE = "/etc/lossless-mysql-ha/backup.key"


def _default_write_port(read: Read) -> int:
    """Enable the write port where clients need it: without a VIP, or behind HAProxy."""
    named = not values.not_set(read("mysql_ha_haproxy_hosts"))
    haproxy = named or (read("groups") or {}).get(VARIABLES["mysql_ha_haproxy_hosts"].default)
    return WRITE_PORT if haproxy or not value_of("mysql_ha_vip_addresses", read) else 0


def _default_acknowledges(read: Read) -> bool:
    """Return whether a member is semi-synchronous by default, which it is unless it is a delayed replica."""
    return not value_of("mysql_ha_replication_delay", read)


def _default_address_bound(read: Read) -> int:
    """Return the default time, in milliseconds, within which the VIP leaves a host whose keeper is frozen.

    The kernel removes that VIP at most two seconds after the lease has expired.
    """
    return round(1000 * (detection.derive(value_of("mysql_ha_failure_timeout", read)).lease + 2))


def _default_key_file(read: Read) -> str:
    """Return the path under which a key from the vault is installed. Without a key, backups are not encrypted."""
    return BACKUP_KEY_FILE if value_of("mysql_ha_backup_key", read) else ""


_COMPUTED_DEFAULTS = {
    "backup_key_file": _default_key_file,
    "mysql_ha_acknowledges": _default_acknowledges,
    "mysql_ha_address_bound_ms": _default_address_bound,
    "mysql_ha_write_port": _default_write_port,
}


def _define(name: str, entry: schema.Entry) -> Variable:
    derived = bool(entry.get("derived"))
    default = _NO_DEFAULT if derived or entry.get("required") else entry.get("default", "")
    return Variable(
        build_parser(entry),
        _COMPUTED_DEFAULTS.get(name, default),
        instead=tuple(entry.get("instead", ())),
        secret=bool(entry.get("secret") or entry.get("hidden")),
        derived=derived,
    )


VARIABLES: Mapping[str, Variable] = {name: _define(name, entry) for name, entry in schema.SHARED.items()}
_WITH_UNITS = {name: Variable(build_parser(entry), _NO_DEFAULT) for name, entry in schema.ROLE_TYPES.items()}


def value_of(name: str, read: Read, host: str = "", optional: bool = False) -> Any:
    """Return the parsed value of a variable.

    :param host: the host whose variable it is, for the error message.
    :param optional: return an empty string for a password that is not set.
    """
    variable = VARIABLES.get(name) or _WITH_UNITS.get(name) or _role_variable(name)
    for source in (name, *variable.instead):
        found = read(source)
        # A role variable is undefined outside its role, and only a computed default is known there.
        if found is None and name not in VARIABLES and name not in _COMPUTED_DEFAULTS:
            break
        if values.not_set(found):
            continue
        if variable.secret and isinstance(found, int):
            Display().warning(f"{name} is a number. Write it in quotes: YAML changes a number that begins with 0.")
        # Ansible splits -e name=value at spaces and keeps the rest here. Without its zone, a time is hours off.
        if variable.kind is values.timestamp and (rest := read("_raw_params")):
            raise AnsibleLookupError(
                f"{name} is {found!r}, and {rest!r} on the command line belongs to no variable. Quote a value with"
                f" spaces twice: -e \"{name}='{found} {rest}'\""
            )
        try:
            parsed = variable.kind(found)
        except InvalidValue as expected:
            raise AnsibleLookupError(_invalid_value_message(source, variable, found, host, expected)) from None
        for doubt in find_doubts(variable.kind, found, (source,)):
            Display().warning(doubt)
        return parsed
    else:
        if variable.default is not _NO_DEFAULT:
            return variable.default(read) if callable(variable.default) else variable.default
    if name not in VARIABLES:
        raise AnsibleLookupError(f"{name} is empty. Set a value, or remove the variable to use its default.")
    if variable.derived and (secret := value_of("mysql_ha_secret", read, host)):
        return derive_password(secret, value_of("mysql_ha_cluster", read, host), name)
    if not optional:
        either = ", or mysql_ha_secret," if variable.derived else ""
        raise AnsibleLookupError(f"{name} is not set. Store it{either} in a vault; see docs/variables.md.")
    return ""


def derive_password(secret: str, cluster: str, name: str) -> str:
    """Return 32 characters of every class, for ``validate_password``. A change here would lock clusters out."""
    digest = hmac.digest(secret.encode(), f"{cluster}\n{name}".encode(), "sha256")
    return f"{base64.b32encode(digest).decode()[:28]}+aA1"


def task_value(name: str, variables: Mapping[str, Any], templar: Any, optional: bool = False) -> Any:
    """Return the parsed value of a variable of the current task, from a lookup's variables."""

    def read(one: str) -> Any:
        return decrypt(templar.template(variables[one])) if one in variables else None

    return value_of(name, read, str(variables.get("inventory_hostname") or ""), optional)


def host_value(name: str, host_vars: Mapping[str, Any], host: str) -> Any:
    """Return the parsed value of a variable of another host, from its ``hostvars``."""

    def read(one: str) -> Any:
        # ``hostvars.get`` is unusable here: it returns an undefined marker for a missing key.
        if one not in host_vars:
            return None
        return read_host_variable(host_vars, one, host)

    return value_of(name, read, host)


def _invalid_value_message(name: str, variable: Variable, found: Any, host: str, expected: InvalidValue) -> str:
    subject = f"{name} of {host}" if host else name
    if isinstance(expected, InvalidEntry):
        is_hidden = variable.secret or len(repr(found)) > 80
        return f"{subject} is {'invalid' if is_hidden else repr(found)}: {expected}."
    return f"{subject} is {'invalid' if variable.secret else repr(found)}; it must be {expected}."


# --- the variables of the roles --------------------------------------------------------------------------------------

_ROLES = Path(__file__).resolve().parents[2] / "roles"
_INHERITED = re.compile(r"{{ lookup\('lossless\.mysql_ha\.value', '(mysql_ha_\w+)'\) }}")
_FROM_INVENTORY = "{{ query('lossless.mysql_ha.members') }}"
_EMPTY: Mapping[str, Any] = {"str": "", "path": "", "list": [], "dict": {}}
_BY_TYPE: Mapping[str, Parser] = {
    "str": values.label,
    "path": values.path,
    "int": values.number(),
    "float": values.decimal,
    "bool": values.yes_no,
    "dict": values.mapping(),
}


@functools.cache
def role_variables(role: str) -> Mapping[str, Variable]:
    """Return a role's variables by name. One that defaults to a collection variable uses the same parser."""
    specification = yaml_load((_ROLES / role / "meta" / "argument_specs.yml").read_text(encoding="utf-8"))
    defaults = yaml_load((_ROLES / role / "defaults" / "main.yml").read_text(encoding="utf-8"))
    found = {}
    for name, option in specification["argument_specs"]["main"]["options"].items():
        if name in _WITH_UNITS:
            found[name] = _WITH_UNITS[name]
            continue
        default = str(defaults.get(name))
        same = _INHERITED.fullmatch(default)
        if name in ROLE_KINDS:
            kind = ROLE_KINDS[name]
        elif same or default == _FROM_INVENTORY:
            kind = VARIABLES[same[1] if same else "mysql_ha_members"].kind
        else:
            kind = _parser_for_option(option)
        secret = bool(option.get("no_log")) or "dict" in (option["type"], option.get("elements"))
        if_empty = _COMPUTED_DEFAULTS.get(name) or _EMPTY.get(option["type"], _NO_DEFAULT)
        found[name] = Variable(kind, if_empty, secret=secret)
    return found


def _parser_for_option(option: Mapping[str, Any]) -> Parser:
    if option["type"] == "list":
        return values.mappings() if option["elements"] == "dict" else values.list_of(values.text)
    return values.one_of(*option["choices"]) if "choices" in option else _BY_TYPE[option["type"]]


def _role_variable(name: str) -> Variable:
    role = next((path.name for path in _ROLES.iterdir() if name.startswith(f"{path.name}_")), "")
    if not (_ROLES / role / "meta").is_dir() or name not in role_variables(role):
        raise AnsibleLookupError(f"{name} is not a variable of this collection")
    return role_variables(role)[name]


def validation_errors(role: str, variables: Mapping[str, Any], templar: Any) -> list[str]:
    """Return an error message for each invalid value of a collection variable or a role variable.

    Another role's variable is skipped if it is a template, which may need values that only that role defines.
    A weak secret is valid, and gets a warning.
    """
    names = sorted(path.name for path in _ROLES.iterdir() if (path / "meta").is_dir())
    in_use = [each for each in names if each == role or any(name.startswith(f"{each}_") for name in variables)]
    roles = {each: role_variables(each) for each in in_use}
    others = [name for other, options in roles.items() if other != role for name in options]
    found = []
    for name in [*VARIABLES, *roles[role], *others]:
        if name not in variables or (name in others and templar.is_template(variables[name])):
            continue
        try:
            for warning in weak_secrets.find_warnings(name, task_value(name, variables, templar, optional=True)):
                Display().warning(warning)
        except AnsibleLookupError as error:
            # A role variable that defaults to an invalid collection variable was already reported with it.
            if not any(message in str(error) for message in found):
                found.append(str(error))
    return found or _timing_contradictions(variables, templar)


def _timing_contradictions(variables: Mapping[str, Any], templar: Any) -> list[str]:
    """Compare explicit durations with ``mysql_ha_failure_timeout``, if that is set."""

    def is_set(name: str) -> bool:
        return name in variables and not values.not_set(variables[name])

    if not is_set("mysql_ha_failure_timeout"):
        return []
    names = ("vip_lease", "vip_failover_notice", "vip_heartbeat_interval", "replication_heartbeat_period")
    given = {
        name: task_value(name, variables, templar)
        for name in (*names, "manager_tick", "mysql_ha_max_write_stall", "manager_cluster_defaults")
        if is_set(name)
    }
    thresholds = given.pop("manager_cluster_defaults", {}).get("thresholds")
    if isinstance(thresholds, Mapping):
        # The manager reports values of other types.
        given.update({name: value for name, value in thresholds.items() if isinstance(value, (int, float))})
    return detection.contradictions(task_value("mysql_ha_failure_timeout", variables, templar), given)
