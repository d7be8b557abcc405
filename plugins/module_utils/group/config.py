# SPDX-License-Identifier: BSD-2-Clause
"""The configuration of the group service."""

from __future__ import annotations

import dataclasses

from ..detection import DEFAULT_WRITE_STALL
from ..flow_control.backlog import DEFAULT_LIMIT
from ..server.session import Login
from .cluster import Cluster
from .effects import ExecutionOptions
from .stall import DEFAULT_COOLDOWN


@dataclasses.dataclass(frozen=True)
class Config:
    """The member ``name`` of a cluster. ``local``: the login through its socket. ``unit``: the unit of its mysqld.

    :param max_lag: seconds of lag above which Router stops using a member; 0 for no limit.
    :param max_write_stall: seconds for which clients may be unable to commit before the primary moves; 0 is off.
    :param cooldown: seconds after such a move in which there is no other.
    :param router_user: the Routers' account; empty if they are not watched.
    :param manager_user: the account whose notices pass on an operator's requests.
    """

    cluster: Cluster
    name: str
    options: ExecutionOptions
    local: Login
    unit: str
    max_lag: float
    max_failover_lag: float = DEFAULT_LIMIT
    max_write_stall: float = DEFAULT_WRITE_STALL
    cooldown: float = DEFAULT_COOLDOWN
    router_user: str = ""
    manager_user: str = ""
