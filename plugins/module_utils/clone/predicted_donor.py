# SPDX-License-Identifier: BSD-2-Clause
"""Predict the donor that a restored backup will be, so that a refusal comes before hours of restoring. Pure."""

from __future__ import annotations

import dataclasses
from typing import Any, Mapping

from ..gtid import GtidSet
from ..server.state import ServerState
from .plan import MATCHING_VARIABLES, CloneFacts


@dataclasses.dataclass(frozen=True)
class PredictedDonor:
    """The predicted donor. ``settings``: variables that the recipient must match. ``data``: size in bytes."""

    version: str
    executed: GtidSet
    data: int
    settings: Mapping[str, str] = dataclasses.field(default_factory=dict)

    @classmethod
    def of(cls, values: Mapping[str, Any]) -> PredictedDonor:
        """Build an instance from the output of ``as_dict``."""
        executed = GtidSet.parse(values["gtid_executed"])
        return cls(values["version"], executed, values["bytes"], {k: str(v) for k, v in values["settings"].items()})

    def as_dict(self) -> dict[str, Any]:
        return {
            "version": self.version,
            "gtid_executed": str(self.executed),
            "bytes": self.data,
            "settings": dict(self.settings),
        }

    def as_state(self, name: str) -> ServerState:
        return ServerState(name, "", 0, self.version, self.executed, read_only=True, super_read_only=True)

    def as_facts(self, recipient: CloneFacts) -> CloneFacts:
        """Return the predicted facts. Variables that the backup did not record are assumed to match the recipient."""
        variables = {name: self.settings.get(name, recipient.variables.get(name, "")) for name in MATCHING_VARIABLES}
        return CloneFacts(variables=variables, plugins=frozenset({"clone"}), data=self.data)
