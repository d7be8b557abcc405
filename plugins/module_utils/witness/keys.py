# SPDX-License-Identifier: BSD-2-Clause
"""The host's archive keys, with which a witness encrypts its files.

Only root can read them. So the unit runs this module as root before each start, and it copies them into the unit's
runtime directory, which is in memory.
"""

from __future__ import annotations

import os
import sys

from ..binlog import log_keys
from ..binlog.log_keys import Key
from ..files import durable_file
from ..server.keyring import KEY_LENGTH


def hand_over(path: str) -> None:
    """Write the keys to a file that the group of its directory can read.

    :raises OSError:
    """
    secrets, group = b"".join(key.secret for key in log_keys.archive_keys()), os.stat(os.path.dirname(path)).st_gid
    with open(durable_file.open_file(path, os.O_WRONLY | os.O_CREAT, mode=0o640, group=group), "wb") as file:
        file.truncate(file.write(secrets))


def load(path: str) -> tuple[Key, ...]:
    """Return the keys in that file. The first is for new files.

    :raises OSError:
    """
    with open(path, "rb") as file:
        return tuple(map(log_keys.as_archive_key, iter(lambda: file.read(KEY_LENGTH), b"")))


if __name__ == "__main__":
    try:
        hand_over(sys.argv[1])
    except OSError as error:
        raise SystemExit(f"cannot give the witness this host's archive key: {error}") from error
