# SPDX-License-Identifier: GPL-3.0-or-later
"""A short notation for layouts."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import Member
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology import layout as planner
from ansible_collections.lossless.mysql_ha.plugins.modules.mysql_layout_info import SPEC

ROLES: dict[str, dict[str, Any]] = {
    "": {},
    "never": {"never_promote": True},
    "read": {"acknowledges": False},
    "witness": {"witness": True},
}


def members(servers: str) -> tuple[Member, ...]:
    """Return db1, db2 and so on for ``city/zone`` or ``city/zone:role``, separated by spaces."""
    found = []
    for number, server in enumerate(servers.split(), 1):
        place, _colon, role = server.partition(":")
        city, _slash, zone = place.partition("/")
        found.append(Member(f"db{number}", f"10.0.0.{number}", zone=zone, city=city, **ROLES[role]))
    return tuple(found)


def layout(servers: str | Sequence[Member], k: int = 1, **options: Any) -> planner.Layout:
    """Build a layout as the module does, with its defaults."""
    defaults = {name: option.get("default") for name, option in SPEC.items()}
    given = members(servers) if isinstance(servers, str) else servers
    return planner.build_layout({**defaults, "servers": [vars(m) for m in given], "acknowledgements": k, **options})


def loss(planned: planner.Layout, place: str, primary: str = "db1") -> planner.Loss:
    """Return the effect of losing a place such as ``zone one/a``."""
    level, name = place.split()
    (found,) = (x for x in planner.losses(planned, level) if (x.place.name, x.primary) == (name, primary))
    return found
