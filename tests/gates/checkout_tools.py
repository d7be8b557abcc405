"""Helpers for the gates: list the checkout's files, copy them into a collection tree, and run a tool."""

from __future__ import annotations

import os
import shutil
import subprocess
from collections.abc import Mapping, Sequence
from pathlib import Path

import pytest

from lab import ansible_core

CHECKOUT = Path(__file__).resolve().parents[2]
WORK = CHECKOUT / "build" / "gates"
# Caches: the virtual environments that ansible-test makes, and whatever Ansible keeps in its home.
HOME = WORK / "home"
TREE = WORK / "tree" / "ansible_collections" / "lossless" / "mysql_ha"
NAME = "lossless.mysql_ha"
# An empty ansible.cfg, because users do not have this checkout's.
NO_SETTINGS = WORK / "ansible.cfg"


def files() -> list[Path]:
    """Return the tracked files and the untracked files that are not ignored, as sorted relative paths."""
    listed = subprocess.run(
        ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"],
        cwd=CHECKOUT,
        check=True,
        capture_output=True,
        text=True,
    ).stdout.split("\0")
    return sorted({Path(name) for name in listed if name and os.path.lexists(CHECKOUT / name)})


def make_tree() -> Path:
    """Copy the checkout to the path that ansible-test requires; it does not follow a symlink to a collection."""
    shutil.rmtree(TREE, ignore_errors=True)
    for name in files():
        target = TREE / name
        target.parent.mkdir(parents=True, exist_ok=True)
        shutil.copy2(CHECKOUT / name, target, follow_symlinks=False)
    # ansible-test lists files with git. Without its own repository the copy would be an ignored directory.
    subprocess.run(["git", "init", "-q", str(TREE)], check=True)
    return TREE


def tool(name: str) -> str:
    """Return the path of a program in the virtual environment that runs the tests."""
    path = Path(ansible_core.program(name))
    if not path.exists():
        pytest.fail(f"{name} is not in the virtual environment: check requirements-dev.txt", pytrace=False)
    return str(path)


def run(
    command: Sequence[str | Path],
    *,
    cwd: Path = CHECKOUT,
    environment: Mapping[str, str] | None = None,
    timeout: float = 600,
) -> str:
    """Run a program of the virtual environment and return its combined output. Fail the test with it on error."""
    arguments = [tool(str(command[0])), *map(str, command[1:])]
    done = subprocess.run(
        arguments,
        cwd=cwd,
        env=tool_environment(environment or {}),
        timeout=timeout,
        check=False,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
    )
    if done.returncode:
        pytest.fail(f"{' '.join(map(str, command))} exited with {done.returncode}:\n{done.stdout}", pytrace=False)
    return done.stdout


def tool_environment(additions: Mapping[str, str]) -> dict[str, str]:
    """Return a tool's environment: the copy is the only collection, and Ansible's home is under build/."""
    environment = {key: value for key, value in os.environ.items() if not key.startswith(("ANSIBLE_", "PYTHONPATH"))}
    environment.update(
        PATH=ansible_core.search_path(),
        ANSIBLE_COLLECTIONS_PATH=str(TREE.parents[2]),
        ANSIBLE_CONFIG=str(NO_SETTINGS),
        ANSIBLE_HOME=str(HOME / ".ansible"),
        ANSIBLE_NOCOLOR="1",
        NO_COLOR="1",
        TERM="dumb",
    )
    environment.update(additions)
    return environment
