# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Parsers of ``mysql_ha_databases`` and ``mysql_ha_users``, whose keys are options of community.mysql. Pure."""

from __future__ import annotations

import hashlib
from typing import Any, Mapping

from . import values
from .nested_values import Entries, InvalidEntry, Record, Text, choice, line, suggest
from .values import InvalidValue

_SHA2, _NATIVE, _SOCKET = "caching_sha2_password", "mysql_native_password", "auth_socket"
_TLS_OPTIONS = ("SSL", "X509", "CIPHER", "ISSUER", "SUBJECT")
_LIMITS = ("MAX_QUERIES_PER_HOUR", "MAX_UPDATES_PER_HOUR", "MAX_CONNECTIONS_PER_HOUR", "MAX_USER_CONNECTIONS")


def _grants(value: Any) -> list[tuple[str, str]]:
    """Return pairs of an object and its privileges."""
    if isinstance(value, Mapping):
        return [(str(on), values.sql_names(granted)) for on, granted in value.items()]
    if isinstance(value, (list, tuple)):
        return [grant for entry in value for grant in _grants(entry)]
    parts = [entry.rpartition(":") for entry in values.strict_text(value).split("/")]
    if not all(on.strip() and granted.strip() for on, _colon, granted in parts):
        raise InvalidValue('objects with their privileges, each in quotes, such as ["shop.*:SELECT,INSERT", "a.b:ALL"]')
    return [(on.strip(), granted.strip()) for on, _colon, granted in parts]


def _privileges(value: Any) -> str:
    """Parse text, a mapping or a list. A list's entries for one object are merged: the module keeps only the last."""
    if values.not_set(value):
        return ""
    grants = _grants(value)
    if isinstance(value, (list, tuple)):
        grants = [(on, ",".join(granted for other, granted in grants if other == on)) for on in dict(grants)]
    return "/".join(f"{on}:{granted}" for on, granted in grants)


def _options(given: Mapping[Any, Any], known: tuple[str, ...]) -> dict[str, Any]:
    found = {str(key).strip().upper(): entry for key, entry in given.items()}
    for key in (key for key in found if key not in known):
        nearest = suggest(key, map(str.lower, known))
        raise InvalidEntry((), f"has the unknown key {key!r}{nearest}; it must be one of {', '.join(known)}")
    return found


def _tls_requirement(value: Any) -> Any:
    """Parse a mapping, or just SSL or X509. The module would read any unknown key as SSL."""
    if isinstance(value, str) and "=" in value:  # Ansible's notation of a mapping: key=value
        return value
    found = values.decode(value, "{")
    return _options(found if isinstance(found, Mapping) else {choice("ssl", "x509")(found): None}, _TLS_OPTIONS)


def _resource_limits(value: Any) -> dict[str, Any]:
    return Record(dict.fromkeys(_LIMITS, values.number(0)))(_options(values.mapping()(value), _LIMITS))


def _present(value: Any) -> str:
    if str(value).strip().lower() != "present":
        raise InvalidValue("present: no playbook drops a database")
    return "present"


def _database_name(value: Any) -> str:
    found = line(values.text(value))
    if len(found) > 64:
        raise InvalidValue("a name of at most 64 characters")
    return found


def _complete_user(given: dict[str, Any]) -> dict[str, Any]:
    user = {"host": "%", "state": "present", **given}
    if user.get("plugin") == _SOCKET:
        if "password" in user or user["host"] != "localhost":
            raise InvalidEntry((), f"({user['name']}) uses {_SOCKET}; it must be without a password, on host localhost")
    elif user["state"] == "present" and not user.get("password"):
        raise InvalidEntry((), f"({user['name']}) has no password; it must be a user with a name and a password")
    return user


def authentication(user: Mapping[str, Any], cluster: str) -> dict[str, str]:
    """Return the options of ``mysql_user`` with which MySQL receives only a hash, and the module can compare it."""
    plugin = user.get("plugin", _SHA2)
    if "password" not in user:
        return {"plugin": plugin} if plugin == _SOCKET else {}
    if plugin == _NATIVE:
        digest = hashlib.sha1(hashlib.sha1(user["password"].encode()).digest()).hexdigest()
        return {"plugin": plugin, "plugin_hash_string": f"*{digest.upper()}"}
    salt = hashlib.sha256(f"{cluster} {user['name']} {user['host']}".encode()).hexdigest()[:20]
    return {"plugin": plugin, "plugin_auth_string": user["password"], "salt": salt}


_DATABASE = {"name": Text(_database_name), "encoding": line, "collation": line, "state": _present}
_USER = {
    "name": Text(lambda value: line(values.user(value))),
    "host": Text(lambda value: line(values.text(value))),
    "password": Text(values.exact),
    "plugin": choice(_SHA2, _NATIVE, _SOCKET),
    "priv": _privileges,
    "append_privs": values.yes_no,
    "state": choice("present", "absent"),
    "tls_requires": _tls_requirement,
    "resource_limits": _resource_limits,
    "update_password": choice("always", "on_create"),
}
databases = Entries(Record(_DATABASE, ("name",), short="name"))
users = Entries(Record(_USER, ("name",), _complete_user))
