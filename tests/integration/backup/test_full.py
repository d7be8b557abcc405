# SPDX-License-Identifier: GPL-3.0-or-later
"""Full backups of a replica while its primary takes writes: with every method, interrupted, repeated and restored.

The backup host is a container with the image's mysqld and clients. mydumper runs on this machine, because installing
its package removes the MySQL server.
"""

from __future__ import annotations

import base64
import contextlib
import json
import os
import subprocess
import sys
import threading
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pymysql
import pytest
import scratch
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup import file_codec, manifest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.full import table_checksums
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import GtidSet
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore.table import names
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import accounts, schema
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Login, Session
from ansible_collections.lossless.mysql_ha.plugins.module_utils.services.fault_points import VARIABLE
from containers import WITHOUT_SYNC
from module_runner import ROOT, Call, play
from replica_pair import Pair
from waiting import eventually

from lab import installation
from tests import prerequisites

PASSWORD = "backup'canary\\\"%s"
KEY = base64.b64encode(bytes(range(32))).decode()
REPOSITORY = "/srv/backup"
READS = (
    "SELECT 1 FROM performance_schema.session_connect_attrs a JOIN performance_schema.threads t USING (PROCESSLIST_ID)"
    " WHERE a.ATTR_VALUE = 'mysqldump' AND NOT EXISTS"
    " (SELECT 1 FROM performance_schema.metadata_locks WHERE OBJECT_TYPE = 'COMMIT' AND LOCK_TYPE = 'SHARED')"
)
"""The dump is running, and commits are no longer blocked."""
QUIETLY = ("SET lock_wait_timeout = 2", "SET sql_log_bin = 0")
TABLES = (
    "CREATE DATABASE app",
    "CREATE TABLE app.written (id INT AUTO_INCREMENT PRIMARY KEY, v VARCHAR(40))",
    "CREATE TABLE app.odd (a FLOAT, b BIT(3), c JSON, d BLOB, e TEXT, g INT AS (a + 1))",
    "INSERT INTO app.odd (a, b, c, d, e) VALUES (0.1, 5, '{\"x\": \"(\"}', X'00275C0A28', '\\'),(\\n`\\\\'),"
    " (0.1, 5, '{\"x\": \"(\"}', X'00275C0A28', '\\'),(\\n`\\\\'), (NULL, NULL, NULL, NULL, '')",
    "CREATE TABLE app.large (id INT AUTO_INCREMENT PRIMARY KEY, body LONGTEXT)",
    "INSERT INTO app.large (body) VALUES " + ", ".join(["(REPEAT('(x', 400000))"] * 8),
    # mydumper 0.10 omits both columns.
    "CREATE TABLE app.dated (id INT PRIMARY KEY, at DATETIME DEFAULT CURRENT_TIMESTAMP, hidden INT INVISIBLE)",
    "INSERT INTO app.dated (id, at, hidden) VALUES (1, '2001-02-03', 7)",
    "CREATE VIEW app.seen AS SELECT id FROM app.written",
    "CREATE PROCEDURE app.nothing() SELECT ';;'",
    "CREATE TRIGGER app.shout BEFORE INSERT ON app.odd FOR EACH ROW SET NEW.e = UPPER(NEW.e)",
)
A_ZONE = (
    "INSERT INTO mysql.time_zone VALUES (1, 'N')",
    "INSERT INTO mysql.time_zone_name VALUES ('UTC', 1)",
    "INSERT INTO mysql.time_zone_transition_type VALUES (1, 0, 0, 0, 'UTC')",
)
"""It is in no dump, but the binlog refers to it."""


