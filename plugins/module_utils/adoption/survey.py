# SPDX-License-Identifier: BSD-2-Clause
"""What is read from a running server before it is adopted. It passes between hosts as JSON. Pure."""

from __future__ import annotations

import dataclasses
from typing import Any, Mapping, Sequence

from ..group.state import Tables
from ..gtid import GtidSet
from ..server.state import Applier, Receiver, SemiSync, ServerState

_PLAIN = ("server_uuid", "server_id", "version", "read_only", "super_read_only", "offline_mode", "channels", "settings")


@dataclasses.dataclass(frozen=True)
class Survey:
    """The facts about one running server that decide whether it can be adopted.

    :param is_member: it has a membership record, or is in a replication group.
    :param filters: its binlog filters.
    :param named_accounts: the accounts that work only while it resolves host names.
    :param has_accounts: an earlier run has created the collection's accounts.
    """

    state: ServerState
    tables: Tables = Tables()
    is_member: bool = False
    filters: Sequence[str] = ()
    named_accounts: Sequence[str] = ()
    has_accounts: bool = False
    applier_error: str = ""

    @property
    def is_empty(self) -> bool:
        return not (self.tables.count or self.state.executed or self.state.channels)

    def as_dict(self) -> dict[str, Any]:
        state = self.state
        plain = {
            **{name: getattr(state, name) for name in _PLAIN},
            "executed": str(state.executed),
            "purged": str(state.purged),
            "receiver": state.receiver and {**vars(state.receiver), "retrieved": str(state.receiver.retrieved)},
            "applier": state.applier and vars(state.applier),
            "semi_sync": vars(state.semi_sync),
        }
        return {**vars(self), "state": plain, "tables": vars(self.tables)}

    @classmethod
    def of(cls, name: str, values: Mapping[str, Any]) -> Survey:
        """Build a survey from the output of ``as_dict``."""
        plain, receiver = values["state"], values["state"]["receiver"]
        state = ServerState(
            name,
            **{field: plain[field] for field in _PLAIN},
            executed=GtidSet.parse(plain["executed"]),
            purged=GtidSet.parse(plain["purged"]),
            receiver=receiver and Receiver(**{**receiver, "retrieved": GtidSet.parse(receiver["retrieved"])}),
            applier=plain["applier"] and Applier(**plain["applier"]),
            semi_sync=SemiSync(**plain["semi_sync"]),
        )
        return cls(**{**values, "state": state, "tables": Tables(**values["tables"])})
