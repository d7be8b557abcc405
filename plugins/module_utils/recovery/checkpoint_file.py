# SPDX-License-Identifier: BSD-2-Clause
"""The files in which a cluster restore keeps its progress, next to the clone donor on the backup host."""

from __future__ import annotations

import contextlib
import dataclasses
import json
import os
from typing import Any, Optional

from ..errors import HaError
from ..files import durable_file
from ..restore import run as restore
from .model import Checkpoint

STOP_WITHIN = 600.0


class CheckpointFile:
    """The checkpoint of the last restore of one cluster. ``into``: the directory of its clone donor."""

    def __init__(self, into: str) -> None:
        self.into = into
        self.spool = f"{into}.surviving"
        self._path = f"{into}.json"

    def read(self) -> Optional[Checkpoint]:
        """Read the checkpoint of the last restore. Return None if there is none.

        :raises HaError: ``restore_checkpoint_broken``.
        """
        try:
            with open(self._path, encoding="utf-8") as file:
                return Checkpoint.of(json.load(file))
        except FileNotFoundError:
            return None
        except (OSError, ValueError, TypeError) as error:
            raise HaError(
                "restore_checkpoint_broken",
                f"cannot read the progress of the last restore in {self._path}: {error}",
                next_step="Move that file away. The next run then starts over, and asks before it overwrites data.",
            ) from error

    def of_run(self, run_id: str) -> Checkpoint:
        """Read the checkpoint, and check that it still belongs to the restore ``run_id``.

        :raises HaError: ``restore_superseded``.
        """
        found = self.read()
        if found is None or found.run_id != run_id:
            raise HaError(
                "restore_superseded",
                f"another restore of this cluster has started since the restore {run_id}",
                evidence={"run_id": run_id, "other": found.run_id if found else ""},
                next_step="Let that one finish.",
            )
        return found

    def write(self, checkpoint: Checkpoint, **changes: Any) -> Checkpoint:
        changed = dataclasses.replace(checkpoint, **changes)
        durable_file.replace(self._path, json.dumps(dataclasses.asdict(changed), indent=1)).close()
        return changed

    def remove_donor(self) -> None:
        restore.remove_copy(self.into, check_only=False, within=STOP_WITHIN)

    def remove_spool(self) -> None:
        with contextlib.suppress(FileNotFoundError):
            os.unlink(self.spool)


def progress(checkpoint: Checkpoint) -> dict[str, Any]:
    return {"checkpoint": dataclasses.asdict(checkpoint)}
