"""An earlier release of the collection, exported from Git."""

from __future__ import annotations

import subprocess
from pathlib import Path

from harness.errors import HarnessError
from lab.config import CHECKOUT

PREVIOUS, PREVIOUS_VERSION = "02e7e171", "0.2.0"


def export(commit: str, collections: Path) -> Path:
    """Install the commit below a collections path, and return the collection's directory.

    :raises HarnessError: the checkout lacks the commit.
    """
    tree = collections / "ansible_collections" / "lossless" / "mysql_ha"
    tree.mkdir(parents=True, exist_ok=True)
    exported = subprocess.run(["git", "-C", str(CHECKOUT), "archive", commit], capture_output=True, check=False)
    if exported.returncode:
        raise HarnessError(f"this needs a Git clone with the commit {commit}: {exported.stderr.decode().strip()}")
    subprocess.run(["tar", "-x", "-C", str(tree)], input=exported.stdout, check=True)
    return tree