class Cluster:
    """A cluster and a backup host. s1 takes one row per transaction, s2 replicates from it, s3 takes restores."""

    def __init__(self, farm: scratch.Farm) -> None:
        self.farm = farm
        self.s1, self.s2, self.s3 = farm.fresh(3)
        Pair([self.s1, self.s2]).make(*TABLES)
        account = accounts.Account("lossless_backup", "%", accounts.BACKUP)
        quoted = pymysql.converters.escape_string(PASSWORD)
        self.s1.sql(f"CREATE USER {account.sql_name} IDENTIFIED BY '{quoted}' REQUIRE SSL")
        self.s1.sql(*(f"GRANT {what} ON {where} TO {account.sql_name}" for what, where in self.s1.grants(account)))
        # Transactions other than those that insert a row.
        self.others = GtidSet.parse(str(self.s1.value("@@GLOBAL.gtid_executed")))
        self.host = f"{farm.name}-backup"
        scratch.docker(
            *("run", "-d", "--name", self.host, "--network", farm.name, "-v", f"{farm.files}:/scratch:ro"),
            *("-v", f"{ROOT}:{ROOT}:ro", "-v", f"{self.host}:/srv", *WITHOUT_SYNC, *scratch.of_installation()),
            *("--entrypoint", "bash", scratch.image(), "-c", f"{scratch.OWN_FIRST} exec sleep infinity"),
        )
        # Operators often have a login file for the live primary on this host; none of our programs may use it.
        own = f"[client]\nhost={self.s1.address}\nport=33062\nuser=root\nprotocol=tcp\n"
        kept = f"printf %s '{own}' >~/.my.cnf; mysql_config_editor set -h {self.s1.address} -P 33062 -u root"
        scratch.docker("exec", self.host, "bash", "-c", f"{scratch.OWN_FIRST} {kept}")
        self._ends = threading.Event()
        self._writer = threading.Thread(target=self._write, daemon=True)
        self._writer.start()

    def _write(self) -> None:
        with self.s1.connected() as connection, connection.cursor() as cursor:
            while not self._ends.is_set():
                cursor.execute("INSERT INTO app.written (v) VALUES (UUID())")
                # Every later restore replays these transactions.
                time.sleep(0.04)

    def close(self) -> None:
        self._ends.set()
        self._writer.join(10)
        scratch.docker("rm", "-f", self.host, check=False)
        scratch.docker("volume", "rm", "-f", self.host, check=False)

    def request_json(self, method: str, **more: Any) -> dict[str, Any]:
        members = {server.name: server.address for server in (self.s1, self.s2)}
        given = {"do": "take", "directory": REPOSITORY, "members": members, "password": PASSWORD, "method": method}
        return {**given, "ca": "/scratch/ca.pem", **more}

    def start(self, request_json: dict[str, Any], **environment: str) -> subprocess.Popen[str]:
        """Start the helper on the backup host."""
        inside = {"PYTHONPATH": str(ROOT / "build" / "collections"), **environment}
        command = ["docker", "exec", "-i", *(f"--env={name}={value}" for name, value in inside.items()), self.host]
        script = f"{scratch.OWN_FIRST} exec python3 {Path(__file__).with_name('take_backup.py')}"
        return _begun([*command, "bash", "-c", script], request_json)

    def run(self, request_json: dict[str, Any], **environment: str) -> dict[str, Any]:
        return _result(self.start(request_json, **environment))

    def backup_directories(self) -> list[str]:
        """Return the backup directories, complete or not."""
        found = scratch.docker("exec", self.host, "ls", f"{REPOSITORY}/full", check=False).split()
        return [name for name in found if name[0].isdigit()]

    def is_exact(self, made: dict[str, Any]) -> None:
        """Check that the backup is of the replica and has as many rows as transactions."""
        known = manifest.parse(json.dumps(made))
        written = next(table.rows for table in known.tables if table.table == "written")
        assert known.source == "s2" and written == len(known.gtids - self.others) > 0

    def held_by_s3(self) -> set[tuple[str, str, int, str]]:
        login = Login("root", ca=str(self.farm.files / "ca.pem"))
        session = Session.connect("s3", self.s3.address, 33062, login, within=5)
        try:
            return _held(
                vars(each) for each in table_checksums.tables([session], checksums=True, within=10, table_within=60)
            )
        finally:
            session.close()

    def emptied_s3(self) -> None:
        self.s3.sql("SET GLOBAL super_read_only = OFF", "SET GLOBAL read_only = OFF", "DROP DATABASE IF EXISTS app")


def _begun(command: list[str], request_json: dict[str, Any], **how: Any) -> subprocess.Popen[str]:
    pipe = subprocess.PIPE
    process = subprocess.Popen(command, stdin=pipe, stdout=pipe, stderr=pipe, text=True, **how)
    assert process.stdin
    process.stdin.write(json.dumps(request_json))
    process.stdin.close()
    process.stdin = None
    return process


def _result(process: subprocess.Popen[str]) -> dict[str, Any]:
    out, errors = process.communicate(timeout=300)
    assert PASSWORD not in out + errors
    assert process.returncode == 0, errors[-3000:]
    found: dict[str, Any] = json.loads(out)
    assert "code" not in found, found
    return found


def _killed(process: subprocess.Popen[str]) -> None:
    out, errors = process.communicate(timeout=300)
    assert process.returncode in (137, -9), out + errors  # in a container, and on this machine


def _held(tables: Any) -> set[tuple[str, str, int, str]]:
    return {(each["schema"], each["table"], each["rows"], each["checksum"]) for each in tables}


@pytest.fixture(scope="module")
def cluster(farm: scratch.Farm) -> Iterator[Cluster]:
    made = Cluster(farm)
    try:
        yield made
    finally:
        made.close()


