# SPDX-License-Identifier: GPL-3.0-or-later
"""A replica that was cut off with its primary: the rejoin service, run on its host, archives and clones."""

from __future__ import annotations

import json
import shutil
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
import scratch
from containers import docker
from waiting import eventually

LIBRARY = "ansible_collections/lossless/mysql_ha/plugins"


def rejoin_service(cluster, server, **settings):
    """Run the service once, as systemd would. Return its log and its exit status."""
    values = {
        "cluster": "scratch",
        "name": server.name,
        "members": [each.as_member() for each in cluster.servers],
        **dict.fromkeys(("user", "keeper_user"), scratch.ADMIN),
        **dict.fromkeys(("password", "keeper_password"), scratch.ADMIN_PASSWORD),
        **dict.fromkeys(("ca", "replication_ca"), "/scratch/ca.pem"),
        "replication_user_prefix": scratch.REPLICATION_PREFIX,
        "replication_password": scratch.REPLICATION_PASSWORD,
        "clone_user": scratch.CLONE,
        "clone_password": scratch.CLONE_PASSWORD,
        "unix_socket": "/tmp/mysqld.sock",
        "data_directory": "/var/lib/mysql",
        "log_bin_index": "/var/lib/mysql/binlog.index",
        "archive_directory": "/srv/archive",
        "record_directory": "/srv/rejoin",
        **settings,
    }
    program = f"{LIBRARY.replace('/', '.')}.module_utils.rejoin.follow"
    script = (
        f"umask 077; cat >/tmp/r.json; PYTHONPATH=/scratch python3 -B -m {program} --config /tmp/r.json 2>&1; echo $?"
    )
    output = docker("exec", "-i", "-u", "0", server.container, "sh", "-c", script, given=json.dumps(values))
    assert "canary" not in output
    log, _newline, status = output.rpartition("\n")
    return log, int(status)


@pytest.mark.long
def test_replica_with_an_unacknowledged_row_is_archived_cloned_and_registered(lossless):
    cluster, failover = lossless(5, k=2)
    old, stranded, *others = cluster.servers
    shutil.copytree(Path(__file__).parents[3] / "plugins", cluster.farm.files / LIBRARY, dirs_exist_ok=True)
    old.sql("CREATE DATABASE d", "CREATE TABLE d.t (id INT PRIMARY KEY)", "INSERT INTO d.t VALUES (1)")
    for each in others:
        each.catches_up(old)
        each.sql("STOP REPLICA IO_THREAD")
    with ThreadPoolExecutor(1) as pool:
        pool.submit(old.sql, "INSERT INTO d.t VALUES (2)")
        eventually(lambda: stranded.value("COUNT(*) FROM d.t") == 2)
        old.kill()
    docker("pause", stranded.container)
    try:
        done = failover(mode="emergency", primary="s3")  # s4 may have received one more heartbeat
    finally:
        docker("unpause", stranded.container)
    assert (done["new_primary"], done["zero_loss"]) == ("s3", "proven"), done
    others[0].sql("INSERT INTO d.t VALUES (3)")

    log, status = rejoin_service(cluster, stranded, clone_password="wrong")
    assert status == 75 and "archived in /srv/archive" in log and "the clone failed" in log, log
    assert stranded.value("@@super_read_only") == 1
    log, status = rejoin_service(cluster, stranded)
    assert status == 75 and "cloning from s3" in log, log
    stranded.wait()
    log, status = rejoin_service(cluster, stranded)
    assert status == 0 and "replicating from s3" in log, log

    assert [m.name for m in cluster.maintain("bring_back", "s2").after.term.acknowledgers] == ["s2", "s4", "s5"]
    assert [row["id"] for row in stranded.sql("SELECT id FROM d.t")] == [1, 3]
    assert docker("exec", "-u", "0", stranded.container, "ls", "/srv/rejoin") == "cloned.json", "an attempt is open"
