# SPDX-License-Identifier: GPL-3.0-or-later
"""Definitions survive every kind of dump, and verification notices any difference.

The copy is always restored by the image's mysqld, so with LAB_MYSQLD an older version's dump goes into a newer one.
"""

from __future__ import annotations

import json
import os
import re
import subprocess
from pathlib import Path
from typing import Any

import pytest
import scratch
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import GtidSet
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore.table import names
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import schema

# pylint: disable-next=unused-import
from backup_cluster import IN_FORCE, PASSWORD, REPOSITORY, Cluster, cluster, pitr_cluster, streamed  # noqa: F401
from module_runner import ROOT, Call, play
from odd_definitions import BEHAVIOUR, ODD, OTHER_CLIENTS
from waiting import eventually

from tests import prerequisites

pytestmark = pytest.mark.long
COPY = "/srv/restored/copy"


def lend_mydumper(container: str) -> None:
    """Copy this machine's mydumper with its libraries into the container, where its package would remove mysqld."""
    programs = [os.path.realpath(prerequisites.program("mydumper"))]
    linked = subprocess.run(["ldd", *programs], capture_output=True, text=True, check=True).stdout
    libraries = sorted({os.path.normpath(path) for path in re.findall(r"(/\S+) \(0x", linked)})
    loader = next(each for each in libraries if "/ld-" in each)
    plugins = [str(each) for each in Path("/usr/lib").glob("*/libmariadb3/plugin")]
    for root, files in (("/opt/lent", programs + libraries), ("/", plugins)):
        packed = subprocess.run(["tar", "-chf", "-", *files], capture_output=True, check=True).stdout
        unpack = ["docker", "exec", "-i", container, "sh", "-c", f"mkdir -p {root} && tar -xf - -C {root}"]
        subprocess.run(unpack, input=packed, check=True)
    path = ":".join(sorted({f"/opt/lent{Path(each).parent}" for each in libraries}))
    for program in programs:
        script = f'#!/bin/sh\nexec /opt/lent{loader} --library-path {path} /opt/lent{program} "$@"\n'
        scratch.docker(
            "exec", "-i", container, "sh", "-c", "cat >/usr/bin/mydumper; chmod +x /usr/bin/mydumper", given=script
        )


@pytest.fixture(scope="module")
def odd(pitr_cluster: Cluster) -> Cluster:  # noqa: F811
    lend_mydumper(pitr_cluster.host)
    # A replica's applier can fail on non-ASCII names from a latin1 client, so these exist only in dumps of s1.
    pitr_cluster.s1.sql(*ODD, "SET sql_log_bin = 0", *OTHER_CLIENTS)
    pitr_cluster.s2.catches_up(pitr_cluster.s1)
    return pitr_cluster


def archived(odd: Cluster) -> GtidSet:
    done = GtidSet.parse(str(odd.s1.value("@@GLOBAL.gtid_executed")))
    eventually(lambda: done <= streamed(odd))
    return done


def behaviour(container: str, *login: str) -> list[str]:
    script = "".join(f"{each};\n" for each in ("SET time_zone = '+00:00'", *BEHAVIOUR))
    client = ("mysql", *login, "--default-character-set=utf8mb4", "-BN")
    return scratch.docker(
        "exec", "-i", "--env=MYSQL_TEST_LOGIN_FILE=/dev/null", container, *client, given=script
    ).split("\n")


@pytest.mark.parametrize("method", ["mydumper", "mysqldump"])
def test_restored_dump_behaves_like_its_source(odd: Cluster, method: str) -> None:
    made = odd.run(odd.request_json(method, source="s1", compress=True))["manifest"]
    archived(odd)
    copy = {"into": COPY, "directory": REPOSITORY, "backup": made["name"], "program": "/usr/sbin/mysqld"}
    ((result,), _printed) = play(Call("mysql_restore", copy, host=odd.host))
    try:
        assert not result["failed"], result
        restored = result["restored"]
        assert (restored["definitions"], restored["inexact"]) == ([], [])
        login = f"--defaults-file={restored['login']}"
        scratch.docker(
            *("exec", "--env=MYSQL_TEST_LOGIN_FILE=/dev/null", odd.host, "mysql", login),
            "-eSET GLOBAL super_read_only = OFF",
        )
        assert behaviour(odd.host, login) == behaviour(odd.s1.container, "-uroot", "-S/tmp/mysqld.sock")
    finally:
        play(Call("mysql_restore", {"into": COPY, "state": "absent"}, host=odd.host))


def test_mydumper_names_a_schema_that_it_cannot_select(odd: Cluster) -> None:
    odd.s1.sql("CREATE DATABASE `dé`")
    said, _errors = odd.start(odd.request_json("mydumper", source="s1")).communicate(timeout=60)
    odd.s1.sql("DROP DATABASE `dé`")
    assert json.loads(said)["msg"] == "mydumper cannot dump a schema whose name is not ASCII: dé"


def test_mydumper_does_not_open_a_table_whose_partition_bounds_the_source_would_misread(odd: Cluster) -> None:
    bounds = "PARTITION BY LIST COLUMNS (c) (PARTITION a VALUES IN ('ö'))"
    odd.s1.sql(f"CREATE TABLE odd.bounds (c CHAR(1) PRIMARY KEY) CHARSET latin1 {bounds}", "FLUSH LOCAL TABLES")
    said, _errors = odd.start(odd.request_json("mydumper", source="s1")).communicate(timeout=60)
    odd.s1.sql("INSERT INTO odd.bounds VALUES ('ö')", "DROP TABLE odd.bounds")
    assert json.loads(said)["msg"].endswith("misread the non-ASCII partition bounds of odd.bounds")


