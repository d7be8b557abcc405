# SPDX-License-Identifier: BSD-2-Clause
"""Set Group Replication's own flow control on a primary as ``flow_control/plan.py`` decides.

MySQL's threshold counts transactions, and the limit is a time. Each writer uses its own value.
"""

from __future__ import annotations

import contextlib
import threading
from typing import Callable, Optional, Sequence

from ..errors import HaError
from ..flow_control.override import Override
from ..flow_control.plan import GROUP_DEFAULT_THRESHOLD, group_threshold
from ..flow_control.poller import Poller
from ..server.session import Session
from ..server.state import Member
from .state import PREFIX, Node

THRESHOLDS = ("flow_control_applier_threshold", "flow_control_certifier_threshold")
"""A backlog waits in either queue: in the certifier's if writing the relay log is the slower step."""
RUN_DIRECTORY = "/run/lossless-mysql-ha-group"
_OVERRIDES = tuple(Override(PREFIX + name, RUN_DIRECTORY) for name in THRESHOLDS)
_POLL_EVERY = 0.5


def configured_variables(node: Node) -> dict[str, str]:
    """Return a member's variables without a temporary threshold, which convergence would copy to the others."""
    variables, default = dict(node.variables), str(GROUP_DEFAULT_THRESHOLD)
    for name in THRESHOLDS:
        persisted = node.server.settings.get(f"@persisted.{PREFIX}{name}", default)
        if persisted == default and int(variables.get(name, default)) < GROUP_DEFAULT_THRESHOLD:
            variables[name] = default
    return variables


def run(
    local: Callable[[], Session],
    others: Callable[[], Sequence[Member]],
    poller: Poller,
    limit: float,
    end: threading.Event,
) -> None:
    """Adjust the threshold until ``end``. ``others`` returns the other online members while this one is a primary."""
    try:
        while not end.wait(_POLL_EVERY):
            threshold, members = None, others() if limit else ()
            # The group service polls the same server, and reports its errors.
            with contextlib.suppress(HaError):
                if members:
                    threshold = group_threshold(poller.poll(local(), members), limit)
                else:
                    poller.close()
            set_threshold(local, threshold)
    finally:
        poller.close()
        set_threshold(local, None)


def set_threshold(local: Callable[[], Session], threshold: Optional[int]) -> None:
    """Replace MySQL's default, or restore it. A threshold that the operator has set stays."""
    with contextlib.suppress(HaError):
        for override in _OVERRIDES:
            if threshold is None:
                override.restore(local)
            else:
                override.set(local(), lambda own: threshold if own == GROUP_DEFAULT_THRESHOLD else own)