def test_clone_is_consistent_and_matches_its_manifest(cluster: Cluster) -> None:
    _killed(cluster.start(cluster.request_json("clone"), **{VARIABLE: "backup:cloned"}))
    assert len(cluster.backup_directories()) == 1
    found = cluster.run(cluster.request_json("clone", compress=True, key=KEY))
    made = found["manifest"]
    assert cluster.backup_directories() == [made["name"]]
    cluster.is_exact(made)
    assert made["encrypted"] and all(file["path"].endswith(".zst.enc") for file in made["files"])
    back = cluster.run({"do": "restored", "backup": f"{REPOSITORY}/full/{made['name']}", "key": KEY})
    assert GtidSet.parse(back["gtids"]) == GtidSet.parse(made["gtids"]) and not back["follows"]
    assert _held(back["tables"]) == _held(made["tables"])


def test_mysqldump_can_be_repeated_after_interruption_at_each_step(cluster: Cluster) -> None:
    complete = cluster.backup_directories()
    for point in ("begun", "snapshot", "checked", "put_away"):
        _killed(cluster.start(cluster.request_json("mysqldump"), **{VARIABLE: f"backup:{point}"}))
        # Each run removes the remains of the previous one.
        assert len(cluster.backup_directories()) == len(complete) + 1, point
    made = cluster.run(cluster.request_json("mysqldump", compress=True))["manifest"]
    assert cluster.backup_directories() == [*complete, made["name"]]
    cluster.is_exact(made)
    cluster.emptied_s3()
    files = f"{REPOSITORY}/full/{made['name']}"
    dump = subprocess.run(
        ["docker", "exec", cluster.host, "zstd", "-dc", f"{files}/dump.sql.zst"], capture_output=True, check=True
    )
    into = ["docker", "exec", "-i", cluster.s3.container, "mysql", "-uroot", "-S/tmp/mysqld.sock"]
    subprocess.run(into, input=dump.stdout, capture_output=True, check=True)
    assert cluster.held_by_s3() == _held(made["tables"])
    assert GtidSet.parse(made["gtids"]) <= GtidSet.parse(str(cluster.s3.value("@@GLOBAL.gtid_executed")))


@pytest.mark.parametrize("mutant", ["", "definitions may change"])
def test_backup_lock_blocks_ddl_during_mysqldump(cluster: Cluster, mutant: str) -> None:
    """Without the lock the DDL succeeds, which shows that the lock is what blocks it."""
    at_work = cluster.start(cluster.request_json("mysqldump", source="s1", data_bandwidth=1, mutant=mutant))
    ends = time.monotonic() + 30
    while not cluster.s1.sql(READS):
        assert time.monotonic() < ends
        assert at_work.poll() is None, at_work.communicate()
        time.sleep(0.05)
    try:
        cluster.s1.sql(*QUIETLY, "CREATE TABLE app.late (id INT PRIMARY KEY)")
        changed = True
    except pymysql.err.OperationalError as error:
        assert error.args[0] == 1205
        changed = False
    still_copied = at_work.poll() is None
    found = _result(at_work)
    cluster.s1.sql(*QUIETLY, "DROP TABLE IF EXISTS app.late")
    assert still_copied and changed == bool(mutant), found


def mydumper(cluster: Cluster, place: Path, fault: str = "", **more: Any) -> subprocess.Popen[str]:
    """Start a mydumper backup on this machine."""
    prerequisites.program("mydumper")
    request_json = cluster.request_json("mydumper", directory=str(place), ca=str(cluster.farm.files / "ca.pem"), **more)
    environment = {**os.environ, "PYTHONPATH": str(ROOT / "build" / "collections"), VARIABLE: fault}
    return _begun([sys.executable, str(Path(__file__).with_name("take_backup.py"))], request_json, env=environment)


@pytest.mark.long
@pytest.mark.parametrize(("mutant", "came"), [("", "kept out: 1205"), ("definitions may change", "defined")])
def test_backup_lock_blocks_ddl_during_mydumper(cluster: Cluster, tmp_path: Path, mutant: str, came: str) -> None:
    at_work = mydumper(cluster, tmp_path, source="s1", define_on=cluster.s1.address, mutant=mutant)
    assert came in _result(at_work)["lines"]


@pytest.mark.long
def test_mydumper_can_be_repeated_after_interruption_at_each_step(cluster: Cluster, tmp_path: Path) -> None:
    for point in ("begun", "snapshot", "checked", "put_away"):
        _killed(mydumper(cluster, tmp_path, f"backup:{point}"))
        (left,) = tmp_path.glob("full/[0-9]*")
        assert not (left / manifest.MANIFEST).exists(), point
    made = _result(mydumper(cluster, tmp_path))["manifest"]
    assert [each.name for each in tmp_path.glob("full/[0-9]*")] == [made["name"]]
    cluster.is_exact(made)


@pytest.mark.long
def test_clone_can_be_repeated_after_interruption_at_each_step(cluster: Cluster) -> None:
    complete = cluster.backup_directories()
    for point in ("begun", "cloned", "checked", "put_away"):
        _killed(cluster.start(cluster.request_json("clone"), **{VARIABLE: f"backup:{point}"}))
        assert len(cluster.backup_directories()) == len(complete) + 1, point
    made = cluster.run(cluster.request_json("clone"))["manifest"]
    assert cluster.backup_directories() == [*complete, made["name"]]
    cluster.is_exact(made)


