"""Run the witness with a slow disk that records what is synced: ``slow_disk.py RECORD MUTANT --config PATH``.

Runs on the witness host. RECORD gets the inode and the synced size of the file that was synced last.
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
    record, fdatasync = os.open(record_path, os.O_WRONLY | os.O_CREAT, 0o600), os.fdatasync

    def sync(handle: int) -> None:
        stat = os.fstat(handle)
        time.sleep(random.uniform(0, _LONGEST_SYNC))
        fdatasync(handle)
        if os.path.basename(os.readlink(f"/proc/self/fd/{handle}")).startswith(("witness.", "new")):
            os.pwrite(record, f"{stat.st_ino:20} {stat.st_size:20}".encode(), 0)

    def sync_later(handle: int) -> None:
        def work() -> None:
            with contextlib.suppress(OSError):
                sync(handle)

        threading.Thread(target=work, daemon=True).start()

    with mock.patch.object(os, "fdatasync", sync_later if mutant == ACKNOWLEDGES_FIRST else sync):
        return service.main(arguments)


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
