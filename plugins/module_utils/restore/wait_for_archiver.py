# SPDX-License-Identifier: BSD-2-Clause
"""Read the backup repository after the binlog archiver has finalized the files that it closed.

While a file is being compressed it is neither in the index nor the current file. For those seconds it would look like a
gap, or be missed.
"""

from __future__ import annotations

from ..backup import repository_reader
from ..backup.archiver_activity import is_finalizing
from ..backup.contents import Contents
from ..backup.repository import Repository
from ..server.deadline import Deadline

_POLL_INTERVAL = 0.5
_MAX_WAIT = 600.0


def read(repository: Repository) -> Contents:
    return Deadline(_MAX_WAIT).wait_until(
        lambda: repository_reader.read(repository),
        _POLL_INTERVAL,
        lambda contents: not is_finalizing(repository, contents),
    )
