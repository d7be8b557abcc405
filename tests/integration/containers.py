# SPDX-License-Identifier: GPL-3.0-or-later
"""Helpers for tests that create their own containers from the lab's image."""

from __future__ import annotations

import fcntl
import functools
import os
import subprocess
from pathlib import Path

from lab import config, scratch
from lab.image import tag

WITHOUT_SYNC = ("--security-opt", f"seccomp={Path(__file__).with_name('without_sync.json')}")
"""Options of ``docker run`` with which fsync returns at once.

A killed process leaves the page cache intact, so no test here can see the difference. The lab's hosts do sync.
"""

SMALL_SERVER = """innodb_buffer_pool_size=32M
loose_innodb_redo_log_capacity=32M
innodb_log_buffer_size=4M
innodb_flush_method=fsync
innodb_use_native_aio=OFF
innodb_doublewrite=OFF
innodb_buffer_pool_load_at_startup=OFF
performance_schema_accounts_size=0
performance_schema_hosts_size=0
performance_schema_users_size=0
performance_schema_max_memory_classes=0
performance_schema_digests_size=100
performance_schema_error_size=0
""" + "".join(
    f"performance_schema_events_{kind}_{table}_size=0\n"
    for kind in ("statements", "stages", "transactions", "waits")
    for table in ("history", "history_long")
)
"""Options that spare each start of mysqld the files and buffers that no test reads. The lab's hosts have them all."""

_CREATING = (("run",), ("network", "create"), ("volume", "create"))


def docker(*arguments: str, given: str | None = None, check: bool = True) -> str:
    """Run docker. What it creates is labelled, so that the next run removes it if this process is killed."""
    for command in _CREATING:
        if arguments[: len(command)] == command:
            arguments = (*command, "--label", scratch.label(), *arguments[len(command) :])
    done = subprocess.run(["docker", *arguments], input=given, capture_output=True, text=True, check=False)
    if check and done.returncode:
        raise AssertionError(f"docker {' '.join(arguments)[:300]}: {(done.stderr or done.stdout)[-3000:]}")
    return done.stdout.strip()


def volume(name: str, mount_point: str) -> tuple[str, str]:
    """Create a named volume, and return the option of ``docker run`` that mounts it."""
    return "-v", f"{docker('volume', 'create', name)}:{mount_point}"


@functools.cache
def image() -> str:
    """Return the name of the lab's image, or "" if there is none."""
    name = docker("images", tag(config.load()), "--format", "{{.Repository}}:{{.Tag}}", check=False)
    if name:
        _compile_library(name)
    return name


def _compile_library(name: str) -> None:
    """Containers mount the checkout read-only, so each process in them would compile the library again."""
    plugins = config.CHECKOUT / "plugins"
    with open(__file__, "rb") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        options = ("--rm", "--network=none", f"--user={os.getuid()}", "-v", f"{plugins}:{plugins}")
        docker("run", *options, "--entrypoint", "python3", name, "-m", "compileall", "-q", str(plugins))
