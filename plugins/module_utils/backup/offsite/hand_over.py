# SPDX-License-Identifier: BSD-2-Clause
"""Give a downloaded repository to the users of the backup services. The role runs this as root after a download.

The retention user has downloaded everything. The archiver must own the open binlog file and its status, and the
off-site user its record. The marker of the download is deleted last, so an interrupted run is repeated.
"""

from __future__ import annotations

import argparse
import contextlib
import glob
import grp
import os
import pwd
from typing import Optional, Sequence

from ...errors import HaError
from ...services.service_log import log_plain
from ..custody import OwnershipTransfer
from ..repository import IDENTITY, OFFSITE, STREAM
from ..repository_reader import STATUS
from .destination import BEGUN


def hand_over(directory: str, writer: str, readers: str, uploader: str) -> None:
    """Set the owners of a downloaded repository's files. Do nothing unless the download has finished.

    :raises OSError: also KeyError for an unknown user, and HaError as ``Repository.open``.
    """
    if not os.path.lexists(os.path.join(directory, IDENTITY)):
        return
    owner, archiver = os.stat(directory).st_uid, pwd.getpwnam(writer)
    writers_gid, readers_gid = grp.getgrnam(writer).gr_gid, grp.getgrnam(readers).gr_gid
    top = glob.escape(directory)
    for pattern in (os.path.join(top, STREAM, "*", "*.part*"), os.path.join(top, STREAM, STATUS)):
        _give(glob.glob(pattern), owner, archiver.pw_uid, writers_gid)
    # Share the rest now, as the ownership transfer service will: a restore writes here before any service runs.
    os.setgroups([writers_gid, readers_gid])
    os.seteuid(owner)
    try:
        OwnershipTransfer(directory, "", archiver.pw_uid, writers_gid, readers_gid, log_plain).poll()
    finally:
        os.seteuid(0)
    record = [*glob.glob(os.path.join(top, OFFSITE, "*")), os.path.join(directory, OFFSITE)]
    _give(record, owner, pwd.getpwnam(uploader).pw_uid, readers_gid)
    with contextlib.suppress(FileNotFoundError):
        os.unlink(os.path.join(directory, OFFSITE, BEGUN))


def _give(paths: Sequence[str], owner: int, user: int, group: int) -> None:
    for path in paths:
        if os.lstat(path).st_uid == owner:
            os.lchown(path, user, group)


def main(arguments: Optional[Sequence[str]] = None) -> int:
    parser = argparse.ArgumentParser("mysql-ha-offsite-hand-over", description="Share a downloaded repository.")
    parser.add_argument("--directory", required=True, help="the repository")
    parser.add_argument("--writer", required=True, help="the user that writes backups; its group has the same name")
    parser.add_argument("--readers", required=True, help="the group that may read backups")
    parser.add_argument("--uploader", required=True, help="the user that copies backups off-site")
    options = parser.parse_args(arguments)
    try:
        hand_over(options.directory, options.writer, options.readers, options.uploader)
    except (HaError, OSError, KeyError) as error:
        log_plain(str(error))
        return 1
    return 0


if __name__ == "__main__":
    raise SystemExit(main())
