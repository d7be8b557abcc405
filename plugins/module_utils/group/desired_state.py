# SPDX-License-Identifier: BSD-2-Clause
"""The desired state of an InnoDB Cluster. The options of ``mysql_cluster`` document each value. Pure."""

from __future__ import annotations

import dataclasses
from typing import Mapping, Sequence

PRESENT, RECOVERED, SWITCHED_OVER, ABSENT = "present", "recovered", "switched_over", "absent"
FAILED_OVER = "failed_over"


@dataclasses.dataclass(frozen=True)
class Writer:
    """The only account that writes these schemas, and the only member on which it can log in (empty: any member)."""

    user: str
    schemas: Sequence[str]
    member: str = ""


@dataclasses.dataclass(frozen=True)
class DesiredState:
    """The desired state. An empty value leaves that aspect unchanged. ``ca``: the CA file on the members.

    ``member``: while the group serves, recover only this member. ``unit``: the unit of its mysqld, if the run is
    on its host and may restart it. ``failed``: the members that have failed to join in this run, and are tried last.
    ``rebuild``: expendable members that are yet to be cloned in this run, whatever their state.
    """

    state: str = PRESENT
    mode: str = ""
    primary: str = ""
    group_name: str = ""
    remove: frozenset[str] = frozenset()
    expendable: frozenset[str] = frozenset()
    migrate: bool = False
    accept_data_loss: str = ""
    settings: Mapping[str, str] = dataclasses.field(default_factory=dict)
    writers: tuple[Writer, ...] = ()
    ca: str = ""
    member: str = ""
    unit: str = ""
    donor: str = ""
    failed: frozenset[str] = frozenset()
    rebuild: frozenset[str] = frozenset()
    replace_primary: str = ""
