# SPDX-License-Identifier: GPL-3.0-or-later
"""The playbook ``support_bundle``, while a host is down and an applier's error quotes a row."""

import tarfile

import pytest

from harness.cluster import Cluster
from harness.playbooks import Playbooks
from harness.servers import Servers
from lab.process import wait_until

pytestmark = [pytest.mark.lab, pytest.mark.long]

ROW = "INSERT INTO bundle.t VALUES (CONCAT('canary', CHAR(10), 'canary'))"
SCHEMA = "SHOW DATABASES LIKE 'bundle'"
ERROR = "SELECT MAX(LAST_ERROR_MESSAGE) FROM performance_schema.replication_applier_status_by_worker"


def unlogged(hosts, name, statement):
    opened = "SET GLOBAL super_read_only = OFF; SET sql_log_bin = 0"
    hosts.sql(name, f"{opened}; {statement}; SET GLOBAL super_read_only = ON")


def test_the_bundle_has_every_host_and_neither_secrets_nor_rows(tmp_path):
    cluster = Cluster.open()
    cluster.repair()
    hosts, primary, names = cluster.hosts, cluster.primary().name, [m.name for m in cluster.access.members]
    broken, down = [name for name in names if name != primary][:2]
    hosts.sql(primary, "CREATE DATABASE bundle; CREATE TABLE bundle.t (name VARBINARY(40) PRIMARY KEY)")
    Servers(hosts, names).catch_up()
    try:
        unlogged(hosts, broken, ROW)
        hosts.sql(primary, ROW)
        wait_until(lambda: "canary" in hosts.sql(broken, ERROR), deadline=60, what="the error", hint=broken)
        hosts.inject(down, "host_gone")
        done = Playbooks(tmp_path).run("support_bundle")
    finally:
        hosts.heal()
        unlogged(hosts, broken, "DELETE FROM bundle.t")
        hosts.sql(broken, "START REPLICA")
        hosts.sql(primary, "DROP DATABASE bundle")
        for name in (broken, down):
            wait_until(lambda name=name: not hosts.sql(name, SCHEMA), deadline=120, what="the DROP", hint=name)
        cluster.repair()
    with tarfile.open(done.log.with_suffix("") / "support_bundle.tgz") as bundle:
        files = {
            each.name.split("/")[1][:-4]: bundle.extractfile(each).read().decode() for each in bundle if each.isfile()
        }
    assert f"could not be read: {down}." in done.output and files[down].startswith("Not collected")
    assert all(text in files[broken] for text in ("Last_SQL_Errno = 1062", "[ERROR] [MY-", "sync_binlog = 1"))
    assert "lease" in files[primary] and "control1" in files
    secrets = [path.read_text().split()[0] for path in (hosts.lab.config.state / "secrets").iterdir()]
    assert secrets
    assert not [
        name for name, text in files.items() if any(each in text for each in (*secrets, "canary", "PRIVATE KEY"))
    ]
