# SPDX-License-Identifier: BSD-2-Clause
"""Keep unattended upgrades from restarting mysqld, which they would do on all members at about the same time.

A file records the holds that the collection has set, so that it never releases one of the operator's.
"""

from __future__ import annotations

import os
from typing import NamedTuple, Sequence

from .package_managers import Apt, Manager, Update, read_lines, write_lines

HELD, RELEASED, ABSENT = STATES = ("held", "released", "absent")
RECORD = "/etc/lossless-mysql-ha/held-packages"
WATCHED = (RECORD, "/var/lib/dpkg/status", "/var/lib/apt/lists")
"""A change of these paths may change the pending updates."""
NEEDRESTART = "/etc/needrestart/conf.d/lossless-mysql-ha.conf"
_NO_RESTART = (
    "# Written by the role lossless.mysql_ha.server. After a library update, run the playbook rolling_restart.",
    r"$nrconf{override_rc}{qr(^(mysql|lossless-mysql-ha-.+)\.service$)} = 0;",
)


class Result(NamedTuple):
    """The state of the holds on the MySQL server's packages, and whether it was changed.

    :param packages: the server's packages.
    :param foreign: the server's packages that the operator holds, rather than the collection.
    """

    changed: bool
    held: bool
    packages: list[str]
    foreign: list[str]
    updates: list[Update]


def converge(manager: Manager, state: str, *, same_series: bool = False, dry: bool = False) -> Result:
    """Hold or release the server's packages.

    :param same_series: refresh the index, and keep the holds if it offers another release series.
    :raises HaError: ``package_manager_failed``, ``file_error``.
    """
    packages, recorded = manager.find_server_packages(), set(read_lines(RECORD))
    if same_series and packages and not dry:
        manager.refresh()
    updates = manager.find_updates(packages) if packages else []
    held = manager.find_held([*packages, *recorded])
    own, foreign = held & recorded, held - recorded
    holds = state == HELD or (same_series and any(each.changes_series for each in updates))
    wanted = set(packages) - foreign if holds else set()
    if not dry:
        # In this order, an interruption leaves no hold unrecorded.
        if own - wanted:
            manager.release(sorted(own - wanted))
        if wanted != recorded:
            write_lines(RECORD, sorted(wanted))
        if wanted - own:
            manager.hold(sorted(wanted - own))
    configured = isinstance(manager, Apt) and _configure_needrestart(state, dry=dry)
    return Result(configured or wanted != own, holds, packages, sorted(foreign), updates)


def _configure_needrestart(state: str, *, dry: bool) -> bool:
    """Exempt the services from needrestart, which restarts them after the update of any library that they use."""
    if state != ABSENT:
        return write_lines(NEEDRESTART, _NO_RESTART, dry=dry)
    exists = os.path.exists(NEEDRESTART)
    if exists and not dry:
        os.unlink(NEEDRESTART)
    return exists


def find_held_back(manager: Manager) -> list[Update]:
    """Return the updates that wait because of the collection's holds."""
    recorded = read_lines(RECORD)
    return manager.find_updates(recorded) if recorded else []


def describe(updates: Sequence[Update]) -> str:
    """Name the server's update, and how to install it."""
    update = min(updates, key=lambda each: ("-server" not in each.name, each.name))
    option = " with mysql_ha_upgrade_series" if update.changes_series else ""
    return (
        f"{update.name} is held at {update.installed}, and {update.available} is available. Run the playbook"
        f" lossless.mysql_ha.upgrade{option}"
    )
