# SPDX-License-Identifier: GPL-3.0-or-later
"""Foreign key cascades that are missing from the binlog, on real servers.

This simulates an upgrade: the primary wrote its binlog with InnoDB's native foreign keys, as all versions before 9.6
do, and was then restarted without them.
"""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import scratch
from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog.archive import Request, archive
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import GtidSet
from ansible_collections.lossless.mysql_ha.plugins.module_utils.rejoin.compare import Comparison, compare
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Login, Session
from module_runner import Call, run
from replica_pair import PASSWORD, Pair

ENGINE = "loose_innodb_native_foreign_keys=ON"
FAMILY = (
    "CREATE DATABASE fk",
    "CREATE DATABASE fk_apart",
    "CREATE TABLE fk.parent (id INT PRIMARY KEY, code VARCHAR(10) UNIQUE, note INT)",
    "CREATE TABLE fk.child (id INT PRIMARY KEY, parent INT, FOREIGN KEY (parent) REFERENCES fk.parent (id)"
    " ON DELETE CASCADE ON UPDATE CASCADE)",
    "CREATE TABLE fk_apart.grandchild (id INT PRIMARY KEY, child INT, FOREIGN KEY (child) REFERENCES fk.child (id)"
    " ON DELETE SET NULL)",
    "CREATE TABLE fk.staff (id INT PRIMARY KEY, boss INT,"
    " FOREIGN KEY (boss) REFERENCES fk.staff (id) ON DELETE CASCADE)",
    "CREATE TABLE fk.by_code (id INT PRIMARY KEY, code VARCHAR(10), FOREIGN KEY (code) REFERENCES fk.parent (code)"
    " ON DELETE SET NULL ON UPDATE CASCADE)",
    "CREATE TABLE fk.apart (id INT PRIMARY KEY, parent INT, FOREIGN KEY (parent) REFERENCES fk.parent (id))",
)
ROWS = (
    "INSERT INTO fk.parent VALUES (1, 'a', 0), (2, 'b', 0), (3, 'c', 0) AS n ON DUPLICATE KEY UPDATE code = n.code",
    "INSERT INTO fk.child VALUES (11, 1), (12, 1), (21, 2), (31, 3) AS n ON DUPLICATE KEY UPDATE parent = n.parent",
    "INSERT INTO fk_apart.grandchild VALUES (111, 11), (211, 21), (311, 31) AS n"
    " ON DUPLICATE KEY UPDATE child = n.child",
    "INSERT INTO fk.by_code VALUES (1, 'a'), (2, 'b'), (3, 'c') AS n ON DUPLICATE KEY UPDATE code = n.code",
    "INSERT IGNORE INTO fk.staff VALUES (1, NULL), (2, 1), (3, 2), (4, 3), (9, NULL)",
)
CHANGES = (
    "DELETE FROM fk.parent WHERE id = 1",
    "UPDATE fk.parent SET id = 20, code = 'B' WHERE id = 2",
    "DELETE FROM fk.staff WHERE id = 1",
)
UNDONE = ("DELETE FROM fk.parent WHERE id = 20", "DELETE FROM fk.child WHERE id = 21", *ROWS)
"""The primary's earlier state, which represents a server that never had these changes."""


class Family(Pair):
    """A server pair. ``changed``: the GTIDs of ``CHANGES`` in the binlog of ``s1``, which is copied to ``logs``."""

    changed: GtidSet
    logs: Path

    def copy_logs(self, server: scratch.Server, target: Path) -> str:
        target.mkdir()
        names = [str(row["Log_name"]) for row in server.sql("SHOW BINARY LOGS")]
        for name in (*names, "auto.cnf"):
            scratch.docker("cp", f"{server.container}:/var/lib/mysql/{name}", str(target))
        (target / "binlog.index").write_text("".join(f"./{name}\n" for name in names))
        return str(target / "binlog.index")


@pytest.fixture(scope="module")
def family(farm: Any, tmp_path_factory: pytest.TempPathFactory) -> Family:
    made = Family(farm.fresh(2, extra={1: ENGINE}))
    made.make(*FAMILY, *ROWS)
    before = GtidSet.parse(made.primary.value("@@GLOBAL.gtid_executed"))
    made.primary.sql(*CHANGES)
    made.changed = GtidSet.parse(made.primary.value("@@GLOBAL.gtid_executed")) - before
    made.caught_up()
    settings = farm.files / "my-1.cnf"
    settings.write_text(settings.read_text().replace(ENGINE, ""))
    made.primary.kill()
    made.primary.start()
    # Before 9.6 this is the only behaviour, and the variable does not exist.
    engine = made.primary.sql("SHOW GLOBAL VARIABLES LIKE 'innodb_native_foreign_keys'")
    assert all(row["Value"] == "OFF" for row in engine)
    made.primary.sql("SET GLOBAL super_read_only = OFF", "SET GLOBAL read_only = OFF")
    made.replica.sql("STOP REPLICA", "START REPLICA")
    made.logs = tmp_path_factory.mktemp("logs") / "s1"
    made.copy_logs(made.primary, made.logs)
    return made


