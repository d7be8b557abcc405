# SPDX-License-Identifier: BSD-2-Clause
"""Damage to the schema ``lossless_ha``, as the manager's polls show it; see ``topology/schema_damage.py``. Pure."""

from __future__ import annotations

import dataclasses
from typing import Mapping, Optional, Union

from ..mysql_errors import ER
from ..server.state import TermRow
from ..topology.schema_damage import describe_appliers, describe_record
from .sample import PollFailure, Sample


@dataclasses.dataclass(frozen=True)
class SchemaDamage:
    """The damage to one cluster's ``lossless_ha`` schema that the polls have shown.

    :param record: what is wrong with the membership record, or empty.
    :param appliers: what is wrong with the appliers, or empty.
    :param committed: the newest record that was seen on the primary that it names. A replica can have a record before
        the primary has committed it.
    :param is_possible: there is no record, or it names a replica as the primary. Only a full check can tell why.
    """

    record: str = ""
    appliers: str = ""
    committed: Optional[TermRow] = None
    is_possible: bool = False

    @property
    def findings(self) -> tuple[str, ...]:
        """Describe the damage. While there is any, moving a live primary cannot help: every candidate shares it."""
        return tuple(each for each in (self.record, self.appliers) if each)


def update(
    before: SchemaDamage, term: Optional[TermRow], primary: str, answers: Mapping[str, Union[Sample, PollFailure]]
) -> SchemaDamage:
    """Evaluate one tick. ``term`` is the newest record ever seen, and names ``primary``."""
    samples = [each for each in answers.values() if isinstance(each, Sample)]
    own, committed, record = answers.get(primary), before.committed if term else None, ""
    if isinstance(own, PollFailure) and own.errno in ER.TABLE_MISSING:
        record = describe_record(primary, "", None, None)
    elif isinstance(own, Sample):
        if own.term == term:
            committed = term
        if committed == term or any(each.stopped_by_dump and each.term == term for each in samples):
            record = describe_record(own.name, own.server_uuid, own.term, term)
    if term is None:
        is_possible = any(isinstance(each, Sample) or each.errno in ER.TABLE_MISSING for each in answers.values())
    else:
        is_possible = isinstance(own, Sample) and any(s.writable and own.attached_to(s.server_uuid) for s in samples)
    appliers = describe_appliers([each.name for each in samples if each.stopped_by_dump])
    found = SchemaDamage(record, appliers, committed, is_possible)
    return before if found == before else found
