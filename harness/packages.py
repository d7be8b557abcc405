"""Debian packages on this machine, for the client programs of drills and benchmarks."""

from __future__ import annotations

import os
import subprocess

from harness.errors import HarnessError


def install(*packages: str) -> None:
    environment = {**os.environ, "DEBIAN_FRONTEND": "noninteractive"}
    for command in (["update"], ["install", "-y", "--no-install-recommends", "--no-remove", *packages]):
        done = subprocess.run(["apt-get", "-q", *command], capture_output=True, text=True, check=False, env=environment)
        if done.returncode:
            raise HarnessError(f"cannot install {', '.join(packages)}: {done.stderr[-500:]}")