def recent(family: Family, index: str) -> dict[str, set[str]]:
    """Run mode recent_binlog and return the tables by verdict."""
    given = {
        "cluster": "scratch",
        "members": [family.primary.as_member(), family.replica.as_member()],
        "login_user": "lossless_reconcile",
        "login_password": PASSWORD,
        "ca_cert": str(family.primary.farm.files / "ca.pem"),
        "primary": family.primary.name,
        "include": ["fk", "fk_apart"],
        "modes": ["recent_binlog"],
        "binlog_index": index,
        "fail_on_difference": False,
    }
    found: dict[str, set[str]] = {}
    for each in run(Call("mysql_consistency", given))[0]["tables"]:
        found.setdefault(each["verdict"], set()).add(each["table"])
    return found


def test_recent_binlog_checks_child_tables(family: Family) -> None:
    index = str(family.logs / "binlog.index")
    assert set(recent(family, index)) == {"pass"}
    child = family.replica.value("COALESCE(child, 'NULL') FROM fk_apart.grandchild WHERE id = 111")
    family.change_without_binlog("DELETE FROM fk_apart.grandchild WHERE id = 111")
    found = recent(family, index)
    family.change_without_binlog(f"INSERT INTO fk_apart.grandchild VALUES (111, {child})")
    assert found["different"] == {"grandchild"}


@pytest.fixture(scope="module")
def undone(family: Family, tmp_path_factory: pytest.TempPathFactory) -> Iterator[tuple[Family, str]]:
    """Provide a rejoin archive of the changes, and two servers in the state before them."""
    wanted = Request(family.changed, str(family.logs / "binlog.index"), str(tmp_path_factory.mktemp("archives")))
    made = archive(wanted, apply=True, now=0.0, host="test")
    family.primary.sql(*UNDONE)
    family.caught_up()
    yield family, made.path


def compared(family: Family, path: str) -> Comparison:
    login = Login("lossless_reconcile", PASSWORD, ca=str(family.primary.farm.files / "ca.pem"))
    primary, replica = (
        Session.connect(each.name, each.address, 33062, login, within=5.0) for each in (family.primary, family.replica)
    )
    try:
        return compare(path, replica, primary)
    finally:
        primary.close()
        replica.close()


@pytest.mark.parametrize(
    ("lost", "found", "table"),
    [
        ("DELETE FROM fk.child WHERE id = 12", "INSERT INTO fk.child VALUES (12, 1)", "child"),
        (
            "UPDATE fk_apart.grandchild SET child = NULL WHERE id = 111",
            "UPDATE fk_apart.grandchild SET child = 11 WHERE id = 111",
            "grandchild",
        ),
        ("DELETE FROM fk.staff WHERE id = 4", "INSERT INTO fk.staff VALUES (4, 3)", "staff"),
        ("UPDATE fk.by_code SET code = 'B' WHERE id = 2", "UPDATE fk.by_code SET code = 'b' WHERE id = 2", "by_code"),
    ],
    ids=["child", "grandchild of another schema", "its own table, three levels", "by another column"],
)
def test_rows_not_restored_by_rewind_are_detected(
    undone: tuple[Family, str], lost: str, found: str, table: str
) -> None:
    family, path = undone
    assert compared(family, path).verdict == "equal"
    family.change_without_binlog(lost)
    result = compared(family, path)
    assert result.verdict == "different" and {each.table for each in result.differences} == {table}, result
    family.change_without_binlog(found)


@pytest.fixture
def rows_restored(undone: tuple[Family, str]) -> Iterator[None]:
    yield
    family, _path = undone
    family.primary.sql("SET sql_log_bin = 0", *ROWS)
    family.change_without_binlog(*ROWS)


@pytest.mark.usefixtures("rows_restored")
def test_replace_that_cascades_only_on_the_replica(undone: tuple[Family, str], tmp_path: Path) -> None:
    """The child rows remain on the primary, although its binlog claims to include all cascades."""
    family, _path = undone
    family.primary.sql("FLUSH BINARY LOGS", "REPLACE INTO fk.parent VALUES (3, 'c', 1)")
    family.caught_up()
    left = [each.value("(SELECT COUNT(*) FROM fk.child WHERE id = 31)") for each in (family.primary, family.replica)]
    if family.primary.value("@@GLOBAL.version").startswith("8."):
        assert left == [0, 0], "the primary now keeps child rows that it used to delete"
        return
    assert left == [1, 0], "both servers now behave alike: this case no longer exists"
    assert "child" in recent(family, family.copy_logs(family.primary, tmp_path / "s1"))["different"]
