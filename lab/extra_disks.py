"""Move directories of a running host to a loop disk of the lab, so that they can be frozen like a data disk."""

from __future__ import annotations

import shutil
import sys
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from pathlib import Path

from lab import disk_freeze, disks
from lab.faults.target import Target
from lab.process import run

# Docker cannot add a mount to a running container. setns needs a process with a single thread.
_BIND = """\
import ctypes, os, sys
OPEN_TREE, MOVE_MOUNT, AT_FDCWD, CLONE, EMPTY_PATH = 428, 429, -100, 1, 4
libc = ctypes.CDLL(None, use_errno=True)
def checked(result):
    return result if result >= 0 else sys.exit(os.strerror(ctypes.get_errno()))
source, namespace, target = map(os.fsencode, sys.argv[1:])
tree = checked(libc.syscall(OPEN_TREE, AT_FDCWD, source, CLONE))
checked(libc.setns(os.open(namespace, os.O_RDONLY), 0))
checked(libc.syscall(MOVE_MOUNT, tree, b"", AT_FDCWD, target, EMPTY_PATH))
"""
_COPY = "/var/tmp/lab-extra-disk"


@contextmanager
def attached(target: Target, unit: str, directories: Sequence[str]) -> Iterator[str]:
    """Run a service with these directories on a disk of their own, and yield the disk's name."""
    config, disk = target.lab.config, f"{target.host}-extra"
    with ExitStack() as undo:
        undo.callback(target.run, "systemctl", "start", unit)
        target.run("systemctl", "stop", unit)
        contents = Path(disks.mount(config, disk))
        for number, directory in enumerate(directories):
            undo.enter_context(_moved(target, directory, contents / str(number)))
        undo.callback(target.run, "systemctl", "stop", unit)
        undo.callback(disk_freeze.thaw, config, disk)
        target.run("systemctl", "start", unit)
        yield disk


@contextmanager
def _moved(target: Target, directory: str, source: Path) -> Iterator[None]:
    save = f"rm -rf {_COPY}; cp -a {directory} {_COPY}"
    restore = f"find {directory} -mindepth 1 -delete; cp -a {_COPY}/. {directory}; rm -r {_COPY}"
    # A killed run has left its mount.
    target.run("sh", "-ec", f"{save}; ! mountpoint -q {directory} || umount {directory}")
    source.mkdir(exist_ok=True)
    namespace = f"/proc/{target.container.attrs['State']['Pid']}/ns/mnt"
    run([sys.executable, "-c", _BIND, str(source), namespace, directory], timeout=30, hint="needs root and Linux 5.2")
    target.run("sh", "-ec", restore)
    try:
        yield
    finally:
        target.run("sh", "-ec", f"{save}; umount {directory}; {restore}")
        shutil.rmtree(source)
