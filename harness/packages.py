"""Debian packages that tests, drills and benchmarks install on this machine, and their removal."""

from __future__ import annotations

import re
from collections.abc import Collection
from pathlib import Path

from harness.errors import HarnessError
from lab import apt
from lab.errors import LabError

RECORD = Path("/var/lib/mysql-ha-tests/installed-packages")
"""Shared by all checkouts, like the packages. Its times tell them from packages that a user installed again later."""


def install(*packages: str) -> None:
    try:
        new = apt.install(packages)
    except LabError as error:
        raise HarnessError(str(error)) from error
    RECORD.parent.mkdir(exist_ok=True)
    with RECORD.open("a") as record:
        record.writelines(f"{line}\n" for name, line in _installed().items() if name in new)


def removable() -> list[str]:
    """Return the packages that ``install`` added, unless they were replaced since or other packages need them."""
    recorded = RECORD.read_text().splitlines() if RECORD.exists() else []
    own = {name for name, line in _installed().items() if line in recorded}
    return sorted(own if _removed_with(own) <= own else (name for name in own if _removed_with([name]) <= own))


def remove(packages: Collection[str]) -> None:
    """Remove packages and keep their configuration. Unlike apt-get, dpkg never removes any other."""
    if packages:
        apt.run("dpkg", "--remove", *packages)


def _removed_with(packages: Collection[str]) -> set[str]:
    return set(re.findall(r"(?m)^(?:Remv|Inst) (\S+)", apt.run("apt-get", "--simulate", "remove", *packages)))


def _installed() -> dict[str, str]:
    """Return each installed package's line for the record."""
    fields = "${Package} ${Version} ${db-fsys:Last-Modified} ${db:Status-Status}\n"
    lines = apt.run("dpkg-query", "--show", f"--showformat={fields}").splitlines()
    return {line.split()[0]: line for line in lines if line.endswith(" installed")}
