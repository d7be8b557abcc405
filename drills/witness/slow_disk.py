"""Run the witness with a slow disk that records what is synced: ``slow_disk.py RECORD MUTANT --config PATH``.

Runs on the witness host. RECORD gets the inode of the last file, and the offsets up to which it is synced and written.
"""

from __future__ import annotations

import contextlib
import os
import random
import sys
import threading
import time
from unittest import mock

from ansible_collections.lossless.mysql_ha.plugins.module_utils.witness import service

ACKNOWLEDGES_FIRST = "acknowledges_first"
_LONGEST_SYNC = 0.02


def main(record_path: str, mutant: str, *arguments: str) -> int:
    record, fdatasync, pwrite = os.open(record_path, os.O_WRONLY | os.O_CREAT, 0o600), os.fdatasync, os.pwrite
    written: dict[int, int] = {}

    def write(handle: int, data: bytes, offset: int) -> int:
        if any(data):  # not padding
            written[os.fstat(handle).st_ino] = offset + len(data)
            pwrite(record, f" {offset + len(data):20}".encode(), 41)
        return pwrite(handle, data, offset)

    def sync(handle: int) -> None:
        stat = os.fstat(handle)
        synced = min(written.get(stat.st_ino, stat.st_size), stat.st_size)
        time.sleep(random.uniform(0, _LONGEST_SYNC))
        fdatasync(handle)
        if os.path.basename(os.readlink(f"/proc/self/fd/{handle}")).startswith(("witness.", "new")):
            pwrite(record, f"{stat.st_ino:20} {synced:20}".encode(), 0)

    def sync_later(handle: int) -> None:
        def work() -> None:
            with contextlib.suppress(OSError):
                sync(handle)

        threading.Thread(target=work, daemon=True).start()

    with mock.patch.multiple(os, pwrite=write, fdatasync=sync_later if mutant == ACKNOWLEDGES_FIRST else sync):
        return service.main(arguments)


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
