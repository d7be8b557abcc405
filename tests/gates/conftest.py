"""Session-scoped working trees for the gates."""

from __future__ import annotations

import fcntl
import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest

from . import checkout_tools


@pytest.fixture(scope="session")
def workplace() -> Iterator[Path]:
    """Lock build/gates, because two sessions in the same checkout would delete each other's tree."""
    checkout_tools.WORK.mkdir(parents=True, exist_ok=True)
    with (checkout_tools.WORK / ".lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        checkout_tools.NO_SETTINGS.write_text("[defaults]\n")
        yield checkout_tools.WORK


@pytest.fixture(scope="session")
def tree(workplace: Path) -> Path:
    """A copy of the checkout as ``ansible_collections/lossless/mysql_ha``."""
    return checkout_tools.make_tree()


@pytest.fixture(scope="session")
def archive(tree: Path) -> Path:
    """The archive that ``ansible-galaxy collection build`` creates from the copy."""
    directory = checkout_tools.WORK / "archive"
    shutil.rmtree(directory, ignore_errors=True)
    checkout_tools.run(["ansible-galaxy", "collection", "build", tree, "--output-path", directory])
    (built,) = directory.glob("*.tar.gz")
    return built


@pytest.fixture(scope="session")
def installed(archive: Path) -> Path:
    """The archive, installed into an empty folder."""
    directory = checkout_tools.WORK / "installed"
    shutil.rmtree(directory, ignore_errors=True)
    checkout_tools.run(
        ["ansible-galaxy", "collection", "install", archive, "--collections-path", directory, "--no-deps"],
        environment={"ANSIBLE_COLLECTIONS_PATH": str(directory)},
    )
    return directory
