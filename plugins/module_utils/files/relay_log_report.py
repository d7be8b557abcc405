# SPDX-License-Identifier: BSD-2-Clause
"""What the pre-start check found in the relay logs before mysqld opened them.

The check writes this file, and the keeper removes it once it has compared it with the running server. If mysqld starts
several times before that, the findings add up.
"""

from __future__ import annotations

import contextlib
import dataclasses
import json
import os
from typing import Optional

from ..errors import HaError
from ..gtid import EMPTY, GtidSet
from . import durable_file

DIRECTORY = "/var/lib/lossless-mysql-ha/received"
NAME = "relay-logs.json"


@dataclasses.dataclass(frozen=True)
class RelayLogReport:
    """The relay logs of the default channel, before any repair.

    :param complete: the transactions that were complete in them, including any behind a damaged part.
    :param damage: why transactions may be missing that ``complete`` does not list, as a clause. Empty for intact
        files, a torn tail, and damage that provably cost no unapplied transaction.
    :param last_committed_at: the original commit time of the last complete transaction, by its primary's clock.
    :param closed: mysqld closed the newest file, and so synced it.
    :param saved: the directory with the bytes that were cut or replaced; empty if there were none.
    """

    server_uuid: str
    complete: GtidSet = EMPTY
    damage: str = ""
    last_committed_at: float = 0.0
    closed: bool = False
    saved: str = ""

    def after(self, earlier: Optional[RelayLogReport]) -> RelayLogReport:
        """Return this report together with an earlier one that no keeper has evaluated. Pure."""
        if earlier is None or earlier.server_uuid not in ("", self.server_uuid):
            return self
        return RelayLogReport(
            self.server_uuid,
            earlier.complete | self.complete,
            earlier.damage or self.damage,
            self.last_committed_at or earlier.last_committed_at,
            earlier.closed and self.closed,
            earlier.saved or self.saved,
        )


def read(directory: str = DIRECTORY) -> Optional[RelayLogReport]:
    """Return the report; None if there is none. An unreadable one counts as damage."""
    path = os.path.join(directory, NAME)
    try:
        with open(path, encoding="utf-8") as stream:
            values = json.load(stream)
        return RelayLogReport(**dict(values, complete=GtidSet.parse(values["complete"])))
    except FileNotFoundError:
        return None
    except (HaError, KeyError, OSError, TypeError, ValueError):
        return RelayLogReport("", damage=f"{path} is unreadable")


def write(report: RelayLogReport, directory: str = DIRECTORY) -> None:
    """Add the findings, and sync them to disk. Call this before a relay log is changed.

    :raises OSError:
    """
    total = report.after(read(directory))
    durable_file.make_directory(directory)
    text = json.dumps(dict(vars(total), complete=str(total.complete)))
    durable_file.replace(os.path.join(directory, NAME), text + "\n").close()


def remove(directory: str = DIRECTORY) -> None:
    """Remove a report that has been evaluated.

    :raises OSError:
    """
    with contextlib.suppress(FileNotFoundError):
        os.unlink(os.path.join(directory, NAME))
        durable_file.sync_directory(directory)
