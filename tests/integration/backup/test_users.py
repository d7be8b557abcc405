# SPDX-License-Identifier: GPL-3.0-or-later
"""Least privilege for the writer, reader and retention users, and for the two MySQL accounts."""

from __future__ import annotations

import contextlib
import json
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pymysql
import pytest
import scratch
import yaml
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import accounts
from module_runner import ROOT
from waiting import eventually

_ROLE = yaml.safe_load((ROOT / "roles" / "backup" / "vars" / "main.yml").read_text())
WRITER, READER, REMOVER = (_ROLE[f"__backup_{name}"] for name in ("user", "reader", "remover"))
PACKAGE = _ROLE["__backup_package"]
TOP = "/srv/backup"
CONFIG = {"directory": TOP, "cluster": "ledger", "promise_days": 0, "keep_fulls": 1}
SETUP = f"""set -e
for name in {WRITER} {READER} {REMOVER}; do groupadd -r $name; done
for name in {WRITER} {READER} {REMOVER}; do useradd -r -g $name -G {READER} -d {TOP} -M -s /usr/sbin/nologin $name; done
echo '{json.dumps(CONFIG)}' > /etc/removal.json; chmod 0600 /etc/removal.json; chown {REMOVER} /etc/removal.json
echo x > /tmp/other; chmod 0666 /tmp/other; chmod 0755 /srv
"""
CUSTODY = (
    *("setpriv", f"--reuid={REMOVER}", f"--regid={REMOVER}", "--init-groups"),
    *("--inh-caps=-all,+chown", "--ambient-caps=-all,+chown", "--bounding-set=-all,+chown"),
    *("python3", "-m", f"{PACKAGE}.custody", "--config", "/etc/removal.json", "--writer", WRITER, "--readers", READER),
)

FORBIDDEN = """INSERT INTO app.t VALUES (1)
DELETE FROM app.t
DROP TABLE app.t
DROP DATABASE app
CREATE DATABASE x
INSERT INTO lossless_ha.term VALUES (1)
SET GLOBAL read_only = ON
SET PERSIST max_connections = 1
SET sql_log_bin = 0
SELECT 1 INTO OUTFILE '/tmp/x'
CREATE USER x
ALTER USER root@'%' IDENTIFIED BY 'x'
GRANT SELECT ON app.* TO root@'%'
PURGE BINARY LOGS TO 'x'
FLUSH BINARY LOGS
STOP REPLICA
SHUTDOWN""".splitlines()
"""Statements that neither account may run."""


class Host:
    """A backup host with its three users."""

    def __init__(self, name: str) -> None:
        self.name = name
        scratch.docker(
            *("run", "-d", "--name", name, "-v", f"{ROOT}:{ROOT}:ro", "-v", "/srv"),
            *("--entrypoint", "sleep", scratch.image(), "infinity"),
        )
        self.root(SETUP)

    def _exec(self, *options: str) -> list[str]:
        inside = {"PYTHONPATH": str(ROOT / "build" / "collections"), "PYTHONDONTWRITEBYTECODE": "1"}
        return ["docker", "exec", *(f"--env={name}={value}" for name, value in inside.items()), *options, self.name]

    def root(self, script: str) -> str:
        done = subprocess.run([*self._exec(), "sh", "-c", script], capture_output=True, text=True, check=False)
        assert done.returncode == 0, done.stderr
        return done.stdout

    def as_user(self, user: str, *action: str) -> Any:
        script = str(Path(__file__).with_name("act_as_user.py"))
        command = ["runuser", "-u", user, "--", "python3", script, *action]
        done = subprocess.run([*self._exec(), *command], capture_output=True, text=True, check=False)
        assert done.returncode == 0, f"{user} {action}: {done.stderr[-2000:]}"
        return json.loads(done.stdout)

    def close(self) -> None:
        scratch.docker("rm", "-f", "-v", self.name, check=False)


@pytest.fixture
def host(farm: scratch.Farm) -> Iterator[Host]:
    made = Host(f"{farm.name}-users")
    try:
        yield made
    finally:
        made.close()


