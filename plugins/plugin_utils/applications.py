# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Parsers of ``mysql_ha_databases`` and ``mysql_ha_users``, whose keys are options of community.mysql. Pure."""

from __future__ import annotations

from typing import Any, Mapping

from . import values
from .values import InvalidValue


def _privileges(value: Any) -> Any:
    return value if isinstance(value, Mapping) else values.strict_text(value)


def _present(value: Any) -> str:
    if value != "present":
        raise InvalidValue("present: no playbook drops a database")
    return str(value)


_DATABASE = values.strict_mapping(name=values.text, encoding=values.text, collation=values.text, state=_present)
_USER = values.strict_mapping(
    name=values.user,
    host=values.text,
    password=values.exact,
    priv=_privileges,
    append_privs=values.yes_no,
    state=values.one_of("present", "absent"),
    tls_requires=lambda value: value,
    resource_limits=values.mapping(),
    update_password=values.one_of("always", "on_create"),
)


def databases(value: Any) -> list[dict[str, Any]]:
    """An entry may be just the name."""
    entries = values.list_of(lambda each: each if isinstance(each, Mapping) else {"name": each})(value)
    return [_DATABASE(each) for each in values.mappings("name")(entries)]


def users(value: Any) -> list[dict[str, Any]]:
    found = [{"host": "%", "state": "present", **_USER(each)} for each in values.mappings("name")(value)]
    for each in found:
        if not each["name"] or (each["state"] == "present" and not each.get("password")):
            raise InvalidValue(f"a list in which every user has a name and a password, unlike {each['name']!r}")
    return found
