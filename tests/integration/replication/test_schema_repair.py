# SPDX-License-Identifier: GPL-3.0-or-later
"""A dump or a statement damages the schema lossless_ha: the status names that, and one convergence repairs it."""

from __future__ import annotations

import contextlib
import time

import pytest
import scratch
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import schema
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology.observe import Members
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology.schema_damage_queries import read_findings
from waiting import eventually

pytestmark = pytest.mark.long
HISTORY = "SELECT * FROM lossless_ha.term ORDER BY revision"


class Scene:
    def __init__(self, cluster):
        self.cluster, self.primary = cluster, cluster.servers[0]
        cluster.converge()
        self.primary.sql("CREATE DATABASE app", "CREATE TABLE app.t (id SERIAL PRIMARY KEY)")

    def pool(self):
        return contextlib.closing(Members(self.cluster.members(), self.cluster.login, connect_within=10))

    def shell(self, command):
        script = f"{scratch.OWN_FIRST} {command} -S /tmp/mysqld.sock"
        scratch.docker("exec", self.primary.container, "bash", "-c", script)

    def dump(self, what):
        self.shell(f"mysqldump {what} --set-gtid-purged=OFF >/tmp/dump.sql")

    def load(self):
        time.sleep(2)  # a table's times have whole seconds
        self.shell("mysql </tmp/dump.sql")

    def catch_up(self):
        for replica in self.cluster.servers[1:]:
            replica.catches_up(self.primary)

    def advance(self, primary=None):
        """Record a much later term, and leave only a heartbeat of it in the binlog, as after months."""
        with self.pool() as pool:
            row, session = pool.observe(within=10).term, pool.session("s1")
            self.term = row.term + 10
            row = schema.revised(row, term=self.term, primary_uuid=(primary or self.primary).uuid())
            schema.write_term(session, row, within=10)
            self.primary.sql("FLUSH BINARY LOGS", "INSERT INTO app.t VALUES ()")
            self.catch_up()
            self.primary.sql(f"PURGE BINARY LOGS TO '{self.primary.sql('SHOW BINARY LOGS')[-1]['Log_name']}'")
            session.execute("SET binlog_transaction_compression = %s", (self.term % 2,), within=10)
            if primary is None:
                schema.write_heartbeat(session, self.term, within=10)
            self.primary.sql("FLUSH BINARY LOGS")

    def findings(self):
        with self.pool() as pool:
            return "; ".join(read_findings(pool, pool.observe(within=10), within=10))

    def repair(self):
        executed = self.primary.value("@@gtid_executed")
        assert self.cluster.converge(check=True).changed and self.primary.value("@@gtid_executed") == executed
        report = self.cluster.converge()
        row = report.after.term
        assert row.term > self.term and (report.primary, row.n, row.k, row.proof) == ("s1", 2, 1, "proven")
        assert "Clone" not in [step["step"] for step in report.steps]
        self.primary.sql("INSERT INTO app.t VALUES ()")
        self.catch_up()
        assert len({str(s.sql("CHECKSUM TABLE app.t") + s.sql(HISTORY)[-1:]) for s in self.cluster.servers}) == 1
        locked = report.after.facts_of("s1").replication_accounts
        assert not any(locked[f"lossless_repl_{s.number}"] for s in self.cluster.servers)
        assert (
            self.primary.variable("read_only") == "OFF" and self.primary.status("Rpl_semi_sync_source_status") == "ON"
        )
        assert not self.findings() and not self.cluster.converge().changed
        return [step["step"] for step in report.steps]


@pytest.fixture(scope="module")
def scene(farm, new_cluster):
    return Scene(new_cluster(farm, farm.fresh(3)))


def test_dump_of_all_databases_from_an_earlier_primary(scene):
    scene.advance(scene.cluster.servers[1])
    scene.dump("--all-databases")
    scene.advance()
    history = scene.primary.sql(HISTORY)
    scene.load()
    eventually(lambda: "stopped the applier of s2, s3" in scene.findings() and "went back" in scene.findings())
    with pytest.raises(HaError, match="schema_damaged"):
        scene.cluster.maintain("take_out", "s2", "a test")
    scene.repair()
    assert scene.primary.sql(HISTORY)[:-1] == history