def verified(odd: Cluster, backup: str) -> tuple[dict[str, Any], dict[str, Any]]:
    """Return the reports of a verification and of its comparison."""
    members = [{"name": server.name, "host": server.address} for server in (odd.s1, odd.s2)]
    config = {"cluster": "scratch", "directory": REPOSITORY, "into": "/srv/restored/verification", "members": members}
    config |= {"user": "lossless_backup", "password": PASSWORD, "ca": "/scratch/ca.pem", "server_id": 4243}
    config |= {"replication_user": "lossless_stream", "replication_password": "stream"}
    config |= {"report_directory": "/srv/restored/reports"}
    service = "ansible_collections.lossless.mysql_ha.plugins.module_utils.verification.service"
    script = (
        f"umask 077; cat >/srv/v.json; {scratch.OWN_FIRST} PYTHONPATH={ROOT}/build/collections"
        f" python3 -m {service} --config /srv/v.json --backup {backup}"
    )
    scratch.docker("exec", "-i", odd.host, "bash", "-c", script, given=json.dumps(config), check=False)
    report, compared = (
        json.loads(scratch.docker("exec", odd.host, "cat", f"/srv/restored/reports/scratch-{name}.json"))
        for name in ("restore", "restored")
    )
    return report, compared


UNLOGGED = {
    "schema no_tables": "ALTER DATABASE no_tables CHARSET latin2",
    "table odd.latin": "ALTER TABLE latin ALTER e SET DEFAULT 'b'",
    "table odd.others": "CREATE INDEX more ON others (a)",
    "view odd.a_outer": "ALTER SQL SECURITY DEFINER VIEW a_outer AS SELECT a, l, t FROM z_inner",
    "function odd.twice": "ALTER FUNCTION twice SQL SECURITY INVOKER",
    "procedure odd.more": "CREATE PROCEDURE more() DO 1",
    "trigger odd.a_second": "DROP TRIGGER a_second",
    "event odd.eö": "ALTER EVENT `eö` ON SCHEDULE EVERY 2 DAY STARTS '2037-01-01'",
}


def test_verification_fails_on_a_different_definition_of_any_kind(odd: Cluster) -> None:
    name = odd.run(odd.request_json("mydumper", source="s1"))["manifest"]["name"]
    archived(odd)
    report, _compared = verified(odd, name)
    assert report["verdict"] == "pass", report
    odd.s1.sql("SET sql_log_bin = 0", "USE odd", *UNLOGGED.values())
    report, compared = verified(odd, name)
    found = [" ".join(each["why"].split()[:2]) for each in compared["tables"] if each["verdict"] != "pass"]
    assert sorted(found) == sorted(UNLOGGED) and "function odd.twice has another text" in report["verdict"]
    assert (report["tried"], report["differences"]) == (True, len(UNLOGGED)), report


def test_dropped_latin1_table_comes_back_from_mydumper_with_its_default_and_trigger(odd: Cluster) -> None:
    s1 = odd.s1
    s1.sql(*schema.CREATE, IN_FORCE, "CREATE DATABASE l1")
    s1.sql(
        "CREATE TABLE l1.customer (id INT PRIMARY KEY, city VARCHAR(20) DEFAULT 'Köln') CHARSET latin1",
        "INSERT INTO l1.customer (id) VALUES (1)",
        "CREATE TRIGGER l1.tenfold BEFORE INSERT ON l1.customer FOR EACH ROW SET NEW.id = 10 * NEW.id",
    )
    odd.s2.catches_up(s1)
    made = odd.run(odd.request_json("mydumper"))["manifest"]
    s1.sql("DROP TABLE l1.customer")
    archived(odd)
    named = {"table": "l1.customer"}
    searched = {**named, "directory": REPOSITORY, "state": "searched"}
    found = play(Call("mysql_binlog_stream", searched, host=odd.host))[0][0]["found"]
    dropped = next(each["gtid"] for each in found if each["what"] == "DROP TABLE")
    copy = {"into": "/srv/recovered/customer", "directory": REPOSITORY, "before": dropped, "tables": ["l1.customer"]}
    rows = {**named, "copy": copy["into"]}
    (restored, described), _printed = play(
        Call("mysql_restore", {**copy, "backup": made["name"]}, host=odd.host),
        Call("mysql_restored_rows", {**rows, "state": "described"}, host=odd.host),
    )
    assert (restored["restored"]["tables"], restored["restored"]["definitions"]) == (["l1.customer"], [])
    beside = {**named, "definition": described["definition"], "login_unix_socket": "/tmp/mysqld.sock"}
    send = {**rows, "state": "sent", "primary": "s1", "servers": [{"name": "s1", "host": s1.address}]}
    send |= {"ca_cert": "/scratch/ca.pem", "login_user": names.account("l1", "customer"), "login_password": PASSWORD}
    results, _printed = play(
        Call("mysql_restored_table", {**beside, "state": "expected", "account_password": PASSWORD}, host=s1.container),
        Call("mysql_restored_rows", send, host=odd.host),
        Call("mysql_restored_table", {**beside, "state": "present", "rows": 1}, host=s1.container),
        Call("mysql_restored_table", {**beside, "state": "swapped"}, host=s1.container),
    )
    assert not any(each["failed"] for each in results), results
    s1.sql("INSERT INTO l1.customer (id) VALUES (2)")
    assert s1.sql("SELECT * FROM l1.customer") == [{"id": 1, "city": "Köln"}, {"id": 20, "city": "Köln"}]
