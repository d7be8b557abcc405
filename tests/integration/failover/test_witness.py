# SPDX-License-Identifier: GPL-3.0-or-later
"""Two real servers and a real witness, which runs on this machine at the gateway address of their network."""

from __future__ import annotations

import contextlib
import ipaddress
import json
import os
import shutil
import subprocess
import sys
from pathlib import Path

import module_runner
import pytest
import scratch
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import GtidSet
from ansible_collections.lossless.mysql_ha.plugins.module_utils.migration.opening import reset_witnesses
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import witness as client
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Session
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import ON, Member
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology.observe import Members
from ansible_collections.lossless.mysql_ha.plugins.module_utils.witness import accounts, service
from ansible_collections.lossless.mysql_ha.plugins.module_utils.witness.catch_up import parse_owned
from ansible_collections.lossless.mysql_ha.plugins.module_utils.witness.checkpoint import CheckpointFile
from waiting import eventually

SERVER_ID = scratch.LARGEST
TABLE = ("CREATE DATABASE app", "CREATE TABLE app.t (id INT PRIMARY KEY, body LONGBLOB)")
SUMMARY = "SELECT id, CRC32(body) AS body FROM app.t ORDER BY id"


class Witness:
    def __init__(self, cluster, place, max_size):
        self.cluster, self.directory, self._config, self._process = (
            cluster,
            place / "data",
            place / "witness.json",
            None,
        )
        address = str(ipaddress.ip_address(cluster.farm.address(0)) - 9)
        self.member = Member("w", address, client.DEFAULT_PORT, client.DEFAULT_PORT, "z3", "one", witness=True)
        files = {name: place / name for name in ("cert", "key", "accounts")}
        for name, content in zip(("cert", "key"), cluster.farm._authority.sign("w", address, 3600), strict=True):
            files[name].write_bytes(content)
        wanted = [
            {"role": accounts.CONTROL, "user": scratch.ADMIN, "password": scratch.ADMIN_PASSWORD},
            {
                "role": accounts.REPLICATION,
                "user": scratch.REPLICATION_PREFIX,
                "password": scratch.REPLICATION_PASSWORD,
            },
        ]
        files["accounts"].write_text(json.dumps(accounts.updated([], wanted, keep_old=False)))
        config = {"server_id": SERVER_ID, "max_size": max_size, "bind_address": address, "ca": cluster.login.ca}
        config |= {"user": scratch.ADMIN, "password": scratch.ADMIN_PASSWORD, "directory": self.directory, **files}
        self._config.touch(0o600)
        self._config.write_text(json.dumps(config, default=str))

    def state(self):
        with contextlib.suppress(HaError):
            session = Session.connect("w", self.member.host, self.member.port, self.cluster.login, within=10)
            with contextlib.closing(session):
                return client.read_state(session, within=10)
        return None

    def start(self):
        command = [sys.executable, "-m", service.__name__, "--config", self._config]
        self._process = subprocess.Popen(command, env={**os.environ, "PYTHONPATH": os.pathsep.join(sys.path)})
        eventually(self.state, what="the witness")

    def kill(self):
        self._process.kill()
        self._process.wait()


def purge(server):
    server.sql(f"PURGE BINARY LOGS TO '{server.sql('SHOW BINARY LOGS')[-1]['Log_name']}'")
    return server.value("@@GLOBAL.gtid_purged")


@pytest.fixture
def witnessed(lossless, tmp_path):
    """Return a factory for ``(cluster, failover, witness)``, with s1 as the primary."""
    with contextlib.ExitStack() as stack:

        def make(max_size=1 << 30):
            cluster, failover = lossless(2)
            # As in Percona-Lab/percona-binlog-server#118, the source no longer has its first transactions.
            cluster.servers[1].catches_up(cluster.servers[0])
            cluster.servers[0].sql("FLUSH BINARY LOGS")
            eventually(lambda: purge(cluster.servers[0]))
            witness = Witness(cluster, tmp_path, max_size)
            stack.callback(witness.kill)
            witness.start()
            cluster.converge(members=(*cluster.members(), witness.member))
            cluster.servers[0].sql(*TABLE)
            cluster.servers[1].catches_up(cluster.servers[0])
            return cluster, failover, witness

        yield make


def executed(server):
    return GtidSet.parse(server.value("@@GLOBAL.gtid_executed"))


