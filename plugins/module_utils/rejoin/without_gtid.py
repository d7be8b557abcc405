# SPDX-License-Identifier: BSD-2-Clause
"""What a rejoin does with the stand-ins for transactions without a GTID (``server/stand_in.py``). Pure."""

from __future__ import annotations

from ..gtid import GtidSet
from ..refusal import Reason
from ..server import stand_in
from ..server.stand_in import DIRECTORY


def find_risks(gtids: GtidSet) -> list[Reason]:
    """Return a reason against discarding these GTIDs if they include stand-ins for transactions without a GTID.

    No proof covers such transactions, so only an operator may accept their loss.
    """
    found = stand_in.among(gtids)
    if not found:
        return []
    message = f"{found} stands for transactions without a GTID, which were committed without any replica"
    return [Reason("transactions_without_gtid", message, {"gtids": str(found)}, f"Review the binlogs in {DIRECTORY}.")]


def split_archived(gtids: GtidSet) -> tuple[GtidSet, list[str]]:
    """Return the GTIDs that are still to be archived, and the directory that has the binlogs of the others."""
    found = stand_in.among(gtids)
    return gtids - found, [DIRECTORY] if found else []