def test_mydumper_backup_restores_routines_triggers_and_events(cluster: Cluster, tmp_path: Path) -> None:
    made = _result(mydumper(cluster, tmp_path / "repository"))["manifest"]
    cluster.is_exact(made)
    backup = tmp_path / "repository" / "full" / made["name"]
    cluster.emptied_s3()
    load = [
        "myloader",
        f"--host={cluster.s3.address}",
        "--port=33062",
        "--user=root",
        "--ssl",
        f"--directory={backup}/dump",
    ]
    subprocess.run(load, capture_output=True, check=True)
    into = ["docker", "exec", "-i", cluster.s3.container, "mysql", "-uroot", "-S/tmp/mysqld.sock"]
    for name in ("programs.sql", "accounts.sql"):
        text = b"".join(file_codec.read_chunks(str(backup / name)))
        subprocess.run(into, input=text, capture_output=True, check=True)
    assert cluster.held_by_s3() == _held(made["tables"])
    assert cluster.s3.sql("CALL app.nothing()") == [{";;": ";;"}]
    assert cluster.s3.value("(SELECT COUNT(*) FROM mysql.user WHERE User = 'lossless_backup')") == 1


def test_module_plans_in_check_mode_and_displays_progress(cluster: Cluster) -> None:
    """Plan the backup, then take it with progress output."""
    members = [server.as_member() for server in (cluster.s1, cluster.s2)]
    given = {"directory": REPOSITORY, "cluster": "scratch", "members": members, "ca_cert": "/scratch/ca.pem"}
    given |= {"login_user": "lossless_backup", "login_password": PASSWORD, "method": "mysqldump"}
    before = cluster.backup_directories()
    slow = {"data_bandwidth": 3, "progress_every": 0.5}
    (planned, taken, refused), printed = play(
        Call("mysql_backup", given, check=True, host=cluster.host),
        Call("mysql_backup", {**given, **slow}, host=cluster.host),
        Call("mysql_backup", {**given, "method": "mysqlpump"}, host=cluster.host),
    )
    assert planned["plan"][0].startswith("back up s2 by mysqldump") and not planned["backup"]
    assert taken["backup"]["source"] == "s2" and cluster.backup_directories() == [*before, taken["backup"]["name"]]
    assert "backup: [" in printed
    assert refused["failed"] and refused["code"] == "method_inconsistent"


def streamed(cluster: Cluster) -> GtidSet:
    """Return the GTIDs that the archiver has on disk."""
    request_json = scratch.docker("exec", cluster.host, "cat", f"{REPOSITORY}/stream/status.json", check=False)
    return GtidSet.parse(json.loads(request_json)["durable"] if request_json.startswith("{") else "")


@pytest.fixture(scope="module")
def pitr_cluster(cluster: Cluster) -> Cluster:
    """A cluster that is ready for PITR: the binlog archiver is running, and there is a full backup."""
    account = accounts.Account("lossless_stream", "%", accounts.STREAM)
    cluster.s1.sql(f"CREATE USER {account.sql_name} IDENTIFIED BY 'stream' REQUIRE SSL")
    cluster.s1.sql(*(f"GRANT {what} ON {where} TO {account.sql_name}" for what, where in cluster.s1.grants(account)))
    members = [{"name": server.name, "host": server.address} for server in (cluster.s1, cluster.s2)]
    config = {"cluster": "scratch", "directory": REPOSITORY, "members": members, "server_id": 4242}
    config |= {"user": "lossless_stream", "password": "stream", "ca": "/scratch/ca.pem"}
    service = "ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.stream.service"
    begin = f"umask 077; cat >/srv/stream.json; {scratch.OWN_FIRST} export PYTHONPATH={ROOT}/build/collections"
    begin += f"; setsid python3 -m {service} --config /srv/stream.json >/srv/stream.log 2>&1 </dev/null &"
    subprocess.run(
        ["docker", "exec", "-i", cluster.host, "bash", "-c", begin], input=json.dumps(config).encode(), check=True
    )
    eventually(lambda: streamed(cluster))
    cluster.s1.sql(*A_ZONE)
    cluster.s2.catches_up(cluster.s1)
    # A dump is loaded by a client, which must be able to reach the restored server.
    cluster.run(cluster.request_json("mysqldump"))
    return cluster