@pytest.mark.parametrize(
    "compression",
    [
        pytest.param("DO 0", id="none", marks=pytest.mark.long),
        pytest.param("SET GLOBAL replica_compressed_protocol = ON", id="zlib"),
        pytest.param(
            "CHANGE REPLICATION SOURCE TO SOURCE_COMPRESSION_ALGORITHMS = 'zstd'", id="zstd", marks=pytest.mark.long
        ),
    ],
)
def test_transactions_that_only_the_witness_has_reach_the_new_primary(witnessed, compression):
    cluster, failover, witness = witnessed()
    s1, s2 = cluster.servers
    s2.sql("STOP REPLICA IO_THREAD", compression)
    s1.sql("INSERT INTO app.t VALUES (1, 'small')", "FLUSH BINARY LOGS", "ALTER TABLE app.t ADD COLUMN more INT")
    # One event that is larger than a packet, and than a file of the witness.
    s1.sql(
        "SET binlog_transaction_compression = OFF", "INSERT INTO app.t VALUES (2, REPEAT(RANDOM_BYTES(1024), 20000), 2)"
    )
    if cluster.farm._version() >= (8, 3):
        s1.sql("SET gtid_next = 'AUTOMATIC:tagged'", "INSERT INTO app.t VALUES (3, 'tagged', 3)")
    rows, acknowledged = s1.sql(SUMMARY), executed(s1)
    witness.kill()
    witness.start()
    eventually(lambda: executed(s1) <= witness.state().received and witness.state().receiver.state == ON)
    s1.kill()
    assert not s2.sql(SUMMARY)

    done = failover(mode="emergency")
    assert (done.get("zero_loss"), done.get("new_primary")) == ("proven", "s2"), done
    assert sorted(done["proof"]["frozen"]) == ["s2", "w"]
    assert acknowledged <= executed(s2) and s2.sql(SUMMARY) == rows
    s2.sql("INSERT INTO app.t VALUES (4, 'acknowledged by the witness alone', 4)")
    assert executed(s2) <= witness.state().received


@pytest.mark.long
def test_catch_up_with_any_binlog_format_outlasts_the_replica_net_timeout(witnessed):
    """As asked in google/mysql-ripple#11. A source without heartbeats makes a replica reconnect: wal-g/wal-g#2576."""
    cluster, failover, _witness = witnessed()
    s1, s2 = cluster.servers
    s2.sql("STOP REPLICA IO_THREAD")
    s1.sql("SET binlog_format = STATEMENT", "INSERT INTO app.t VALUES (1, SLEEP(6))", "FLUSH BINARY LOGS")
    s1.sql("SET binlog_row_image = MINIMAL", "UPDATE app.t SET body = 'changed'")
    s1.sql("XA START 'x'", "INSERT INTO app.t VALUES (2, 'xa')", "XA END 'x'", "XA PREPARE 'x'", "XA COMMIT 'x'")
    rows = s1.sql(SUMMARY)
    s1.kill()
    done = failover(mode="emergency")
    assert (done.get("zero_loss"), s2.sql(SUMMARY)) == ("proven", rows), done.get("msg")


def dump_users(server):
    return {
        row["USER"]
        for row in server.sql("SELECT USER FROM information_schema.PROCESSLIST WHERE COMMAND LIKE 'Binlog Dump%'")
    }


@pytest.mark.long
def test_witness_that_was_deregistered_while_it_was_down_does_not_acknowledge(witnessed):
    cluster, _failover, witness = witnessed()
    primary, account = cluster.servers[0], witness.state().receiver.user
    witness.kill()
    cluster.converge(members=cluster.members(), lists_witnesses=True)
    # The account of a sidecar is unlocked again for its server.
    primary.sql(f"ALTER USER '{account}'@'%' ACCOUNT UNLOCK")
    witness.start()
    eventually(lambda: witness.state().receiver.state == ON or witness.state().receiver.error)
    assert "no longer registers this witness" in witness.state().receiver.error
    assert account not in dump_users(primary)

    cluster.converge(members=(*cluster.members(), witness.member), lists_witnesses=True)
    cluster.servers[1].sql("STOP REPLICA IO_THREAD")
    primary.sql("INSERT INTO app.t VALUES (1, 'acknowledged by the witness')")
    assert executed(primary) <= witness.state().received


