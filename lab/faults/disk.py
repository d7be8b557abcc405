"""Disk full fault."""

from __future__ import annotations

import contextlib
import errno
import os
from pathlib import Path

from lab import disks
from lab.errors import LabError
from lab.faults.target import Target


def disk_full(target: Target) -> None:
    filler = _filler(target)
    if not filler.parent.is_mount():
        raise LabError(
            f"cannot inject disk_full: {target.host} stores its data on this machine's disk (LAB_DISK=volume); "
            "create the lab as root with LAB_DISK=loop"
        )
    with filler.open("ab") as handle:
        for chunk in (1 << 30, 1 << 24, 1 << 20, 1 << 12):
            with contextlib.suppress(_DiskFull):
                while True:
                    _allocate(handle.fileno(), chunk)
        os.fsync(handle.fileno())
    free = _free_bytes(filler.parent)
    if free > 1 << 20:
        raise LabError(f"the disk of {target.host} still has {free} bytes free; heal and try again")


def heal_disk_full(target: Target) -> None:
    _filler(target).unlink(missing_ok=True)


def _filler(target: Target) -> Path:
    return disks.mount_point(target.lab.config, target.host) / "filler"


def _free_bytes(path: Path) -> int:
    stats = os.statvfs(path)
    return stats.f_bavail * stats.f_frsize


class _DiskFull(Exception):
    """There is no space for another chunk of this size."""


def _allocate(descriptor: int, size: int) -> None:
    try:
        os.posix_fallocate(descriptor, os.fstat(descriptor).st_size, size)
    except OSError as error:
        if error.errno in (errno.ENOSPC, errno.EFBIG):
            raise _DiskFull from error
        raise LabError(f"cannot fill the disk: {error.strerror}") from error
