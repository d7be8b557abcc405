# SPDX-License-Identifier: BSD-2-Clause
"""Read the withdrawn proofs from the servers."""

from __future__ import annotations

import functools

from ..server import schema
from ..server.session import Session
from ..server.state import GIVEN_UP, WITHDRAWN, Observation
from .lineage import TERMS_PER_TIMELINE
from .observe import Members
from .withdrawal import Withdrawal, merge

# A restore has given up whatever an earlier timeline lost.
_SELECT = f"""SELECT server_uuid, term, state, gtids, archive, detail FROM {schema.SCHEMA}.rejoin
    WHERE state IN ('{WITHDRAWN}', '{GIVEN_UP}') AND term DIV {TERMS_PER_TIMELINE} =
        (SELECT term DIV {TERMS_PER_TIMELINE} FROM {schema.SCHEMA}.term ORDER BY revision DESC LIMIT 1)
    ORDER BY term"""
_NEXT_TERM = schema.SELECT_TERM.replace("ORDER BY revision DESC", "WHERE term > %s ORDER BY revision")


def read_withdrawals(session: Session, *, within: float) -> tuple[Withdrawal, ...]:
    """Return the withdrawn proofs of the current timeline, oldest first; none if the schema does not exist yet."""
    found = []
    for row in schema.query_if_exists(session, _SELECT, within=within) or ():
        following = session.one(_NEXT_TERM, (row["term"],), within=within)
        promotion = schema.term_from_row(following) if following else None
        entry = promotion.entry(row["server_uuid"]) if promotion else None
        found.append(
            Withdrawal(
                member=entry.name if entry else row["server_uuid"],
                server_uuid=row["server_uuid"],
                old_term=int(row["term"]),
                gtids=row["gtids"],
                archive=row["archive"],
                evidence=row["detail"],
                given_up=row["state"] == GIVEN_UP,
                run_id=promotion.run_id if promotion else "",
            )
        )
    return tuple(found)


def read_from_members(pool: Members, observation: Observation, *, within: float) -> tuple[Withdrawal, ...]:
    """Return the withdrawn proofs that any reachable server knows of. A server whose query fails is left out."""
    names = [name for name, state in observation.database_servers.items() if state.term]
    answers = pool.on_each(names, functools.partial(read_withdrawals, within=within), within=within)
    return merge(each for answer in answers.values() if isinstance(answer, tuple) for each in answer)
