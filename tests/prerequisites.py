# SPDX-License-Identifier: GPL-3.0-or-later
"""Everything that ``make test`` needs on this machine besides the lab. make installs it before pytest starts.

Tests get their programs from these functions, so a single test also works without make.
"""

from __future__ import annotations

import shutil
import stat
import subprocess
import sys
from pathlib import Path

from harness import packages, prometheus
from harness.errors import HarnessError
from lab import conda_forge
from lab.config import CHECKOUT
from lab.errors import LabError
from lab.progress import log_progress

PACKAGED = ("haproxy", "mydumper", "rclone", "zstd")
"""Programs in Debian packages of the same name."""
OLDEST_PYMYSQL = "1.0.2"


def _install_missing(*programs: str) -> None:
    if missing := [name for name in programs if not shutil.which(name)]:
        log_progress(f"installing {', '.join(missing)}")
        packages.install(*missing)


def program(name: str) -> str:
    assert name in PACKAGED, f"add {name} to PACKAGED"
    _install_missing(name)
    return str(shutil.which(name))


def s3_server() -> str:
    """Return an rclone that can serve S3: 1.65 or later, which few distributions have."""
    rclone = program("rclone")
    usage = subprocess.run([rclone, "serve", "s3", "--help"], capture_output=True, text=True, check=False).stdout
    return rclone if "`serve s3` implements" in usage else str(conda_forge.ensure("rclone", "rclone") / "bin/rclone")


def pymysql(release: str) -> Path:
    """Return a directory for PYTHONPATH with this release of PyMySQL."""
    directory = CHECKOUT / "build" / f"pymysql-{release}"
    if not (directory / ".complete").exists():
        options = ("-qq", "--upgrade", f"--target={directory}")
        subprocess.run([sys.executable, "-m", "pip", "install", *options, f"PyMySQL=={release}"], check=True)
        (directory / ".complete").touch()
    return directory


def main() -> None:
    if not (CHECKOUT / "plugins").stat().st_mode & stat.S_IROTH:
        log_progress("make test-extended reads this checkout as other users, and needs: chmod -R go+rX .")
    try:
        _install_missing(*PACKAGED)
        s3_server()
        prometheus.program("promtool")
        pymysql(OLDEST_PYMYSQL)
    except (HarnessError, LabError, subprocess.CalledProcessError) as error:
        raise SystemExit(f"cannot install the prerequisites of the tests: {error}") from error


if __name__ == "__main__":
    main()