def test_pitr_recovers_dropped_table(pitr_cluster: Cluster) -> None:
    """Find the DROP in the archived binlog, and restore to the instant before it."""
    cluster = pitr_cluster
    cluster.s1.sql("SET time_zone = 'UTC'", "INSERT INTO app.dated (id) VALUES (2)")
    cluster.s1.sql("DELETE FROM app.odd", "DROP TABLE app.large", "CREATE TABLE app.large (id INT)")
    done = GtidSet.parse(str(cluster.s1.value("@@GLOBAL.gtid_executed")))
    eventually(lambda: done <= streamed(cluster))
    searched = {"directory": REPOSITORY, "state": "searched", "table": "app.large"}
    dropped = next(
        each
        for each in play(Call("mysql_binlog_stream", searched, host=cluster.host))[0][0]["found"]
        if each["what"] == "DROP TABLE"
    )
    copy = {"into": "/srv/restored/copy", "directory": REPOSITORY, "before": dropped["gtid"], "workers": 2}
    copy["progress_every"] = 0.2  # the restore can end within the default interval
    (planned, restored, again, unchanged), printed = play(
        *(Call("mysql_restore", copy, check, cluster.host) for check in (True, False, False, True))
    )
    assert planned["changed"] and not unchanged["changed"] and not unchanged["failed"], (planned, unchanged)
    about = restored["restored"]
    assert "restore: [" in printed and restored["changed"] and not again["changed"]
    held = GtidSet.parse(about["gtid_executed"])
    assert held < done and not GtidSet.parse(dropped["gtid"]) & held
    ask = "SELECT (SELECT COUNT(*) FROM app.large), (SELECT COUNT(*) FROM app.odd), (SELECT COUNT(*) FROM app.written)"
    own = "--env=MYSQL_TEST_LOGIN_FILE=/dev/null"
    rows = scratch.docker("exec", own, cluster.host, "mysql", f"--defaults-file={about['login']}", "-BNe", ask).split()
    assert rows[:2] == ["8", "0"] and int(rows[2]) > 0
    ((removed,), _printed) = play(Call("mysql_restore", {"into": copy["into"], "state": "absent"}, host=cluster.host))
    assert removed["changed"] and not scratch.docker("exec", cluster.host, "ls", "/srv/restored").split()


@pytest.mark.long
def test_new_member_is_seeded_from_newest_backup(pitr_cluster: Cluster) -> None:
    """It then replicates from the primary, and no member has served as clone donor."""
    cluster = pitr_cluster
    s3, ca = cluster.s3, str(cluster.farm.files / "ca.pem")
    s3.create()
    s3.wait()
    done = GtidSet.parse(str(cluster.s1.value("@@GLOBAL.gtid_executed")))
    eventually(lambda: done <= streamed(cluster))
    address = scratch.docker("inspect", "-f", "{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}", cluster.host)
    files = dict(zip(("cert", "key"), cluster.farm._authority.sign("backup", address, 172800), strict=True))
    for name, text in files.items():
        (cluster.farm.files / f"backup-{name}.pem").write_bytes(text)
    written = ["docker", "exec", "-i", cluster.host, "bash", "-c", "umask 077; cat >/srv/backup.key"]
    subprocess.run(written, input=KEY.encode(), check=True)
    scratch.docker("exec", cluster.host, "mkdir", "-p", "/srv/restored")  # as the playbook does
    donor = {"into": "/srv/restored/donor", "directory": REPOSITORY, "key_file": "/srv/backup.key", "workers": 2}
    donor |= {"certificate": "/scratch/backup-cert.pem", "certificate_key": "/scratch/backup-key.pem"}
    donor |= {"ca": "/scratch/ca.pem"}
    if scratch.of_installation():
        donor["program"] = f"{installation.CURRENT}/bin/mysqld"
    restored = {"name": "the backup", "host": address, "login_password": PASSWORD}
    copy: dict[str, Any] = {"recipient": "s3", "cluster": "scratch", "replicate": True, "ca_cert": ca}
    copy |= {
        "members": [server.as_member() for server in (cluster.s1, cluster.s2, s3)],
        "replication_ca": "/scratch/ca.pem",
    }
    copy |= {"login_password": scratch.ADMIN_PASSWORD, "clone_password": scratch.CLONE_PASSWORD}
    copy |= {"replication_password": scratch.REPLICATION_PASSWORD}
    ((predicted,), _printed) = play(Call("mysql_donor", donor, check=True, host=cluster.host))
    assert not predicted["failed"], predicted
    assert predicted["backup"].endswith("-clone") and done <= GtidSet.parse(predicted["donor"]["gtid_executed"]), (
        predicted
    )
    (planned, made, again, cloned), _printed = play(
        Call("mysql_clone", {**copy, "restored": {**restored, "foretold": predicted["donor"]}}, check=True),
        Call("mysql_donor", donor, host=cluster.host),
        Call("mysql_donor", donor, host=cluster.host),
        Call("mysql_clone", {**copy, "restored": restored}),
    )
    assert planned["donor"] == "the backup", planned
    assert made["changed"] and not again["changed"] and again["donor"] == made["donor"], (made, again)
    assert cloned["donor"] == "the backup" and cloned["following"], cloned
    assert GtidSet.parse(cloned["position"]["gtid_executed"]) == GtidSet.parse(made["donor"]["gtid_executed"])
    login = Login("lossless_backup", PASSWORD, ca=ca)
    with contextlib.closing(Session.connect("the backup", address, 3306, login, within=30)) as session:
        logins = {row["USER"] for row in session.query("SELECT USER FROM performance_schema.users", within=30)}
    assert "lossless_clone" in logins and "lossless_admin" not in logins
    s3.catches_up(cluster.s1)
    assert not GtidSet.parse(str(s3.value("@@GLOBAL.gtid_executed"))).of([s3.uuid()])
    assert not s3.sql("SELECT User FROM mysql.user WHERE User LIKE 'lossless_restore%'")
    ((removed, after), _printed) = play(
        Call("mysql_donor", {"into": donor["into"], "state": "absent"}, host=cluster.host),
        Call("mysql_clone", {**copy, "restored": restored}),
    )
    assert removed["changed"] and not scratch.docker("exec", cluster.host, "ls", "/srv/restored").split()
    assert not after["changed"], "a replicating member needs no backup any more"
    s3.sql("STOP REPLICA")
    cluster.s1.sql("INSERT INTO app.written (v) VALUES ('not for s3')")
    with pytest.raises(AssertionError, match="s3 is stalled at"):
        s3.catches_up(cluster.s1, stall=1)
    s3.sql("RESET REPLICA ALL")


