# SPDX-License-Identifier: BSD-2-Clause
"""Write ``offsite/status.json``: how far the off-site copy alone can restore, judged by what was read back.

The upload of the binlog and that of the full backups both write it, and each keeps what the other reported.
"""

from __future__ import annotations

import dataclasses
from typing import Any, Callable, Mapping, Optional

from ..repository_reader import parse_status
from .local_inventory import LocalInventory
from .plan import UNLISTED, RemoteState
from .record import Record


@dataclasses.dataclass(frozen=True)
class StatusWriter:
    """Computes the status of the off-site copy, and writes it to the status file.

    :param rpo: the configured limit in seconds; 0 if the open binlog file is not uploaded.
    """

    record: Record
    local: LocalInventory
    rpo: float
    clock: Callable[[], float]

    def write(
        self, troubles: Mapping[str, str], *, finished: bool = False, open_file: Optional[Mapping[str, Any]] = None
    ) -> dict[str, Any]:
        """Write the status and return it.

        :param troubles: by part of the copy, its error or ""; the other parts keep theirs.
        :param finished: nothing more can be uploaded now.
        :param open_file: the ``directory`` and the archiver's ``status`` of a new increment.
        :raises OSError:
        """

        def update(previous: dict[str, Any], read: dict[str, str]) -> dict[str, Any]:
            # The other process may have uploaded what this one has not seen yet.
            self.local.refresh()
            remote = RemoteState(dict.fromkeys(read, UNLISTED), read)
            newest = previous.get("open_file") if open_file is None else open_file
            statuses = {newest["directory"]: parse_status(newest["status"])} if newest else {}
            found = self.local.standing(remote, statuses)
            copies = {name: remote.where(item) for name, item in self.local.manifests().items()}
            errors = {**previous.get("errors", {}), **troubles}
            is_whole = finished and not found.behind and not any(errors.values())
            return {
                "at": self.clock(),
                "whole_at": self.clock() if is_whole else previous.get("whole_at"),
                "through": found.through,
                "behind": found.behind,
                "trouble": "; ".join(dict.fromkeys(filter(None, errors.values()))),
                "rpo_limit_s": self.rpo,
                "fulls": {name: self.record.at(copy) for name, copy in copies.items() if copy},
                "errors": errors,
                "open_file": newest,
            }

        return self.record.update_status(update)
