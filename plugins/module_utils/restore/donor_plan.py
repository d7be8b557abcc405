# SPDX-License-Identifier: BSD-2-Clause
"""Choose the backup for a clone donor and predict the donor's GTID set. Pure."""

from __future__ import annotations

from typing import Sequence

from ..backup.contents import Contents, FullBackup
from ..backup.coverage import ArchivedBinlog
from ..backup.manifest import PHYSICAL
from ..clone.predicted_donor import PredictedDonor
from ..gtid import EMPTY
from .backup_choice import by_preference, final_gtids, suits_donor


def newest_physical_backup(fulls: Sequence[FullBackup], name: str = "") -> str:
    """Return the name of the best recent physical backup for a donor; empty if there is none.

    :param name: consider only this backup, even if it failed verification.
    """
    usable = [full for full in fulls if full.manifest.method in PHYSICAL and not full.problem]
    suitable = [full for full in usable if (full.name == name if name else suits_donor(full))]
    return by_preference(suitable)[0].name if suitable else ""


def predict_donor(contents: Contents, name: str, version: str) -> PredictedDonor:
    """Predict the state of a server restored from this backup and all archived binlogs after it.

    :param version: version of the mysqld that will run it.
    """
    full = next(full for full in contents.fulls if full.name == name)
    received = contents.status.durable if contents.status else EMPTY
    gtids = final_gtids(full, ArchivedBinlog(contents), received)
    return PredictedDonor(version, gtids, full.manifest.data_size, full.manifest.settings)