def test_restore_verification_compares_backup_with_live_primary(pitr_cluster: Cluster) -> None:
    """A change that bypassed the binlog is detected."""
    cluster = pitr_cluster
    done = GtidSet.parse(str(cluster.s1.value("@@GLOBAL.gtid_executed")))
    eventually(lambda: done <= streamed(cluster))
    members = [{"name": server.name, "host": server.address} for server in (cluster.s1, cluster.s2)]
    config = {"cluster": "scratch", "directory": REPOSITORY, "into": "/srv/restored/verification", "members": members}
    config |= {"user": "lossless_backup", "password": PASSWORD, "ca": "/scratch/ca.pem", "server_id": 4243}
    config |= {"replication_user": "lossless_stream", "replication_password": "stream", "key_file": "/srv/backup.key"}
    config |= {"report_directory": "/srv/restored/reports"}
    written = f"umask 077; echo {KEY} >/srv/backup.key; cat >/srv/verification.json"
    subprocess.run(
        ["docker", "exec", "-i", cluster.host, "bash", "-c", written], input=json.dumps(config).encode(), check=True
    )

    def verified() -> tuple[int, dict[str, Any]]:
        service = "ansible_collections.lossless.mysql_ha.plugins.module_utils.verification.service"
        script = f"{scratch.OWN_FIRST} exec python3 -m {service} --config /srv/verification.json"
        inside = ["--env=PYTHONPATH=" + str(ROOT / "build" / "collections")]
        command = ["docker", "exec", *inside, cluster.host, "bash", "-c", script]
        ended = subprocess.run(command, capture_output=True, text=True, check=False)
        assert PASSWORD not in ended.stderr
        report = scratch.docker("exec", cluster.host, "cat", "/srv/restored/reports/scratch-restore.json")
        return ended.returncode, {**json.loads(report), "said": ended.stderr}

    code, report = verified()
    assert (code, report["verdict"], report["tried"], report["differences"]) == (0, "pass", True, 0), report
    assert done <= GtidSet.parse(report["restored_gtid"]) and report["rows_compared"] > 0
    assert scratch.docker("exec", cluster.host, "ls", "/srv/restored/verification", check=False) == ""
    cluster.s1.sql("SET sql_log_bin = 0", "UPDATE app.written SET v = 'changed' LIMIT 1")
    code, after = verified()
    assert (code, after["tried"], after["differences"]) == (1, True, 1), after


ORDERS = "Bestell'ung%en-ü"
ORDERS_ROWS = 12_000
ORDERS_TABLE = f"""CREATE TABLE app.`{ORDERS}` (
    id INT NOT NULL AUTO_INCREMENT PRIMARY KEY, f FLOAT, d DOUBLE, b BIT(9), e ENUM('a', '😀'), s SET('x', 'y'),
    n DECIMAL(40, 9), t TIMESTAMP(3) NULL, dt DATETIME, ti TIME(2), y YEAR, j JSON, bl LONGBLOB, l TEXT CHARSET latin1,
    u VARCHAR(99) CHARSET utf16, x VARCHAR(99), g GEOMETRY, made INT AS (customer * 2) STORED,
    seen INT AS (customer + 1), hidden INT INVISIBLE, customer INT, mail VARCHAR(40), UNIQUE KEY (mail), KEY (customer),
    CONSTRAINT positive CHECK (customer > -5), CONSTRAINT buyer FOREIGN KEY (customer) REFERENCES app.customers (id))"""
