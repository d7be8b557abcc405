# SPDX-License-Identifier: GPL-3.0-or-later
"""What the binlog of a stopped server shows about its last role."""

from __future__ import annotations

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.rejoin import stopped_server

from tests.unit.recovery.logs import A, B, log_file, promote, write

PRIMARY = promote([], A, 1, 4)
DEMOTED = promote(PRIMARY, B, 2, 2)


@pytest.mark.parametrize(
    ("history", "was_replica"),
    [(PRIMARY, False), (write(PRIMARY, B, 2), False), (DEMOTED, True), (promote(DEMOTED, A, 3, 0), False)],
    ids=["primary", "primary with a second source", "demoted a moment ago", "promoted again"],
)
def test_former_primary_is_a_replica_from_the_record_of_its_successor_on(tmp_path, history, was_replica):
    (tmp_path / "binlog.000001").write_bytes(log_file(history))
    (tmp_path / "binlog.index").write_text("./binlog.000001\n")
    paths = stopped_server.ServerPaths(str(tmp_path), str(tmp_path / "binlog.index"))
    assert stopped_server.ended_as_replica(paths, A) == was_replica