@pytest.mark.long
def test_witness_reconnects_to_a_primary_whose_record_has_gone_back(witnessed):
    cluster, _failover, witness = witnessed()
    primary = cluster.servers[0]
    primary.sql("DELETE FROM lossless_ha.term WHERE members LIKE '%witness%'")
    eventually(lambda: executed(primary) <= witness.state().received)
    witness.kill()
    witness.start()
    eventually(lambda: witness.state().receiver.state == ON)
    assert witness.state().semi_sync.replica_active


def test_failover_is_refused_while_the_witness_is_down(witnessed):
    cluster, failover, witness = witnessed()
    witness.kill()
    cluster.servers[0].kill()
    refused = failover(mode="emergency")
    assert refused["failed"] and " w" in refused["msg"] + refused["next_step"], refused
    assert cluster.servers[1].variable("super_read_only") == "ON"


@pytest.mark.long
def test_full_witness_stops_acknowledging_until_the_replica_has_caught_up(witnessed):
    cluster, _failover, witness = witnessed(max_size=1 << 20)
    s1, s2 = cluster.servers
    s2.sql("STOP REPLICA SQL_THREAD")
    insert = "INSERT INTO app.t VALUES ({}, REPEAT(RANDOM_BYTES(1024), 200))"
    s1.sql("SET binlog_transaction_compression = OFF", *(insert.format(number) for number in range(20)))
    eventually(lambda: "witness_max_size" in witness.state().receiver.error)
    eventually(lambda: witness.state().witness.waits_for == ("s2",))
    assert witness.state().witness.size < 1.3 * (1 << 20)
    s2.sql("START REPLICA SQL_THREAD")
    eventually(lambda: executed(s1) <= witness.state().received, 60)


def test_intact_witness_that_restarted_without_its_primary_proves_the_failover(witnessed):
    cluster, failover, witness = witnessed()
    s1, s2 = cluster.servers
    s2.sql("STOP REPLICA IO_THREAD")
    s1.sql("INSERT INTO app.t VALUES (1, 'only on the witness')")
    eventually(lambda: CheckpointFile(witness.directory).stored.queued_at)
    witness.kill()
    s1.kill()
    witness.start()
    done = failover(mode="emergency")
    assert (done.get("zero_loss"), len(s2.sql(SUMMARY))) == ("proven", 1), done


@pytest.mark.long
def test_damaged_witness_counts_again_once_it_has_caught_up_with_a_primary(witnessed):
    cluster, failover, witness = witnessed()
    s1, s2 = cluster.servers
    s2.sql("STOP REPLICA IO_THREAD")
    s1.sql(
        "SET binlog_transaction_compression = OFF", *(f"INSERT INTO app.t VALUES ({n}, 'row {n}')" for n in range(9))
    )
    s1.sql("SET GLOBAL super_read_only = ON")
    witness.kill()
    last = max(witness.directory.glob("witness.*"))
    last.write_bytes(last.read_bytes().replace(b"row 3", b"row #"))
    witness.start()
    eventually(lambda: executed(s1) <= witness.state().received and witness.state().receiver.heartbeats > 3)
    assert "was damaged" in witness.state().forgotten
    with contextlib.ExitStack() as stack:
        # These GTIDs are owned and not executed, like those of commits that wait for another replica.
        tag = ":tag" if cluster.farm._version() >= (8, 3) else ""
        owned = [f"{digit * 8}-1111-1111-1111-111111111111{end}" for digit in "1a" for end in (":1", ":2", f"{tag}:5")]
        for gtid in owned:
            stack.enter_context(s1.connected()).cursor().execute("SET gtid_next = %s", (gtid,))
        assert parse_owned(s1.value("@@GLOBAL.gtid_owned")) == GtidSet.parse(",".join(owned))
        s1.sql("SET GLOBAL read_only = OFF", "DO SLEEP(2)")
        assert witness.state().forgotten
    eventually(lambda: not witness.state().forgotten)
    witness.kill()
    s1.kill()
    witness.start()
    done = failover(mode="emergency")
    assert (done.get("zero_loss"), len(s2.sql(SUMMARY))) == ("proven", 9), done


@pytest.mark.long
def test_witness_resumes_after_the_repair_of_an_unlogged_import(witnessed):
    cluster, failover, witness = witnessed()
    s1, s2 = cluster.servers
    for server in (s1, s2):
        server.sql("SET GLOBAL gtid_purged = '+aaaaaaaa-1111-2222-3333-444444444444:1-500'")
    witness.kill()
    witness.start()
    eventually(lambda: witness.state().receiver.error_number == 1236)
    s2.catches_up(s1)
    cluster.converge()
    eventually(lambda: executed(s1) <= witness.state().received)
    s1.kill()
    assert failover(mode="emergency").get("zero_loss") == "proven"


