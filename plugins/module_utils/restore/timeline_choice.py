# SPDX-License-Identifier: BSD-2-Clause
"""Choose the timeline of a restore. Pure."""

from __future__ import annotations

from typing import Sequence, Union

from ..backup.index import Closed
from ..backup.lineage import Lineage
from ..binlog.events import Gtid
from ..coerce import utc
from ..refusal import Reason
from .target import Before, Moment, Target, Through

_OPTION = "mysql_ha_restore_timeline (module option timeline)"


def choose_timeline(lineage: Lineage, target: Target, wanted: int = 0) -> Union[int, Reason]:
    """Return the timeline that contains the target, or why the wanted one does not. ``wanted``: 0 for any."""
    if wanted and wanted not in lineage.timelines:
        known = f"timelines 1 to {lineage.current}" if lineage.current > 1 else "only timeline 1"
        return Reason(
            "timeline_unknown",
            f"there is no timeline {wanted}: the repository has {known}",
            {"timeline": wanted, "current": lineage.current},
            f"Choose one that mysql-ha backups lists, or omit {_OPTION}.",
        )
    if isinstance(target, Moment):
        return _for_time(lineage, target.at / 1e6, wanted)
    if isinstance(target, (Through, Before)) and lineage.current > 1:
        return _for_gtid(lineage, target.gtid, wanted)
    return wanted or lineage.current


def _for_time(lineage: Lineage, moment: float, wanted: int) -> Union[int, Reason]:
    serving = lineage.at_time(moment)
    if wanted in (0, serving):
        return serving
    forks = lineage.forks(serving, wanted)
    if forks is not None and all(moment <= each.restored_to for each in forks):
        return wanted
    # If the source's clock was ahead of the backup host's, a timeline has commits after its successor began.
    if wanted < serving and any(isinstance(e, Closed) and moment <= e.last / 1e6 for e in lineage.entries(wanted)):
        return wanted
    return _mismatch(utc(moment), wanted, serving)


def _for_gtid(lineage: Lineage, gtid: Gtid, wanted: int) -> Union[int, Reason]:
    owners = [number for number in lineage.timelines if gtid.as_set() <= lineage.committed(number)]
    if wanted:
        is_elsewhere = owners and wanted not in owners and not gtid.as_set() <= lineage.timelines[wanted].base
        return _mismatch(str(gtid), wanted, owners[-1]) if is_elsewhere else wanted
    if len(owners) > 1:
        return _ambiguous(gtid, owners)
    return owners[0] if owners else lineage.current


def _mismatch(target: str, wanted: int, right: int) -> Reason:
    return Reason(
        "timeline_mismatch",
        f"timeline {wanted} does not contain {target}, which is on timeline {right}",
        {"wanted": wanted, "timeline": right},
        f"Set {_OPTION} to {right}, or omit it.",
    )


def _ambiguous(gtid: Gtid, owners: Sequence[int]) -> Reason:
    listed = " and ".join(map(str, owners))
    return Reason(
        "timeline_ambiguous",
        f"timelines {listed} each committed a transaction with the GTID {gtid}",
        {"gtid": str(gtid), "timelines": list(owners)},
        f"Set {_OPTION} to one of them. mysql-ha backups shows when each was in production.",
    )
