# SPDX-License-Identifier: BSD-2-Clause
"""Predict a restore as it will be once the surviving transactions are archived. Changes nothing."""

from __future__ import annotations

import dataclasses
from typing import Optional, Sequence

from ...coerce import utc
from ...errors import HaError
from ...gtid import union
from ...restore import run as restore
from ...restore.plan import is_after_archive
from ...restore.target import Before, Moment, Newest, Target, Through
from .plan import Piece, Salvage


def predict(request: restore.Request, salvage: Salvage, timeline: int) -> restore.Prediction:
    """Return what ``restore.predict`` will return once the salvaged transactions are archived.

    :param timeline: the number of the current timeline.
    :raises HaError: as ``restore.predict``.
    """
    target = request.spec.target
    if not salvage.pieces or request.spec.timeline not in (0, timeline):
        return restore.predict(request)
    taken = _up_to(target, salvage.pieces)
    if taken is not None:
        gtids = union(each.gtids for each in taken)
        without = [each for each in request.without if each.as_set() - gtids]
        spec = dataclasses.replace(request.spec, target=Newest())
        if taken or not isinstance(target, Moment) or _is_after_archive(request):
            found = restore.predict(dataclasses.replace(request, spec=spec, without=without))
            if not found.plan.ends_early:
                last_at = taken[-1].extent.last_at / 1e6 if taken else found.last_at
                return dataclasses.replace(found, gtids=(found.gtids - salvage.dropped) | gtids, last_at=last_at)
    try:
        return restore.predict(request)
    except HaError as error:
        if error.code == "restore_unreachable" and taken is None:
            last = utc(salvage.pieces[-1].extent.last_at // 1_000_000)
            error.next_step = f"{error.next_step} The surviving logs reach {last}; omit the target to restore them all."
        raise


def _up_to(target: Target, pieces: Sequence[Piece]) -> Optional[Sequence[Piece]]:
    """Return the pieces up to the target, at which the scan has divided them; None if they do not reach it."""
    for number, each in enumerate(pieces):
        if isinstance(target, Moment) and each.extent.last_at > target.at:
            return pieces[:number]
        if isinstance(target, (Through, Before)) and target.gtid.as_set() <= each.gtids:
            return pieces[: number + isinstance(target, Through)]
    return pieces if target in (Newest(), Moment(pieces[-1].extent.last_at)) else None


def _is_after_archive(request: restore.Request) -> bool:
    try:
        restore.plan(request)
    except HaError as error:
        return is_after_archive(error)
    return False
