# SPDX-License-Identifier: BSD-2-Clause
"""Read the backup repository after the binlog archiver has finalized the files that it closed.

While a file is being compressed it is neither in the index nor the current file. For those seconds it would look like a
gap, or be missed.
"""

from __future__ import annotations

import time

from ..backup import repository_reader
from ..backup.archiver_activity import is_finalizing
from ..backup.contents import Contents
from ..backup.repository import Repository

_POLL_INTERVAL = 0.5
_MAX_WAIT = 600.0


def read(repository: Repository) -> Contents:
    deadline = time.monotonic() + _MAX_WAIT
    while is_finalizing(repository, contents := repository_reader.read(repository)) and time.monotonic() < deadline:
        time.sleep(_POLL_INTERVAL)
    return contents
