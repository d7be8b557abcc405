# SPDX-License-Identifier: GPL-3.0-or-later
"""``CREATE TABLE ... SELECT`` in each kind of binlog replay. MySQL 8 accepts no other statement within it."""

from __future__ import annotations

import contextlib
import subprocess
import uuid

import pytest
import scratch
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import GtidSet

# pylint: disable-next=unused-import
from backup_cluster import cluster, pitr_cluster, streamed  # noqa: F401 - fixtures
from module_runner import ROOT
from test_xa_restore import on_copy, restore
from waiting import eventually

pytestmark = pytest.mark.long

REPLAY = """
import sys
from ansible_collections.lossless.mysql_ha.plugins.module_utils.recovery import archived_transactions
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore import clients
mysql = [*clients.mysql_command(""), "--protocol=TCP", "--port=33062", "--host=" + sys.argv[1]]
archived_transactions.replay("mysqlbinlog", sys.stdin.buffer.read(), mysql)
"""


@contextlib.contextmanager
def without_the_writer(server):
    with server.connected() as connection, connection.cursor() as cursor:
        cursor.execute("LOCK TABLES app.written WRITE")
        yield


def test_restore_that_ends_with_it_has_the_table_or_fails(pitr_cluster):  # noqa: F811
    servers, s1, following = pitr_cluster, pitr_cluster.s1, f"{uuid.uuid4()}:1"
    backup = servers.run(servers.request_json("clone"))["manifest"]["name"]
    with without_the_writer(s1):
        s1.sql("CREATE TABLE app.copied (PRIMARY KEY (id)) SELECT 5 AS id")
        s1.sql(f"SET gtid_next = '{following}'", "DROP TABLE app.copied")
    eventually(lambda: GtidSet.parse(following) <= streamed(servers))

    assert "code" not in restore(servers, backup, before=following)
    assert on_copy(servers, "TABLE app.copied") == ["5"]
    result = restore(servers, backup, before=following, replay="mysqlbinlog")
    if "code" in result:
        assert s1.variable("version").startswith("8."), result
        assert result["code"] == "restore_program_failed" and "mysql_ha_restore_replay" in result["next_step"], result
    else:
        assert on_copy(servers, "TABLE app.copied") == ["5"]


@pytest.mark.parametrize("compression", ["OFF", "ON"])
def test_forced_promotion_applies_it_and_keeps_the_comments_of_routines(cluster, compression):  # noqa: F811
    s1, s3, schema = cluster.s1, cluster.s3, f"copied_{compression.lower()}"
    with without_the_writer(s1):
        binlog = s1.sql("FLUSH BINARY LOGS", "SHOW BINARY LOGS")[-1]["Log_name"]
        s1.sql(
            f"SET binlog_transaction_compression = {compression}",
            f"CREATE DATABASE {schema}",
            f"USE {schema}",
            "CREATE TABLE plain (PRIMARY KEY (id)) SELECT 1 AS id",
            "CREATE TABLE parts (PRIMARY KEY (id)) PARTITION BY HASH (id) PARTITIONS 2 SELECT 2 AS id",
            "CREATE TABLE no_rows (PRIMARY KEY (id)) SELECT id FROM plain WHERE id = 0",
            "CREATE PROCEDURE commented() SELECT\n# at 4\n1",
            "FLUSH BINARY LOGS",
        )
    read = ["docker", "exec", s1.container, "cat", s1.variable("datadir") + binlog]
    cluster.emptied_s3()
    inside = ["docker", "exec", "-i", f"--env=PYTHONPATH={ROOT}/build/collections", cluster.host, "bash", "-c"]
    replay = [*inside, f'{scratch.OWN_FIRST} exec python3 -c "$0" {s3.address}', REPLAY]
    subprocess.run(replay, input=subprocess.check_output(read), check=True)

    rows = s3.sql(f"USE {schema}", "TABLE plain UNION ALL TABLE parts UNION ALL TABLE no_rows")
    assert [row["id"] for row in rows] == [1, 2]
    assert "\n# at 4\n" in s3.sql(f"SHOW CREATE PROCEDURE {schema}.commented")[0]["Create Procedure"]
