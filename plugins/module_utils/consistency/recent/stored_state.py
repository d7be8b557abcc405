# SPDX-License-Identifier: BSD-2-Clause
"""The state that the recent modes keep between runs: where the next run must start.

There is one small file per cluster. Without a directory nothing is stored, and every run behaves like a first run.

For the binlog, the verified GTID set is stored per server. All servers whose sets contain a transaction agreed on the
rows that it changed. Transactions in the sets of all servers of a run therefore need no recheck, whichever server is
the primary now. If a server was unreachable or differed, its unverified transactions are checked again on all.
"""

from __future__ import annotations

import os
from typing import Any, Collection, Mapping, Optional

from ...binlog.statement_names import TableName
from ...errors import HaError
from ...files import durable_file
from ...gtid import GtidSet
from .. import state_file
from ..checkpoint import fingerprint, name_of
from .window import WindowState

FORMAT = 2


class RecentState:
    """The stored state of the recent modes.

    ``window``: where the last window ended, by table and replica (mode ``recent_time``). ``read``: by server, the GTIDs
    whose changed rows were all found identical (mode ``recent_binlog``).

    :param tables: the table filters (``include``, ``exclude``); ``read`` is valid only for the same filters.
    """

    def __init__(self, directory: str, cluster: str, tables: Mapping[str, Any]) -> None:
        self._tables = fingerprint(**tables)
        self._changed = False
        self._path = os.path.join(directory, f"{cluster}.recent.json") if directory else ""
        stored = durable_file.read_json_or_empty(self._path)
        if stored.get("format") != FORMAT:
            stored = {}
        windows = stored.get("windows")
        self._windows: dict[str, Any] = dict(windows) if isinstance(windows, dict) else {}
        read = stored.get("read")
        self._read = dict(read) if isinstance(read, dict) and stored.get("tables") == self._tables else {}

    def window(self, named: TableName, replica: str) -> Optional[WindowState]:
        """Return the state of the last window for this table and replica; None on the first run."""
        try:
            return WindowState.from_state(self._windows[_key(named, replica)])
        except (KeyError, ValueError):
            return None

    def store_window(self, named: TableName, replica: str, memory: WindowState) -> None:
        self._windows[_key(named, replica)] = memory.as_state()
        self._changed = True

    def read(self, servers: Collection[str]) -> Optional[GtidSet]:
        """Return the GTIDs verified on all of these servers, ignoring ``unknown`` ones; None if all are unknown.

        :param servers: server UUIDs.
        """
        common: Optional[GtidSet] = None
        for uuid in servers:
            known = self._of(uuid)
            if known is not None:
                common = known if common is None else common & known
        return common

    def unknown(self, servers: Collection[str]) -> list[str]:
        """Return the servers that were never compared."""
        return [uuid for uuid in servers if self._of(uuid) is None]

    def _of(self, uuid: str) -> Optional[GtidSet]:
        try:
            return GtidSet.parse(str(self._read[uuid]))
        except (KeyError, HaError):
            return None

    def clear_verified(self) -> None:
        """Forget the verified GTIDs after a GTID reset: the same numbers now identify different transactions."""
        self._read.clear()

    def mark_verified(self, servers: Collection[str], gtids: GtidSet) -> None:
        """Record that the rows changed by these transactions are identical on these servers."""
        self._read.update(dict.fromkeys(servers, str(gtids)))
        self._changed = True

    def save(self) -> None:
        """Write pending changes. Without this, the next run starts where this one did.

        :raises HaError: ``state_unwritable``.
        """
        if self._changed:
            self._changed = False
            stored = {"format": FORMAT, "windows": self._windows, "tables": self._tables, "read": self._read}
            state_file.write(self._path, stored)


def _key(named: TableName, replica: str) -> str:
    return name_of(*named, replica)