def test_migration_resets_a_witness_only_if_its_cluster_is_gone(witnessed):
    cluster, _failover, witness = witnessed()
    eventually(lambda: witness.state().term)
    members = (*cluster.members(), witness.member)
    with contextlib.closing(Members(members, cluster.login, connect_within=10, witnesses=True)) as pool:
        with pytest.raises(HaError, match="already have a membership record"):
            reset_witnesses(pool)
        assert witness.state().receiver.state == ON
        for each in cluster.servers:
            each.sql("SET GLOBAL super_read_only = OFF", "SET sql_log_bin = 0", "DROP DATABASE lossless_ha")
        reset_witnesses(pool)
    assert witness.state().term is None and not witness.state().received


def test_check_mode_and_switchover_agree_on_a_locked_account(witnessed):
    cluster, failover, witness = witnessed()
    s1, s2 = cluster.servers
    s1.sql(f"ALTER USER lossless_repl_{SERVER_ID} ACCOUNT LOCK")
    for check in (False, True):
        assert f"Locked accounts: lossless_repl_{SERVER_ID}" in failover(mode="planned", check=check)["msg"], check
    assert witness.state().receiver.state == ON
    s1.sql(f"ALTER USER lossless_repl_{SERVER_ID} ACCOUNT UNLOCK", "ALTER USER lossless_repl_1 ACCOUNT LOCK")
    assert failover(mode="planned", check=True)["changed"]
    assert (done := failover(mode="planned")).get("new_primary") == "s2", done
    s2.sql("INSERT INTO app.t VALUES (1, 'acknowledged by the witness alone')")


@pytest.mark.long
def test_failover_is_proven_after_a_dropped_schema_was_repaired(witnessed):
    cluster, failover, witness = witnessed()
    s1, s2 = cluster.servers
    cluster.heart.stop()
    s1.sql("DROP DATABASE lossless_ha", "INSERT INTO app.t VALUES (1, REPEAT(RANDOM_BYTES(1024), 20000))")
    row = cluster.converge(members=(*cluster.members(), witness.member)).after.term
    assert row.term > 1 and sorted(m.name for m in row.acknowledgers) == ["s2", "w"]
    cluster.start_heartbeat(1, row.term)
    eventually(lambda: witness.state().term.term == row.term)
    eventually(lambda: s2.value("MAX(sequence) FROM lossless_ha.heartbeat") > 2)
    rows = s1.sql(SUMMARY)
    s1.kill()
    done = failover(mode="emergency")
    assert done.get("zero_loss") == "proven" and s2.sql(SUMMARY) == rows, done


@pytest.mark.long
def test_rows_that_only_the_witness_has_are_reported_after_a_forced_promotion(witnessed, tmp_path):
    cluster, failover, witness = witnessed()
    s1, s2 = cluster.servers

    def report():
        members, archives = [each.as_member() for each in cluster.servers], str(tmp_path / "archives")
        given = {"servers": members, "config": str(witness._config), "archive_directory": archives}
        done = failover.result(module_runner.start(module_runner.Call("mysql_witness_rows", given, False)))
        assert "lost" in done, done
        return done

    s2.sql("STOP REPLICA IO_THREAD")
    s1.sql("INSERT INTO app.t VALUES (1, 'only the witness acknowledged this')")
    assert report()["lost"] == []
    witness.kill()
    s1.kill()
    assert failover(mode="last_server", primary="s2", decided_by="Ada").get("k") == 0
    witness.start()
    before = report()
    (lost,) = before["lost"]
    assert before["unanswered"] == ["s1"]
    assert before["changed"] and "1 row changes in app.t" in lost["contents"]
    shutil.rmtree(lost["archive"])

    cluster.converge(members=(*cluster.members(), witness.member))
    assert witness.state().follows(s2.value("@@server_uuid"))
    assert report()["lost"] == [lost]
    changes = [json.loads(line) for line in Path(lost["archive"], "rows.jsonl").read_text().splitlines()]
    assert [each["table"] for each in changes if each.get("schema") == "app"] == ["t"]
    assert not report()["changed"]