@pytest.mark.parametrize(
    "statement",
    [
        "DROP DATABASE lossless_ha",
        *(f"DROP TABLE lossless_ha.{table}" for table in schema.TABLES),
        "TRUNCATE lossless_ha.term",
        "DELETE FROM lossless_ha.term",
        "SET sql_log_bin = 0; DROP DATABASE lossless_ha",
    ],
)
def test_dropped_or_emptied(scene, statement):
    scene.advance()
    scene.primary.sql(*statement.split(";"), "SET sql_log_bin = 1", "FLUSH BINARY LOGS", "INSERT INTO app.t VALUES ()")
    scene.catch_up()
    assert "was dropped" in scene.findings()
    scene.repair()


@pytest.mark.parametrize("logged", [1, 0])
def test_binlog_from_before_gtids_were_enabled(scene, logged):
    scene.advance()
    replicas = scene.cluster.servers[1:]
    for replica in replicas:
        replica.sql("STOP REPLICA")
    eventually(lambda: scene.primary.status("Rpl_semi_sync_source_clients") == "0")
    scene.primary.sql(
        "SET GLOBAL rpl_semi_sync_source_enabled = OFF",
        "SET GLOBAL gtid_mode = ON_PERMISSIVE",
        "SET gtid_next = ANONYMOUS",
        "DROP TABLE IF EXISTS app.absent",
        "SET gtid_next = AUTOMATIC",
        "SET GLOBAL gtid_mode = ON",
        "SET GLOBAL rpl_semi_sync_source_enabled = ON",
    )
    for replica in replicas:
        replica.sql("START REPLICA")
    eventually(lambda: scene.primary.status("Rpl_semi_sync_source_clients") == "2")
    scene.primary.sql(f"SET sql_log_bin = {logged}", "DROP DATABASE lossless_ha", "SET sql_log_bin = 1")
    scene.catch_up()
    scene.repair()


def test_plausible_record_from_a_dump_of_the_same_primary(scene):
    scene.dump("--databases lossless_ha")
    scene.advance()
    scene.load()
    scene.catch_up()
    scene.repair()
    assert [row["proof"] for row in scene.primary.sql(HISTORY)[-2:]] == ["unproven", "proven"]


def test_unlogged_load_without_the_primarys_heartbeat_row(scene):
    scene.dump("--databases lossless_ha --ignore-table=lossless_ha.heartbeat")
    scene.advance()
    scene.shell("mysql --init-command='SET sql_log_bin = 0' </tmp/dump.sql")
    scene.primary.sql("SET sql_log_bin = 0", "TRUNCATE lossless_ha.heartbeat")
    eventually(lambda: "went back" in scene.findings())
    scene.repair()


def test_rebuilt_table_is_no_damage(scene):
    time.sleep(2)
    scene.primary.sql("OPTIMIZE TABLE lossless_ha.term", "ALTER TABLE lossless_ha.term FORCE, ALGORITHM = COPY")
    assert not scene.findings() and not scene.cluster.converge().changed


def test_member_stays_out_of_service(scene):
    scene.cluster.maintain("take_out", "s3", "a test")
    scene.primary.sql("DROP DATABASE lossless_ha")
    assert list(scene.cluster.converge().after.term.out_of_service) == [scene.cluster.servers[2].uuid()]
    assert scene.cluster.maintain("bring_back", "s3").after.term.n == 2


def test_refusals_change_nothing_and_their_advice_works(scene):
    scene.advance()
    scene.primary.sql("DROP DATABASE lossless_ha")
    scene.catch_up()
    executed = scene.primary.value("@@gtid_executed")
    for replica in scene.cluster.servers[1:]:
        replica.kill()
        with pytest.raises(HaError, match="every server that may acknowledge must be reachable"):
            scene.cluster.converge()
        replica.start()
    with pytest.raises(HaError, match="restart mysqld on s1"):
        scene.cluster.converge()
    assert scene.primary.value("@@gtid_executed") == executed
    scene.primary.kill()
    scene.primary.start()
    steps = scene.repair()
    assert steps.index("Arm") < steps.index("WriteTerm") < steps.index("AllowWrites")
