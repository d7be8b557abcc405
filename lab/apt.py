"""The package manager of this machine, which other processes may be using."""

from __future__ import annotations

import contextlib
import os
import re
import subprocess
import time
from collections.abc import Sequence
from pathlib import Path

from lab.errors import LabError
from lab.progress import log_progress

TIMEOUT = 600.0
_LOCKED = re.compile("Could not get lock.*|.*lock.* by another process.*")


def run(*command: str, directory: Path | None = None) -> str:
    """Run apt-get or dpkg once its locks are free, and return its output. An error includes that output.

    DPkg::Lock::Timeout would not wait for the locks of the package lists and of the download directory.
    """
    environment = {**os.environ, "DEBIAN_FRONTEND": "noninteractive", "LC_ALL": "C"}
    ends, has_waited = time.monotonic() + TIMEOUT, False
    while True:
        try:
            done = subprocess.run(
                command,
                cwd=directory,
                env=environment,
                input="",
                capture_output=True,
                text=True,
                timeout=TIMEOUT,
                check=False,
            )
        except (OSError, subprocess.TimeoutExpired) as error:
            raise LabError(f"{' '.join(command)} failed: {error}") from error
        if not done.returncode:
            return done.stdout
        locked = _LOCKED.search(done.stderr)
        if not locked or time.monotonic() > ends:
            raise LabError(f"{' '.join(command)} failed ({done.returncode}):\n{done.stdout[-2000:]}{done.stderr}")
        if not has_waited:
            log_progress(f"waiting for the package manager: {locked[0]}")
        has_waited = True
        time.sleep(0.5)


def update() -> None:
    """Refresh the package lists. A repository that fails may be one that nothing here needs."""
    try:
        run("apt-get", "update", "-q")
    except LabError as error:
        log_progress(f"continuing with the available package lists: {error}")


def install(packages: Sequence[str]) -> list[str]:
    """Install packages without removing any. Return those that are new, including dependencies."""
    if os.geteuid() != 0:
        raise LabError(f"cannot install {' '.join(packages)} without root; install that manually and run this again")
    update()
    output = run("apt-get", "install", "-y", "-q", "--no-install-recommends", "--no-remove", *packages)
    new = re.search(r"NEW packages will be installed:\n((?: .*\n)+)", output)
    return new[1].split() if new else []


def download(alternatives: Sequence[str], directory: Path) -> None:
    """Download the first of these packages that exists."""
    update()
    for package in alternatives[:-1]:
        with contextlib.suppress(LabError):
            run("apt-get", "download", package, directory=directory)
            return
    run("apt-get", "download", alternatives[-1], directory=directory)
