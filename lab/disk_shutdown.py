"""Stop a lab disk without flushing it, so that everything that was not synced is lost.

The ioctl stops whatever file system its descriptor belongs to, including this machine's own. It is therefore issued
only here, and only on a descriptor that has just been verified.
"""

from __future__ import annotations

import fcntl
import os
import struct
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from lab import disks
from lab.config import Config
from lab.errors import LabError

_EXT4_IOC_SHUTDOWN = 0x8004587D
_NO_LOG_FLUSH = struct.pack("I", 2)
_SHUT_DOWN = "shut down"
_LOOP_MAJOR = 7
_EXT4_ROOT_INODE = 2
_BLOCK_DEVICES = Path("/sys/dev/block")


@contextmanager
def opened(config: Config, disk: str, action: str = _SHUT_DOWN) -> Iterator[int]:
    """Yield a verified descriptor of the disk's mount point. ``action`` is the verb of the refusal.

    :raises LabError: it is not a mounted disk of this lab.
    """
    try:
        descriptor = os.open(disks.mount_point(config, disk), os.O_RDONLY | os.O_DIRECTORY | os.O_NOFOLLOW)
    except OSError as error:
        raise _refusal(config, disk, action, str(error.strerror)) from error
    try:
        _verify(descriptor, config, disk, action)
        yield descriptor
    finally:
        os.close(descriptor)


def shut_down(descriptor: int, config: Config, disk: str) -> None:
    """Stop the disk's file system until it is mounted again.

    :raises LabError: the descriptor is not the mount point of that disk, or the kernel refuses.
    """
    _verify(descriptor, config, disk)
    try:
        fcntl.ioctl(descriptor, _EXT4_IOC_SHUTDOWN, _NO_LOG_FLUSH)
    except OSError as error:
        raise LabError(f"cannot shut down the disk {disk}: {error.strerror}; it needs root and Linux 4.11") from error


def _verify(descriptor: int, config: Config, disk: str, action: str = _SHUT_DOWN) -> None:
    try:
        own, parent = os.fstat(descriptor), os.stat("..", dir_fd=descriptor)
        if own.st_ino != _EXT4_ROOT_INODE or own.st_dev == parent.st_dev:
            raise _refusal(config, disk, action, "it is not a mount point")
        if os.major(own.st_dev) != _LOOP_MAJOR:
            raise _refusal(config, disk, action, "it is not on a loop device")
        device = _BLOCK_DEVICES / f"{_LOOP_MAJOR}:{os.minor(own.st_dev)}"
        backing = Path((device / "loop" / "backing_file").read_text().removesuffix("\n"))
    except OSError as error:
        raise _refusal(config, disk, action, f"its device is unknown ({error.strerror})") from error
    # The kernel reports a resolved path. Links below the root are not followed: they could lead out of this lab.
    if backing != disks.ROOT.resolve() / disks.image_file(config, disk).relative_to(disks.ROOT):
        raise _refusal(config, disk, action, f"its loop device is backed by {backing}")


def _refusal(config: Config, disk: str, action: str, why: str) -> LabError:
    setting = "LAB_COMPANION=power" if action == _SHUT_DOWN else "LAB_DISK=loop"
    return LabError(
        f"refusing to {action} {disks.mount_point(config, disk)}: {why}; recreate the lab with:"
        f" make lab-down lab-up {setting}"
    )
