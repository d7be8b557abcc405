# SPDX-License-Identifier: GPL-3.0-or-later
"""A binlog reader on an application's host that asks for semi-sync. No partition separates it from its source."""

from __future__ import annotations

import dataclasses
import math

from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.acknowledgers import DumpThread

SERVER_ID = 4242


@dataclasses.dataclass
class ForeignClient:
    """``retry``: seconds until it reconnects. ``connection``: negative, unlike those of members."""

    retry: float = math.inf
    returns_at: float = -math.inf
    connection: int = 0
    connected: bool = False

    def connect_if_due(self, now: float) -> None:
        if not self.connected and now >= self.returns_at:
            self.connected, self.connection = True, self.connection - 1

    def disconnect(self, now: float) -> None:
        if self.connected:
            self.connected, self.returns_at = False, now + self.retry

    @property
    def threads(self) -> list[DumpThread]:
        return [DumpThread(self.connection, "cdc", "app", "", True)] if self.connected else []
