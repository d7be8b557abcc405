# SPDX-License-Identifier: BSD-2-Clause
"""Remove an incomplete transaction from the end of a stopped server's binlog.

Crash recovery verifies no checksums by default. If a power loss has zeroed the end of a compressed transaction, it
cannot commit that transaction, but leaves it in the file and counts its GTID as executed. A former primary would
then have an errant GTID without events, and a replica would never fetch that transaction again.
"""

from __future__ import annotations

import os
from typing import Callable

from ..binlog import tail
from ..errors import HaError
from . import rewind
from .stopped_server import ServerPaths, last_file


def truncate_torn_tail(paths: ServerPaths, records: str, log: Callable[[str], None]) -> None:
    """Truncate the newest binlog after its last complete transaction, unless valid events follow the damage.

    :param records: the directory in which the removed bytes are saved.
    :raises HaError: the binlog cannot be read or truncated; ``server_runs``.
    """
    if not os.path.exists(paths.index) or not tail.in_use(path := last_file(paths)):
        return
    ending = tail.read_tail(path, lambda _gtid: True).ending
    if ending.how == "torn":
        cut(path, ending.whole, ending.size, paths, records, log)


def cut(path: str, whole: int, size: int, paths: ServerPaths, records: str, log: Callable[[str], None]) -> None:
    """Save the bytes of a log from ``whole`` on, and remove them."""
    target = os.path.join(records, f"{os.path.basename(path)}-{whole}-{size}.torn")
    with rewind.block_startup(paths.data_directory):
        try:
            rewind.save_bytes(path, whole, size, target)
            saved = f"the removed bytes are in {target}"
        except HaError as error:
            # They are no complete transaction, and leaving them in place could cost one.
            saved = error.message
        rewind.truncate(path, whole, size)
    log(f"{path} was torn, and is truncated at {whole}; {saved}")
