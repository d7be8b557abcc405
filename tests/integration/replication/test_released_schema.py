# SPDX-License-Identifier: GPL-3.0-or-later
"""This version reads and writes the schema ``lossless_ha`` as each earlier release created it."""

from __future__ import annotations

import subprocess
import tarfile
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import schema
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Session
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import Rejoin
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology.withdrawal_queries import read_withdrawals

from tests import released_data

RELEASES = sorted((Path(__file__).parents[2] / "unit/released").glob("*.tgz"))
MEMBERS = {
    "8e4a526": ["db1", "db2", "db3"],
    "1e4ae68": ["db1", "db2", "db3", "db4", "db5"],
    "0.3.0": ["db1", "Payments-DB2", "db3.mysql-headless.payments-production.eu-central-1.internal.example"],
}


def load(cluster: Any, dump: bytes) -> tuple[Any, Session]:
    (server,) = cluster.servers
    server.sql("SET GLOBAL super_read_only = OFF", "SET GLOBAL read_only = OFF")
    client = ("docker", "exec", "-i", server.container, "mysql", "--protocol=tcp", "--user=root")
    subprocess.run(client, input=dump, check=True)
    return server, Session.connect(server.name, server.address, 33062, cluster.login, within=5)


@pytest.mark.parametrize("release", RELEASES, ids=lambda path: path.stem)
def test_released_rows_are_read_and_new_rows_are_appended(release: Path, fresh: Any) -> None:
    with tarfile.open(release) as opened:
        server, session = load(fresh(1), opened.extractfile("lossless_ha.sql").read())
    before = {table: server.value(f"COUNT(*) FROM lossless_ha.{table}") for table in schema.TABLES}
    assert all(before.values())

    schema.create(session, within=5)
    found = schema.term_from_row(session.one(schema.SELECT_TERM, within=5))
    assert found.revision == before["term"] and [member.name for member in found.members] == MEMBERS[release.stem]
    heartbeats = [schema.heartbeat_from_row(row) for row in session.query(schema.SELECT_HEARTBEATS, within=5)]
    assert found.primary_uuid in {heartbeat.server_uuid for heartbeat in heartbeats}
    (returned,) = schema.read_rejoin_states(session, within=5)

    schema.write_term(session, schema.revised(found, reason="the next release"), within=5)
    schema.write_rejoin(session, Rejoin(returned, found.term + 1, "verified", "", "", ""), within=5)
    after = {table: server.value(f"COUNT(*) FROM lossless_ha.{table}") for table in schema.TABLES}
    assert after == {table: count + 1 for table, count in before.items()}
    assert schema.term_from_row(session.one(schema.SELECT_TERM, within=5)).members == found.members
    session.close()


@released_data.required
@pytest.mark.parametrize(
    ("release", "sidecars", "withdrawn"), [("2834d3e7", 3, []), ("02e7e171", 0, ["db3"]), ("5925e40b", 0, [])]
)
def test_sidecars_and_withdrawn_proofs_outlast_a_new_record(release, sidecars, withdrawn, fresh):
    _server, session = load(fresh(1), (released_data.stored_by(release) / "lossless_ha.sql").read_bytes())
    schema.create(session, within=5)
    found = schema.term_from_row(session.one(schema.SELECT_TERM, within=5))
    assert found.acknowledgers and sum(bool(member.sidecar_port) for member in found.members) == sidecars
    schema.write_term(session, schema.revised(found, reason="the next release"), within=5)
    assert schema.term_from_row(session.one(schema.SELECT_TERM, within=5)).members == found.members
    assert [each.member for each in read_withdrawals(session, within=5)] == withdrawn
    session.close()
