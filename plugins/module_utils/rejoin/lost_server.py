# SPDX-License-Identifier: BSD-2-Clause
"""Accept the loss of a withdrawn proof whose old primary is gone, so that no rejoin can record that."""

from __future__ import annotations

import contextlib
import dataclasses
from typing import Sequence

from ..errors import HaError
from ..gtid import GtidSet
from ..server import schema
from ..server.session import Login
from ..server.state import Member
from ..topology.observe import Members
from ..topology.withdrawal import Withdrawal
from ..topology.withdrawal_queries import read_from_members

_WITHIN = 5.0


def give_up(
    members: Sequence[Member], login: Login, name: str, gtids: GtidSet, *, check_only: bool
) -> Sequence[Withdrawal]:
    """Record the loss of these transactions of a server that does not answer. Return its withdrawals, as they were.

    :raises HaError: ``primary_does_not_answer``, or the statement failed.
    """
    with contextlib.closing(Members(members, login, connect_within=_WITHIN)) as pool:
        seen = pool.observe(within=_WITHIN)
        found = [
            each
            for each in read_from_members(pool, seen, within=_WITHIN)
            if each.member == name and each.is_covered_by(gtids) and not seen.by_uuid(each.server_uuid)
        ]
        primary = seen.by_uuid(seen.term.primary_uuid) if seen.term else None
        for each in (withdrawal for withdrawal in found if not withdrawal.given_up):
            if primary is None:
                message = f"cannot record the loss of {each.gtids}: the primary is unreachable"
                raise HaError(
                    "primary_does_not_answer", message, next_step="Run the playbook lossless.mysql_ha.repair."
                )
            if not check_only:
                row = dataclasses.replace(each, given_up=True).as_row()
                schema.write_rejoin(pool.session(primary.name), row, within=_WITHIN)
    return found
