# SPDX-License-Identifier: BSD-2-Clause
"""The limits of the settings for failure detection. Pure."""

from __future__ import annotations

DEFAULT_WRITE_STALL, SHORTEST_WRITE_STALL = 10.0, 3.0
"""``mysql_ha_max_write_stall``, in seconds. A shorter stall cannot be told from the pause of a switchover."""
