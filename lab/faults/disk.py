"""Disk faults: full, hung or slow."""

from __future__ import annotations

import contextlib
import errno
import os
from pathlib import Path

from lab import disk_freeze, disk_shutdown, disks
from lab.errors import LabError
from lab.faults.target import Target

SLOW_WRITES_PER_SECOND = 20
_CGROUPS = Path("/sys/fs/cgroup")
_TIME_SYNCS = f"""\
import os, time
probe = os.open("{disks.DATA}", os.O_TMPFILE | os.O_WRONLY)
began = time.monotonic()
for _sync in range(5):
    os.write(probe, bytes(4096))
    os.fdatasync(probe)
print((time.monotonic() - began) / 5)
"""


def disk_hung(target: Target) -> None:
    target.expect_running()
    disk_freeze.freeze(target.lab.config, _data_disk(target))


def heal_disk_hung(target: Target) -> None:
    disk_freeze.thaw_all(target.lab.config, target.host)


def disk_slow(target: Target) -> None:
    target.expect_running()
    _limit_writes(target, SLOW_WRITES_PER_SECOND)
    seconds = sync_seconds(target)
    if seconds < 0.5 / SLOW_WRITES_PER_SECOND:
        raise LabError(f"a sync on {target.host} still takes only {seconds:.4f} s; this kernel does not throttle it")


def heal_disk_slow(target: Target) -> None:
    if target.running and disks.mount_point(target.lab.config, target.host).is_mount() and _throttle_file(target):
        _limit_writes(target, None)


def sync_seconds(target: Target) -> float:
    """Measure the mean duration of a small synced write to the host's data disk."""
    return float(target.run("python3", "-c", _TIME_SYNCS))


def _data_disk(target: Target) -> str:
    if not target.host.startswith("db"):
        raise LabError(f"{target.host} has no data disk; choose a database host")
    return target.host


def _limit_writes(target: Target, per_second: int | None) -> None:
    with disk_shutdown.opened(target.lab.config, _data_disk(target), "throttle") as descriptor:
        device = os.fstat(descriptor).st_dev
    path = _throttle_file(target)
    if path is None:
        raise LabError(f"cannot throttle {target.host}: its control group needs the controller blkio or io")
    limit = f"wiops={per_second or 'max'}" if path.name == "io.max" else per_second or 0
    path.write_text(f"{os.major(device)}:{os.minor(device)} {limit}\n")


def _throttle_file(target: Target) -> Path | None:
    """Return the file with the write limit of the container's own control group, in cgroup v1 or v2."""
    own = target.container.id
    for group in (f"docker/{own}", f"system.slice/docker-{own}.scope"):
        for path in (_CGROUPS / "blkio" / group / "blkio.throttle.write_iops_device", _CGROUPS / group / "io.max"):
            if path.exists():
                return path
    return None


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
