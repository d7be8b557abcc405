"""Runs the binlog archiver and records each transaction's lag: ``python -m benchmarks.stream_lag --config PATH``.

The lag is the time from the primary writing the transaction to its binlog until it is on this disk. It is written in
microseconds, one line per transaction, to a file next to the configuration.
"""

from __future__ import annotations

import sys
import time
from pathlib import Path
from typing import Any
from unittest import mock

from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.stream import service
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.stream.archive import Archive

LAGS = ".lags"


def main(arguments: list[str]) -> int:
    transaction, sync = Archive.transaction, Archive.sync
    written: list[int] = []
    lags: list[int] = []

    def noted(self: Archive, gtid: Any, begins: int) -> None:
        written.append(gtid.immediate_commit_timestamp)
        transaction(self, gtid, begins)

    def synced(self: Archive) -> None:
        sync(self)
        now = time.time_ns() // 1000
        lags.extend(now - moment for moment in written)
        written.clear()

    with mock.patch.object(Archive, "transaction", noted), mock.patch.object(Archive, "sync", synced):
        code = service.main(arguments)
    Path(arguments[-1]).with_suffix(LAGS).write_text("\n".join(map(str, lags)))
    return code


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
