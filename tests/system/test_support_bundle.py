# SPDX-License-Identifier: GPL-3.0-or-later
"""The playbook ``support_bundle``, while hosts and servers are down and their logs quote rows."""

import re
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
OWN_LOG, OWN_OPTIONS = "/var/log/mysql/elsewhere.err", "/etc/mysql/mysql.conf.d/90-elsewhere.cnf"
UNQUOTED_ROWS = """CREATE DATABASE bundle;
CREATE TABLE bundle.t (id INT PRIMARY KEY) PARTITION BY RANGE (id) (PARTITION p VALUES LESS THAN (10));
CREATE EVENT bundle.late ON SCHEDULE AT NOW() DO INSERT INTO bundle.t VALUES (918273645);
CREATE EVENT bundle.own ON SCHEDULE AT NOW() DO SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = 'balance of canary'"""
SLEEPING_THREAD = "SELECT THREAD_OS_ID FROM performance_schema.threads WHERE PROCESSLIST_STATE = 'User sleep'"
LOGGED_ROWS = "SELECT COUNT(*) >= 2 FROM performance_schema.error_log WHERE DATA RLIKE '918273645|of canary'"


def read_bundle(done):
    (path,) = done.log.with_suffix("").glob("support_bundle-*.tgz")
    assert f"{path}. Hosts" in done.output
    with tarfile.open(path) as bundle:
        files = (each for each in bundle if each.isfile())
        return {each.name.split("/")[1][:-4]: bundle.extractfile(each).read().decode() for each in files}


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
    files = read_bundle(done)
    assert f"could not be read: {down}." in done.output and files[down].startswith("Not collected")
    assert all(text in files[broken] for text in ("Last_SQL_Errno = 1062", "[ERROR] [MY-", "sync_binlog = 1"))
    assert re.search(r"\[ERROR\] .* [0-9a-f-]{36}:\d+, bundle\.t, Error_code: 1062", files[broken])
    assert "lease" in files[primary] and "control1" in files
    secrets = [path.read_text().split()[0] for path in (hosts.lab.config.state / "secrets").iterdir()]
    assert secrets
    assert not [
        name for name, text in files.items() if any(each in text for each in (*secrets, "canary", "PRIVATE KEY"))
    ]


def test_a_second_bundle_keeps_the_first(tmp_path):
    playbooks, reports = Playbooks(tmp_path), tmp_path / "reports"
    playbooks.run("support_bundle", mysql_ha_report_directory=str(reports))
    (first,) = reports.glob("*.tgz")
    content = first.read_bytes()
    playbooks.run("support_bundle", mysql_ha_report_directory=str(reports))
    assert len(list(reports.glob("*.tgz"))) == 2 and first.read_bytes() == content


def test_the_bundle_has_the_crash_of_a_stopped_server_from_its_rotated_log(tmp_path):
    cluster = Cluster.open()
    cluster.repair()
    hosts, primary = cluster.hosts, cluster.primary().name
    crashed = next(each.name for each in cluster.access.members if each.name != primary)
    options = f"[mysqld]\\nlog_error = {OWN_LOG}\\nreport_password = canary\\n"
    try:
        hosts.sql(primary, UNQUOTED_ROWS)
        wait_until(lambda: hosts.sql(primary, LOGGED_ROWS) == "1", deadline=30, what="the messages", hint=primary)
        hosts.run(crashed, "sh", "-c", f"printf '{options}' >{OWN_OPTIONS} && systemctl restart mysql")
        hosts.run(crashed, "sh", "-c", "mysql -e 'SELECT SLEEP(60), 918273645,\n918273645' >/dev/null 2>&1 &")
        wait_until(lambda: hosts.sql(crashed, SLEEPING_THREAD), deadline=30, what="the statement", hint=crashed)
        hosts.run(crashed, "kill", "-SEGV", hosts.sql(crashed, SLEEPING_THREAD))
        reported = ("sh", "-c", f"sed -n '/got signal/,$p' {OWN_LOG} | grep 'ready for connections'")
        wait_until(lambda: hosts.run(crashed, *reported, check=False), deadline=90, what="a restart", hint=crashed)
        assert hosts.run(crashed, "grep", "-a", "Query.*918273645", OWN_LOG)
        rotate = f"mv {OWN_LOG} {OWN_LOG}.1 && gzip {OWN_LOG}.1 && install -o mysql /dev/null {OWN_LOG}"
        hosts.run(crashed, "sh", "-c", f"systemctl stop mysql && {rotate}")
        files = read_bundle(Playbooks(tmp_path).run("support_bundle"))
    finally:
        hosts.run(crashed, "sh", "-c", f"rm -f {OWN_OPTIONS} {OWN_LOG}* && systemctl restart mysql")
        hosts.sql(primary, "DROP DATABASE IF EXISTS bundle")
        cluster.repair()
    found = {
        "the signal": "mysqld got signal 11" in files[crashed],
        "the stack trace": bool(re.search(r"^ #1 0x", files[crashed], re.MULTILINE)),
        "the failed event": "[bundle.late]" in files[primary],
        "no rows": not any(each in text for each in ("canary", "918273645") for text in files.values()),
    }
    assert [name for name, holds in found.items() if not holds] == []
