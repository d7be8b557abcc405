# SPDX-License-Identifier: GPL-3.0-or-later
"""Helpers for tests that create their own containers from the lab's image."""

from __future__ import annotations

import functools
import subprocess
from pathlib import Path

from lab import config
from lab.image import tag

WITHOUT_SYNC = ("--security-opt", f"seccomp={Path(__file__).with_name('without_sync.json')}")
"""Options of ``docker run`` with which fsync returns at once.

A killed process leaves the page cache intact, so no test here can see the difference. The lab's hosts do sync.
"""


def docker(*arguments: str, given: str | None = None, check: bool = True) -> str:
    done = subprocess.run(["docker", *arguments], input=given, capture_output=True, text=True, check=False)
    if check and done.returncode:
        raise AssertionError(f"docker {' '.join(arguments)[:300]}: {(done.stderr or done.stdout)[-3000:]}")
    return done.stdout.strip()


@functools.cache
def image() -> str:
    """Return the name of the lab's image, or "" if there is none."""
    return docker("images", tag(config.load()), "--format", "{{.Repository}}:{{.Tag}}", check=False)
