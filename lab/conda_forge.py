"""Programs from conda-forge, for those that Debian lacks. They are installed under ``build/`` on first use."""

from __future__ import annotations

import asyncio
from pathlib import Path

import rattler

from lab.config import CHECKOUT, SERIES_DIRECTORIES
from lab.errors import LabError
from lab.process import run
from lab.progress import log_progress


def ensure(name: str, *packages: str) -> Path:
    """Install the packages into ``build/NAME`` unless that is done, and return that directory."""
    prefix = CHECKOUT / "build" / name
    complete = prefix / ".complete"
    if not complete.exists():
        log_progress(f"installing {', '.join(packages)} from conda-forge")
        try:
            asyncio.run(_install(prefix, packages))
        except Exception as error:  # the library's errors have no other common base
            raise LabError(f"cannot install {name} from conda-forge: {error}; check the network") from error
        # The hosts run these programs as other users, whatever the umask is here.
        run(["chmod", "-R", "go+rX", str(prefix)], timeout=120, hint=f"remove {prefix}, and try again")
        complete.touch()
    return prefix


async def _install(prefix: Path, packages: tuple[str, ...]) -> None:
    records = await rattler.solve(["conda-forge"], packages, virtual_packages=rattler.VirtualPackage.detect())
    await rattler.install(records, prefix, show_progress=False)


def ensure_mysql(*directories: Path | None) -> None:
    """Install MySQL into those of the directories that LAB_MYSQLD or LAB_NEXT_MYSQLD named by a series."""
    for series, directory in SERIES_DIRECTORIES.items():
        if directory in directories:
            ensure(directory.name, f"mysql-server {series}.*", f"mysql-client {series}.*")
