# SPDX-License-Identifier: GPL-3.0-or-later
"""Witnesses in the membership record."""

from __future__ import annotations

import json

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import schema
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import Member, TermRow


def stored(*members):
    term = TermRow(revision=1, term=1, primary_uuid="u1", members=members, k=1)
    row = {**vars(term), "members": schema.members_as_json(term)}
    return term, row


@pytest.mark.parametrize("third", [{"witness": True}, {"sidecar_port": 3316, "sidecar_uuid": "s3"}])
def test_release_without_witnesses_finds_no_semi_sync_replica(third):
    term, row = stored(
        *(Member(f"db{n}", f"h{n}", server_uuid=f"u{n}", **(third if n == 3 else {})) for n in (1, 2, 3))
    )
    assert [entry["acknowledges"] for entry in json.loads(row["members"])] == [False] * 3
    assert schema.term_from_row(row).members == term.members
    assert term.n == 2


def test_record_without_witnesses_is_stored_as_before():
    _term, row = stored(Member("db1", "h1", server_uuid="u1"), Member("db2", "h2", server_uuid="u2"))
    assert all(entry["acknowledges"] and "semi_sync" not in entry for entry in json.loads(row["members"]))
