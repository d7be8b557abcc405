# SPDX-License-Identifier: GPL-3.0-or-later
"""Run ``make demo`` and ``make test`` as on a machine that has never run them: make test-fresh."""

from __future__ import annotations

import argparse
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from harness import packages
from lab.config import CHECKOUT
from lab.errors import LabError
from tests.prerequisites import PACKAGED


def run_in_clone(directory: Path) -> int:
    """Test a clone of HEAD with empty caches, and remove its lab. The clone is kept after a failure."""
    clone = directory / "clone"
    subprocess.run(["git", "clone", "--quiet", CHECKOUT, clone], check=True)
    environment = {
        "RELEASED_DATA": str(CHECKOUT.parent / "shared/released"),
        **os.environ,
        **{name: str(directory / "cache" / name) for name in ("XDG_CACHE_HOME", "PIP_CACHE_DIR", "RATTLER_CACHE_DIR")},
        # A lab of its own, whichever one the caller has selected.
        "LAB_NAME": f"fresh-{os.getpid()}",
        "LAB_STATE_DIR": "build/lab",
        "MAKEFLAGS": "",
        "MAKELEVEL": "0",
    }
    try:
        status = subprocess.call(["sh", "-c", "make demo && make test"], cwd=clone, env=environment)
    finally:
        subprocess.run(["make", "lab-down"], cwd=clone, env=environment, stdout=subprocess.DEVNULL, check=True)
    if status:
        print(f"The clone is kept in {clone}")
    else:
        shutil.rmtree(directory)
    return status


def main() -> int:
    parser = argparse.ArgumentParser(prog="make test-fresh", description=__doc__)
    parser.add_argument("--list", action="store_true", help="show the packages to remove, and change nothing")
    options = parser.parse_args()
    try:
        own = packages.removable()
        print("Installed by the tests, to be removed:", *(own or ["none"]), flush=True)
        if kept := [name for name in PACKAGED if name not in own and shutil.which(name)]:
            print("Kept, so their installation is not tested:", *kept, flush=True)
        if options.list:
            return 0
        packages.remove(own)
    except LabError as error:
        raise SystemExit(str(error)) from error
    directory = Path(tempfile.mkdtemp(prefix="mysql-ha-fresh-"))
    directory.chmod(0o755)  # some tests run the library as another user
    return run_in_clone(directory)


if __name__ == "__main__":
    sys.exit(main())