ORDERS_ODD = rf"""INSERT INTO app.`{ORDERS}` (id, f, d, b, e, s, n, t, dt, ti, y, j, bl, l, u, x, g, hidden, customer)
    VALUES (0, 0.1, '-0', b'100000001', 2, 'x,y', -12345678901234567890.123456789, '2026-10-25 00:30:00.125', 0,
    '-838:59:58.99', 1901, '{{"a": [1.5, "x\\"y ü"]}}', X'00275C0A0DFF2522', 'é\'\\\n', 'ü😀\\',
    'it''s 100%s 😀 \0\r\n', ST_GeomFromText('POINT(1 2)', 4326), 7, 1)"""
ORDERS_FILL = f"""INSERT INTO app.`{ORDERS}` (id, x, d, customer, mail) WITH RECURSIVE many (i) AS
    (SELECT 1 UNION ALL SELECT i + 1 FROM many WHERE i < {ORDERS_ROWS}) SELECT i, UUID(), RAND(), 1, i FROM many"""
IN_FORCE = (
    "INSERT INTO lossless_ha.term"
    " VALUES (1, 1, @@server_uuid, '[]', 1, 'AFTER_SYNC', 'disk', 0, 'proven', 'r', '', NOW())"
)


@pytest.mark.long
def test_single_table_is_restored_into_staging_table(pitr_cluster: Cluster) -> None:
    """Compare it with later writes, merge it, swap it in, and recover it again after a DROP."""
    s1, where = pitr_cluster.s1, f"app.`{ORDERS}`"
    s1.sql(*schema.CREATE, IN_FORCE, "CREATE TABLE app.customers (id INT PRIMARY KEY)")
    s1.sql(
        *("INSERT INTO app.customers VALUES (1)", ORDERS_TABLE, "SET sql_mode = 'NO_AUTO_VALUE_ON_ZERO'", ORDERS_ODD),
        *(f"SET cte_max_recursion_depth = {ORDERS_ROWS}", ORDERS_FILL),
    )

    def checksum(table: str) -> int:
        return int(s1.sql(f"CHECKSUM TABLE app.`{table}`")[0]["Checksum"])

    was = checksum(ORDERS)
    s1.sql(
        f"DELETE FROM {where} WHERE id % 5 = 0",
        *(f"UPDATE {where} SET x = 'since' WHERE id = 7", f"INSERT INTO {where} (x, mail) VALUES ('since', '10')"),
        f"CREATE TRIGGER app.shouts BEFORE UPDATE ON {where} FOR EACH ROW SET NEW.x = CONCAT(UPPER(NEW.x), '''s')",
    )
    done = GtidSet.parse(str(s1.value("@@GLOBAL.gtid_executed")))
    eventually(lambda: done <= streamed(pitr_cluster))
    named = {"table": f"app.{ORDERS}"}
    searched = {**named, "directory": REPOSITORY, "state": "searched"}
    found = play(Call("mysql_binlog_stream", searched, host=pitr_cluster.host))[0][0]["found"]
    deleted = next(each["gtid"] for each in found if each["what"] == "DELETE")
    copy = {"into": "/srv/recovered/orders", "directory": REPOSITORY, "before": deleted, "tables": [named["table"]]}
    rows = {**named, "copy": copy["into"]}
    (_made, described), _printed = play(
        Call("mysql_restore", copy, host=pitr_cluster.host),
        Call("mysql_restored_rows", {**rows, "state": "described"}, host=pitr_cluster.host),
    )
    beside = {**named, "definition": described["definition"], "login_unix_socket": "/tmp/mysqld.sock"}
    servers = [{"name": server.name, "host": server.address} for server in (s1, pitr_cluster.s2)]
    send = {**rows, "state": "sent", "primary": "s1", "servers": servers, "ca_cert": "/scratch/ca.pem"}
    send |= {"login_user": names.account("app", ORDERS), "login_password": PASSWORD}

    def table(state: str, **more: Any) -> Call:
        return Call("mysql_restored_table", {**beside, "state": state, **more}, host=s1.container)

    (expected, sent, compared, merged, again), _printed = play(
        table("expected", account_password=PASSWORD),
        Call("mysql_restored_rows", send, host=pitr_cluster.host),
        table("present", rows=ORDERS_ROWS + 1),
        *(table("merged"), table("merged")),
    )
    assert expected["account"] == send["login_user"] and sent["rows"] == ORDERS_ROWS + 1 and not sent["not_waited_for"]
    lost = ORDERS_ROWS // 5 + 1
    assert compared["rows"]["examples"]["different"] == ["id 7"] and checksum(compared["restored"]) == was
    assert [compared["rows"][key] for key in ("only_restored", "only_live", "different")] == [lost, 1, 1]
    # Another row has taken the mail address of one of them by now.
    assert merged["changed"] and not again["changed"] and merged["rows"]["only_restored"] == 1
    assert s1.value(f"(SELECT COUNT(*) FROM {where} WHERE x = 'since')") == 2

    (swapped, again), _printed = play(table("swapped"), table("swapped"))
    assert swapped["changed"] and not again["changed"] and checksum(ORDERS) == was
    s1.sql(f"INSERT INTO {where} (x) VALUES ('new')", f"UPDATE {where} SET x = 'loud' WHERE id = 7")
    newest = s1.sql(f"SELECT MAX(id) AS id, MAX(x = 'LOUD''s') AS loud, MAX(e) AS e FROM {where}")[0]
    assert newest == {"id": ORDERS_ROWS + 2, "loud": 1, "e": "😀"}
    with pytest.raises(pymysql.err.IntegrityError):
        s1.sql(f"UPDATE {where} SET customer = 2")

    # As if the live table had been dropped while the staging table exists.
    its = names.StagingNames(ORDERS, described["definition"]["mark"])
    now = checksum(ORDERS)
    s1.sql(f"DROP TABLE app.`{its.before}`", f"RENAME TABLE {where} TO app.`{its.restored}`")
    export = {**rows, "state": "exported", "directory": "/srv/recovered/exports"}
    (back, written, gone), _printed = play(
        table("swapped"), Call("mysql_restored_rows", export, host=pitr_cluster.host), table("absent")
    )
    assert back["changed"] and not gone["changed"] and checksum(ORDERS) == now
    assert "CONSTRAINT `buyer`" in s1.sql(f"SHOW CREATE TABLE {where}")[0]["Create Table"]
    pitr_cluster.emptied_s3()
    pitr_cluster.s3.sql("CREATE DATABASE app")
    read = ["docker", "exec", pitr_cluster.host, "cat", written["path"]]
    text = subprocess.run(read, capture_output=True, check=True).stdout
    into = ["docker", "exec", "-i", pitr_cluster.s3.container, "mysql", "-uroot", "-S/tmp/mysqld.sock"]
    subprocess.run(into, input=text, capture_output=True, check=True)
    assert pitr_cluster.s3.sql(f"CHECKSUM TABLE app.`{its.restored}`")[0]["Checksum"] == was
    assert not s1.sql("SELECT User FROM mysql.user WHERE User LIKE 'lossless_recover%'")


