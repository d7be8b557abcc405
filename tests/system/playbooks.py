# SPDX-License-Identifier: GPL-3.0-or-later
"""Helpers that run a collection playbook on the lab, as ``make`` does, and parse its recap."""

from __future__ import annotations

import os
import re
import shlex
import subprocess
from pathlib import Path

import yaml

from harness.hosts import Hosts
from harness.playbooks import last_failure as end
from lab import ansible_core, config

ROOT = Path(__file__).resolve().parents[2]
STATE = config.load().state
HOSTS = ("db1", "db2", "db3", "control1", "app1")


def environment() -> dict[str, str]:
    """Return the environment that the Makefile exports, so that pytest also works when run directly."""
    return dict(
        os.environ,
        ANSIBLE_CONFIG=str(ROOT / "ansible.cfg"),
        ANSIBLE_INVENTORY=str(STATE / "inventory" / "hosts.yml"),
        ANSIBLE_COLLECTIONS_PATH=str(ROOT / "build" / "collections"),
        ANSIBLE_NOCOLOR="1",
        PYTHONPATH=str(ROOT),
        PATH=ansible_core.search_path(),
        MOLECULE_GLOB="molecule/*/molecule.yml",
        NO_COLOR="1",
    )


def make(*arguments: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        ["make", *arguments],
        cwd=ROOT,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        timeout=3600,
        check=False,
    )


def start(*command: str, into: Path) -> subprocess.Popen[bytes]:
    """Start a command of the virtual environment from the root of the checkout; both streams go into that file."""
    with into.open("wb") as stream:
        return subprocess.Popen(
            [ansible_core.program(command[0]), *command[1:]],
            cwd=ROOT,
            env=environment(),
            stdin=subprocess.DEVNULL,
            stdout=stream,
            stderr=subprocess.STDOUT,
        )


def run(*command: str, seconds: int = 1200) -> subprocess.CompletedProcess[str]:
    """Run a command of the virtual environment from the root of the checkout; both streams in ``stdout``."""
    return subprocess.run(
        [ansible_core.program(command[0]), *command[1:]],
        cwd=ROOT,
        env=environment(),
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        timeout=seconds,
        check=False,
    )


def playbook(name: str, *arguments: str) -> subprocess.CompletedProcess[str]:
    return run("ansible-playbook", f"lossless.mysql_ha.{name}", *arguments)


def install(place: Path) -> None:
    """Build the collection and install it under ``place``."""
    for command in (
        ("ansible-galaxy", "collection", "build", str(ROOT), "--output-path", str(place)),
        ("ansible-galaxy", "collection", "install", "--force", "--collections-path", str(place / "collections")),
    ):
        done = run(*command, *map(str, place.glob("*.tar.gz")))
        assert done.returncode == 0, end(done.stdout)


def run_user_playbook(place: Path, plays: list[dict[str, object]]) -> None:
    """Run the plays as a user's playbook against the collection installed under ``place``, and assert success."""
    (place / "own.yml").write_text(yaml.safe_dump(plays, sort_keys=False))
    done = subprocess.run(
        [ansible_core.program("ansible-playbook"), "own.yml"],
        cwd=place,
        env={**environment(), "ANSIBLE_COLLECTIONS_PATH": str(place / "collections")},
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        check=False,
    )
    assert done.returncode == 0, end(done.stdout)
    assert "no hosts matched" not in done.stdout.lower(), "a play matched no hosts"


def changed(output: str) -> dict[str, int]:
    """Return the ``changed=`` count of each host in the recap."""
    return {host: int(count) for host, count in re.findall(r"^(\S+)\s+: ok=\d+\s+changed=(\d+)", output, re.MULTILINE)}


def on_host(host: str, *command: str) -> str:
    """Return the standard output of a command on a lab host, bypassing the network. Errors are ignored."""
    inner = shlex.join(command)
    return Hosts().run(host, "sh", "-c", f"{inner} 2>/dev/null || true") + "\n"


def secrets() -> list[str]:
    """Return the lab's passwords. They are long and random, so any occurrence in output is a leak."""
    found = [path.read_text().split()[0] for path in sorted((STATE / "secrets").iterdir())]
    assert len(found) >= 5
    return found