@pytest.mark.parametrize("before", ["nothing", "a repository of one user"])
def test_each_user_can_do_only_its_job(host: Host, before: str) -> None:
    host.root(f"install -d -o {WRITER} -m 0750 {TOP}")
    if before != "nothing":
        host.as_user(WRITER, "write", "")
    host.root(f"chown {REMOVER}:{READER} {TOP}; chmod 0750 {TOP}")
    with (
        subprocess.Popen([*host._exec(), *CUSTODY], stderr=subprocess.PIPE, text=True) as custody,
        contextlib.ExitStack() as at_last,
    ):
        # A failing check must not wait for this process.
        at_last.callback(custody.kill)
        eventually(lambda: "full" in host.root(f"find {TOP} -perm -1775 -name full"))
        for compress in ("", "yes"):
            host.as_user(WRITER, "write", compress)
        count = 3 if before != "nothing" else 2
        eventually(lambda: not host.root(f"find {TOP}/full -name manifest.json -user {WRITER}"))
        eventually(lambda: not host.root(f"find {TOP}/stream -name 'binlog*1*' ! -name '*.part' -user {WRITER}"))
        found = host.as_user(READER, "seen")
        assert found["fulls"] and not found["damages"] and not found["absent"]
        assert found["closed"].count("binlog.000001") + found["closed"].count("binlog.000001.zst") == count
        assert [host.as_user(user, "may_write") for user in (WRITER, READER, REMOVER)] == ["", WRITER, WRITER]

        everything = host.root(f"find {TOP} -printf '%p %m %u %s\\n' | sort")
        tried = host.as_user(READER, "tries")
        assert not tried["done"] and len(tried["refused"]) > 30
        tried = host.as_user(WRITER, "tries")
        assert tried["done"] == ["make"] and len(tried["refused"]) > 30
        host.root(f"rm {TOP}/full/mine")
        assert host.root(f"find {TOP} -printf '%p %m %u %s\\n' | sort") == everything
        assert host.as_user(READER, "seen") == found

        host.as_user(WRITER, "write", "")
        eventually(lambda: not host.root(f"find {TOP}/full -name manifest.json -user {WRITER}"))
        gone = host.as_user(REMOVER, "remove")
        assert set(gone["fulls"]) >= set(found["fulls"]) and gone["files"]
        after = host.as_user(READER, "seen")
        assert len(after["fulls"]) == 1 and not after["damages"] and not after["absent"]
        host.root(f"kill $(pgrep -u {REMOVER})")
        assert custody.communicate(timeout=10)[1] == ""


@pytest.mark.parametrize(
    ("duty", "may", "may_not"),
    [
        (
            accounts.STREAM,
            ("SELECT COUNT(*) FROM lossless_ha.term", "SHOW BINARY LOGS"),
            ("SELECT * FROM app.t", "SELECT * FROM mysql.user", "LOCK INSTANCE FOR BACKUP"),
        ),
        (
            accounts.BACKUP,
            ("SELECT * FROM app.t", "LOCK INSTANCE FOR BACKUP", "UNLOCK INSTANCE"),
            ("SHOW BINLOG EVENTS", "SHOW REPLICAS"),
        ),
    ],
)
def test_account_has_only_the_privileges_of_its_duty(
    farm: scratch.Farm, duty: str, may: tuple[str, ...], may_not: tuple[str, ...]
) -> None:
    (server,) = farm.fresh(1)
    account = accounts.Account(f"t_{duty}", "%", duty)
    server.sql(
        *("SET GLOBAL super_read_only = OFF", "SET GLOBAL read_only = OFF", "CREATE DATABASE app"),
        *("CREATE DATABASE lossless_ha", "CREATE TABLE lossless_ha.term (id INT)", "CREATE TABLE app.t (id INT)"),
        f"CREATE USER {account.sql_name} IDENTIFIED BY 'canary' REQUIRE SSL",
        *(f"GRANT {what} ON {where} TO {account.sql_name}" for what, where in server.grants(account)),
    )
    with server.connected(account.user, "canary") as connection, connection.cursor() as cursor:
        for statement in may:
            cursor.execute(statement)
        for statement in (*may_not, *FORBIDDEN):
            with pytest.raises(pymysql.err.MySQLError) as refused:
                cursor.execute(statement)
            assert refused.value.args[0] in (1044, 1045, 1142, 1227), (statement, refused.value)
