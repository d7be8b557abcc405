"""Run the binlog archiver with an injected defect: ``python -m drills.backup.broken MUTANT --config PATH``."""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterable
from typing import Any
from unittest import mock

from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.stream import (
    contents,
    partial_binlog,
    service,
    source,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog import stream_copier


def _never_cut() -> Any:
    """Keep the partial transaction that a crash left, and append the next bytes to it."""
    read = contents.read

    def all_of_it(pieces: Iterable[bytes]) -> contents.Contents:
        held = list(pieces)
        found = read(held)
        found.size = max(sum(map(len, held)), found.size)
        return found

    return mock.patch.object(partial_binlog, "read", all_of_it)


def _never_synced() -> Any:
    """Report data as durable that was never written."""
    return mock.patch.object(stream_copier.Copier, "flush", lambda _self: None)


def _never_gives_up() -> Any:
    """Mistake an unresponsive source for an idle one."""
    return mock.patch.object(source.Connection, "silence", 86400.0)


MUTANTS: dict[str, Callable[[], Any]] = {
    "never_cut": _never_cut,
    "never_synced": _never_synced,
    "never_gives_up": _never_gives_up,
}
"""Patches by mutant name. The drill must detect each."""


if __name__ == "__main__":
    with MUTANTS[sys.argv[1]]():
        sys.exit(service.main(sys.argv[2:]))
