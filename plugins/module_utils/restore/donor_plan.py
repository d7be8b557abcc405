# SPDX-License-Identifier: BSD-2-Clause
"""Choose the backup for a clone donor and predict the donor's GTID set. Pure."""

from __future__ import annotations

from typing import Sequence

from ..backup.contents import Contents, FullBackup
from ..backup.coverage import ArchivedBinlog
from ..backup.manifest import PHYSICAL
from ..clone.predicted_donor import PredictedDonor
from ..gtid import EMPTY, union


def newest_physical_backup(fulls: Sequence[FullBackup], name: str = "") -> str:
    """Return the name of the newest usable physical backup; empty if there is none.

    A dump does not qualify: of the ``mysql`` schema it holds only accounts and stored programs.

    :param name: consider only this backup.
    """
    usable = [
        full for full in fulls if full.manifest.method in PHYSICAL and not full.problem and name in ("", full.name)
    ]
    return max(usable, key=lambda full: full.manifest.finished_at).name if usable else ""


def predict_donor(contents: Contents, name: str, version: str) -> PredictedDonor:
    """Predict the state of a server restored from this backup and all archived binlogs after it.

    :param version: version of the mysqld that will run it.
    """
    full = next(full for full in contents.fulls if full.name == name)
    received = contents.status.durable if contents.status else EMPTY
    after = union(
        (received if each.entry is None else each.entry.gtids) - each.without
        for each in ArchivedBinlog(contents).path(full)
    )
    about = full.manifest
    return PredictedDonor(version, about.gtids | after, about.data_size, about.settings)