@pytest.mark.long
def test_prepared_xtrabackup_directory_is_imported_and_restored(pitr_cluster: Cluster) -> None:
    """XtraBackup cannot be installed. A clone with the files that its manual describes stands in for its copy."""
    cluster, copy = pitr_cluster, "/srv/incoming"
    cluster.s1.sql("CREATE DATABASE without_tables")
    cluster.s2.catches_up(cluster.s1)
    made = cluster.run(cluster.request_json("clone", directory="/srv/elsewhere"))["manifest"]
    # XtraBackup finds the last GTIDs only in the binlog.
    last, foreign = "aaaaaaaa-aaaa-aaaa-aaaa-aaaaaaaaaaaa:1", "bbbbbbbb-bbbb-bbbb-bbbb-bbbbbbbbbbbb:1"
    cluster.s1.sql(f"SET gtid_next = '{last}'", "BEGIN", "COMMIT")
    scratch.docker("exec", cluster.host, "mv", f"/srv/elsewhere/full/{made['name']}/data", copy)

    def imported(state: str, gtids: str) -> dict[str, Any]:
        texts = {"checkpoints": f"backup_type = {state}", "info": "partial = N"}
        for name, text in {**texts, "binlog_info": f"binlog.000002\t197\t{made['gtids']},\n{gtids}"}.items():
            scratch.docker("exec", "-i", cluster.host, "tee", f"{copy}/xtrabackup_{name}", given=f"{text}\n")
        out, errors = cluster.start(cluster.request_json("xtrabackup", import_from=copy)).communicate(timeout=300)
        assert out, errors
        return dict(json.loads(out))

    before = cluster.backup_directories()
    assert "xtrabackup --prepare" in imported("full-backuped", last)["next_step"]
    assert f"lacks: {foreign}" in imported("full-prepared", foreign)["msg"]
    assert cluster.backup_directories() == before
    found = imported("full-prepared", last)["manifest"]
    assert GtidSet.parse(found["gtids"]) == GtidSet.parse(f"{made['gtids']},{last}")
    assert (found["method"], found["tables"]) == ("xtrabackup", made["tables"])

    cluster.s1.sql("DROP DATABASE without_tables")
    done = GtidSet.parse(str(cluster.s1.value("@@GLOBAL.gtid_executed")))
    eventually(lambda: done <= streamed(cluster))
    wanted = {"into": "/srv/restored/imported", "directory": REPOSITORY, "backup": found["name"]}
    (restored, _removed), _printed = play(
        Call("mysql_restore", wanted, host=cluster.host),
        Call("mysql_restore", {"into": wanted["into"], "state": "absent"}, host=cluster.host),
    )
    assert done <= GtidSet.parse(restored.get("restored", {}).get("gtid_executed", "")), restored
