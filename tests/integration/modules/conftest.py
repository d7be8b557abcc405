# SPDX-License-Identifier: GPL-3.0-or-later
"""Fixtures for the module tests: one shared lossless cluster, and a server outside it."""

from __future__ import annotations

from typing import Any

import pytest
import scratch

_made: dict[str, int] = {}


@pytest.fixture
def stray(lossless: Any) -> scratch.Server:
    """Return an empty, read-only server without GTIDs outside the cluster; recreated only after other tests used it."""
    server: scratch.Server = lossless.farm.servers[4]
    if _made.get("layout") != lossless.farm.layout:
        server.create(extra="gtid_mode=OFF")
        server.wait()
        _made["layout"] = lossless.farm.layout
    return server
