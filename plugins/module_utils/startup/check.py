# SPDX-License-Identifier: BSD-2-Clause
"""The settings check, installed as ``mysql-ha-settings``: fail if mysqld would start with unsafe settings.

mysqld's unit runs it before each start, and the playbooks before they stop a server for a restart.
"""

from __future__ import annotations

import argparse
import os
import sys
from typing import Optional, Sequence

from ..errors import HaError
from ..programs import commands
from . import persisted, unchecked_starts
from .effective import Installation, NextStart, prepare
from .plan import PERSISTED, Difference, log_path, parse_option
from .unit import WITHIN, read_unit

COMMAND = "mysql-ha-settings"
_LISTED = 3


def summarize(differences: Sequence[Difference]) -> str:
    more = len(differences) - _LISTED
    return "; ".join(map(str, differences[:_LISTED])) + (f"; and {more} more" if more > 0 else "")


def advise(differences: Sequence[Difference], installation: Installation, *, running: bool) -> str:
    """Return how to remove the differences. Pure."""
    sources, steps = {each.option.source for each in differences}, []
    if PERSISTED in sources:
        resets = "; ".join(f"RESET PERSIST {d.option.name}" for d in differences if d.option.source == PERSISTED)
        steps.append(f"Run {resets}" if running else f"Run {COMMAND} --reset-persisted")
    if sources - {PERSISTED, "", installation.config}:
        steps.append("Remove the option where it is set")
    if sources & {"", installation.config}:
        steps.append(
            f"Remove any override of option files or environment (systemctl cat {installation.unit}), and run the"
            " playbook lossless.mysql_ha.site"
        )
    return ". ".join(steps)


def installation_parser(description: str) -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(prog=COMMAND, description=description)
    parser.add_argument("--installation", nargs=4, required=True, help=argparse.SUPPRESS)
    return parser


def _is_running(unit: str) -> bool:
    shown = commands.run(["systemctl", "show", "--property=MainPID", "--value", "--", unit], timeout=WITHIN)
    return shown.stdout.strip() != "0"


def _reset_persisted(found: NextStart) -> None:
    names = {each.option.name for each in found.differences if each.blocks and each.option.source == PERSISTED}
    for name in persisted.remove(found.ours.get("datadir", ""), lambda name: parse_option(name, "").name in names):
        sys.stdout.write(f"removed {name} from {persisted.FILE}\n")


def _check(installation: Installation, *, starting: bool, reset: bool) -> list[str]:
    """Return why mysqld must not start, and what to do. Print all differences."""
    unit = read_unit(installation.unit, os.environ if starting else None)
    found, running = prepare(installation, unit), not starting and _is_running(installation.unit)
    if starting and "datadir" in found.ours:
        datadir = found.ours["datadir"]
        unchecked_starts.record_start(datadir, log_path(datadir, found.ours.get("log_bin", "")))
    if reset and not running:
        _reset_persisted(found)
        found = prepare(installation, unit)
    sys.stdout.writelines(f"{each}\n" for each in found.differences)
    blocking = [each for each in found.differences if each.blocks]
    if not blocking:
        return []
    return [f"mysqld must not start: {summarize(blocking)}.", f"{advise(blocking, installation, running=running)}."]


def main(arguments: Optional[Sequence[str]] = None) -> int:
    parser = installation_parser("Check the settings with which mysqld would start. Run it as root.")
    parser.add_argument("--starting", action="store_true", help=argparse.SUPPRESS)
    parser.add_argument(
        "--reset-persisted", action="store_true", help="remove the persisted values that keep mysqld from starting"
    )
    args = parser.parse_args(arguments)
    if os.geteuid():
        parser.error("only root can read all of mysqld's settings; use sudo")
    try:
        errors = _check(Installation(*args.installation), starting=args.starting, reset=args.reset_persisted)
    except (HaError, OSError) as error:
        errors = [f"cannot check the settings of mysqld: {error}"]
    # server/restart_loop.py passes lines with this prefix on to clients.
    sys.stderr.writelines(f"[ERROR] {line}\n" for line in errors)
    if not errors:
        sys.stdout.write("mysqld may start: the required settings are in effect\n")
    return int(bool(errors))


if __name__ == "__main__":
    raise SystemExit(main())
