"""Freeze and thaw a lab disk. The ioctls reach any file system, so they are issued only on a verified descriptor."""

from __future__ import annotations

import errno
import fcntl

from lab import disk_shutdown, disks
from lab.config import Config
from lab.errors import LabError

_FIFREEZE, _FITHAW = 0xC0045877, 0xC0045878


def freeze(config: Config, disk: str) -> None:
    """Block every write to the disk until it is thawed.

    :raises LabError: it is not a mounted disk of this lab, or it is frozen already.
    """
    with disk_shutdown.opened(config, disk, "freeze") as descriptor:
        try:
            fcntl.ioctl(descriptor, _FIFREEZE, 0)
        except OSError as error:
            raise LabError(f"cannot freeze the disk {disk}: {error.strerror}; heal and try again") from error


def thaw(config: Config, disk: str) -> None:
    """Thaw the disk if it is mounted and frozen."""
    if not disks.mount_point(config, disk).is_mount():
        return
    with disk_shutdown.opened(config, disk, "thaw") as descriptor:
        try:
            fcntl.ioctl(descriptor, _FITHAW, 0)
        except OSError as error:
            if error.errno != errno.EINVAL:  # not frozen
                path = disks.mount_point(config, disk)
                raise LabError(f"cannot thaw the disk {disk}: {error.strerror}; try: fsfreeze -u {path}") from error


def thaw_all(config: Config, host: str = "") -> None:
    """Thaw every disk of the lab, or of one host. A process that waits for a frozen disk cannot be killed."""
    for image in sorted((disks.ROOT / config.name).glob(f"{host}*.img")):
        thaw(config, image.stem)
