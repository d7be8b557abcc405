# SPDX-License-Identifier: BSD-2-Clause
"""Named fault injection points, at which a drill can kill the process. Inactive unless set in the environment.

``LOSSLESS_MYSQL_HA_FAULT=freeze:after`` kills the process with SIGKILL at that point. No clean-up runs, as if the host
had lost power.
"""

from __future__ import annotations

import os
import signal

VARIABLE = "LOSSLESS_MYSQL_HA_FAULT"


def reach(point: str) -> None:
    """Kill this process if the environment selects this fault point."""
    if os.environ.get(VARIABLE) == point:
        os.kill(os.getpid(), signal.SIGKILL)
