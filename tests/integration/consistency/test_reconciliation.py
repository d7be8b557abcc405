# SPDX-License-Identifier: GPL-3.0-or-later
"""``mysql_consistency`` run through Ansible on a real primary and replica: all modes, invalid input, and drift.

The output of each run is checked for passwords. The tests inject differences on the replica with sql_log_bin=0, and
repair them with the module's repair plan where it proposes one.
"""

from __future__ import annotations

import dataclasses
import json
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import Any

import module_runner
import pymysql
import pytest
import scratch
from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency import run
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Login
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import Member
from module_runner import Call, run_module
from replica_pair import PASSWORD, Pair
from waiting import eventually

MODULE = "mysql_consistency"
ODD = 'it\'s \\ 100% "odd" `x` 😀'
TYPES = (
    "CREATE TABLE run.types (id INT AUTO_INCREMENT PRIMARY KEY, t VARCHAR(60), b VARBINARY(20), n DECIMAL(30,10),"
    " day DATE, at TIMESTAMP(6) NULL, e ENUM('a','b'), y YEAR, f FLOAT, bits BIT(9), place POINT, j JSON)"
)
ASSERTIONS = [
    {"name": "as many accounts", "sql": "SELECT COUNT(*) FROM run.account", "expect": "equal"},
    {"name": "no debts", "sql": "SELECT id FROM run.account WHERE balance < 0", "expect": "zero_rows"},
]
TABLES = (
    "CREATE DATABASE run",
    "CREATE TABLE run.account (id INT PRIMARY KEY, balance DECIMAL(20,2) NOT NULL)",
    "INSERT INTO run.account WITH RECURSIVE s (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM s WHERE n < 900)"
    " SELECT n, n * 10 FROM s",
    "CREATE TABLE run.journal (day DATE, what VARCHAR(20))",
    "INSERT INTO run.journal VALUES ('2024-01-01', 'a'), ('2024-01-01', 'a'), (NULL, 'b')",
    TYPES,
    "SET SESSION time_zone = '+05:00'",
    "INSERT INTO run.types VALUES (1, 'x', x'00ff27', 1.5, '2024-02-29', '2024-02-29 10:00:00.000001', 'b',"
    " 2024, 0.1, b'101', POINT(1, 2), '{\"a\": 1.50}'), (2, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL,"
    " NULL, NULL, NULL)",
)


class CheckedPair(Pair):
    """A primary and replica to run the module against."""

    def given(self, **more: Any) -> dict[str, Any]:
        return {
            "cluster": "scratch",
            "members": [self.primary.as_member(), self.replica.as_member()],
            "login_user": "lossless_reconcile",
            "login_password": PASSWORD,
            "ca_cert": str(self.primary.farm.files / "ca.pem"),
            "primary": self.primary.name,
            "include": ["run"],
            "statement_timeout": 10.0,
            "catch_up_timeout": 3.0,
            **more,
        }

    def request(self, **more: Any) -> run.Request:
        """Build the equivalent of ``given`` for a run in this process."""
        ca = str(self.primary.farm.files / "ca.pem")
        return run.Request(
            "scratch",
            tuple(Member(each.name, each.address, 33062) for each in (self.primary, self.replica)),
            Login("lossless_reconcile", PASSWORD, ca=ca),
            primary=self.primary.name,
            include=("run",),
            admin=Login(scratch.ADMIN, scratch.ADMIN_PASSWORD, ca=ca),
            now=time.time(),
            **more,
        )

    def compare(self, *, check: bool = False, **more: Any) -> dict[str, Any]:
        """Run the module and return its result, whatever the verdict."""
        (result,) = module_runner.run(Call(MODULE, self.given(fail_on_difference=False, **more), check))
        assert not result["failed"], result
        return result

    def refused(self, **more: Any) -> dict[str, Any]:
        (result,) = module_runner.run(Call(MODULE, self.given(**more)))
        assert result["failed"], result
        return result


def verdicts(result: dict[str, Any]) -> dict[str, tuple[str, str]]:
    return {each["table"]: (each["verdict"], each["code"]) for each in result["tables"]}


_SLEEPS = "SELECT MAX(ID) FROM performance_schema.processlist WHERE INFO LIKE 'SELECT SLEEP(600)%'"
PASSED = dict.fromkeys(("account", "journal", "types"), ("pass", ""))


@pytest.fixture(scope="module")
def pair(farm: Any) -> CheckedPair:
    made = CheckedPair(farm.fresh(2))
    made.make(*TABLES)
    return made


@pytest.mark.main_job("consistency")
def test_all_modes_together_pass_and_change_nothing(pair: CheckedPair) -> None:
    before = scratch.snapshot_servers([pair.primary, pair.replica])
    asked = {"modes": ["whole", "snapshot", "business"], "assertions": ASSERTIONS, "admin_user": scratch.ADMIN,
             "admin_password": scratch.ADMIN_PASSWORD}  # fmt: skip
    for check in (False, True):
        result = pair.compare(check=check, **asked)
        assert (result["verdict"], result["changed"], result["finished"]) == ("pass", False, True), result
        assert {(each["table"], each["mode"]) for each in result["tables"]} == {
            (table, mode) for table in PASSED for mode in ("whole", "snapshot")
        }
        assert {each["name"] for each in result["assertions"]} == {each["name"] for each in ASSERTIONS}
        assert result["counts"]["rows"] == 2 * (900 + 3 + 2)
    assert scratch.snapshot_servers([pair.primary, pair.replica]) == before
    assert pair.replica.replica()["Replica_SQL_Running"] == "Yes"
    pair.primary.sql("UPDATE run.account SET balance = balance + 1 WHERE id = 1")
    pair.caught_up()


# --- differences injected on the replica -----------------------------------------------------------------------------
@dataclasses.dataclass(frozen=True)
class Injected:
    """``sql`` to run on the replica; the expected table, kind, key and columns; the expected repair ``way``."""

    sql: str
    table: str
    kind: str
    key: dict[str, str]
    columns: tuple[str, ...] = ()
    way: str = "rows"


PLANTED = (
    Injected("UPDATE run.account SET balance = 0.01 WHERE id = 77", "account", "value", {"id": "77"}, ("balance",)),
    Injected("DELETE FROM run.account WHERE id = 900", "account", "missing", {"id": "900"}),
    Injected("INSERT INTO run.account VALUES (-5, 1)", "account", "extra", {"id": "-5"}),
    Injected("INSERT INTO run.account VALUES (2000000000, 1)", "account", "extra", {"id": "2000000000"}),
    Injected("UPDATE run.types SET t = '' WHERE id = 2", "types", "value", {"id": "2"}, ("t",)),
    Injected("UPDATE run.types SET t = 'X' WHERE id = 1", "types", "value", {"id": "1"}, ("t",)),
    Injected("UPDATE run.types SET b = x'00ff28', n = 1.4999999999, day = NULL, e = 'a', y = 2023 WHERE id = 1",
             "types", "value", {"id": "1"}, ("b", "n", "day", "e", "y")),
    Injected("UPDATE run.types SET at = at + INTERVAL 1 MICROSECOND WHERE id = 1", "types", "value", {"id": "1"},
             ("at",)),
    Injected("UPDATE run.types SET f = 0.10000001 WHERE id = 1", "types", "value", {"id": "1"}, ("f",), "clone"),
    Injected("UPDATE run.types SET bits = b'100' WHERE id = 1", "types", "value", {"id": "1"}, ("bits",), "clone"),
    Injected("UPDATE run.types SET place = ST_SRID(place, 4326) WHERE id = 1", "types", "value", {"id": "1"},
             ("place",), "clone"),
    Injected("UPDATE run.types SET j = '{\"a\": 2}' WHERE id = 1", "types", "value", {"id": "1"}, ("j",), "clone"),
)  # fmt: skip


@pytest.fixture
def restore_replica(pair: CheckedPair) -> Iterator[None]:
    tables = ("account", "types", "journal")
    pair.change_without_binlog(
        "CREATE DATABASE kept", *(f"CREATE TABLE kept.{t} AS SELECT * FROM run.{t}" for t in tables)
    )
    yield
    zero = "SET SESSION sql_mode = 'NO_AUTO_VALUE_ON_ZERO'"
    back = [part for t in tables for part in (f"DELETE FROM run.{t}", f"INSERT INTO run.{t} SELECT * FROM kept.{t}")]
    pair.change_without_binlog(zero, *back, "DROP DATABASE kept")


def first_of(every: Sequence[Any], few: int) -> list[Any]:
    """Run the first few cases by default, and mark the others as long."""
    return [each if place < few else pytest.param(each, marks=pytest.mark.long) for place, each in enumerate(every)]


@pytest.mark.main_job("consistency")
@pytest.mark.usefixtures("restore_replica")
@pytest.mark.parametrize("injected", first_of(PLANTED, 3), ids=lambda injected: injected.sql)
def test_injected_difference_is_detected_and_repair_plan_fixes_it(pair: CheckedPair, injected: Injected) -> None:
    pair.change_without_binlog(injected.sql)
    result = pair.compare(reveal=True)
    assert result["verdict"] == "different"
    assert {name: said for name, said in verdicts(result).items() if said[0] != "pass"} == {
        injected.table: ("different", "rows_differ")
    }
    (table,) = [each for each in result["tables"] if each["table"] == injected.table]
    (found,) = table["differences"]
    assert (found["kind"], found["key"], tuple(found["columns"])) == (injected.kind, injected.key, injected.columns)
    (plan,) = result["repair"]
    assert plan["way"] == injected.way
    if injected.way == "rows":
        pair.replica.sql(*plan["sql"])
        assert pair.compare()["verdict"] == "pass"


@pytest.mark.usefixtures("restore_replica")
def test_row_of_keyless_table_is_counted(pair: CheckedPair) -> None:
    pair.change_without_binlog("DELETE FROM run.journal WHERE what = 'a' LIMIT 1")
    result = pair.compare()
    assert verdicts(result) == {**PASSED, "journal": ("different", "rows_differ")}
    (plan,) = result["repair"]
    assert plan["way"] == "clone"


@pytest.mark.usefixtures("restore_replica")
def test_many_rows_of_keyless_table_are_counted_and_shown(pair: CheckedPair) -> None:
    """One query covers them all, first by many digest prefixes and then by many digests."""
    pair.change_without_binlog(
        "INSERT INTO run.journal WITH RECURSIVE s (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM s WHERE n < 300)"
        " SELECT '2024-01-02', CONCAT('row ', n) FROM s",
        "DELETE FROM run.journal WHERE what = 'a' LIMIT 1",
    )
    (table,) = [each for each in pair.compare(reveal=True)["tables"] if each["table"] == "journal"]
    assert (table["verdict"], table["code"], table["difference_count"]) == ("different", "rows_differ", 301)
    for each in table["differences"]:
        there, here = each["primary"], each["replica"]
        assert (there["day"], there["what"]) == (here["day"], here["what"])
        told = (here["day"], there["rows"], here["rows"])
        assert told == (("2024-01-01", "2", "1") if here["what"] == "a" else ("2024-01-02", "0", "1"))
    assert len({each["replica"]["what"] for each in table["differences"]}) == len(table["differences"]) > 50


@pytest.mark.usefixtures("restore_replica")
def test_values_are_shown_only_with_reveal(pair: CheckedPair) -> None:
    pair.change_without_binlog("UPDATE run.types SET t = 'value-canary' WHERE id = 1")
    hidden, printed = run_module(MODULE, pair.given(), fails=True)
    assert hidden["code"] == "not_the_same"
    assert hidden["evidence"]["report"]["verdict"] == "different"
    assert "value-canary" not in printed
    assert "value-canary" in json.dumps(pair.compare(reveal=True))


@pytest.mark.usefixtures("restore_replica")
def test_repair_plan_restores_any_string(pair: CheckedPair) -> None:
    quoted = pymysql.converters.escape_string(ODD + "\n")
    pair.primary.sql(f"UPDATE run.types SET t = '{quoted}' WHERE id = 1")
    pair.caught_up()
    pair.change_without_binlog("UPDATE run.types SET t = 'gone' WHERE id = 1")
    (plan,) = pair.compare(reveal=True)["repair"]
    pair.replica.sql(*plan["sql"])
    assert pair.replica.value("(SELECT t FROM run.types WHERE id = 1)") == ODD + "\n"
    pair.primary.sql("UPDATE run.types SET t = 'x' WHERE id = 1")
    pair.caught_up()


# --- bad input -------------------------------------------------------------------------------------------------------
REFUSED: tuple[tuple[str, dict[str, Any], str, str], ...] = (
    ("wrong password", {"login_password": "wrong'canary"}, "primary_silent", "Access denied"),
    ("unknown primary", {"primary": "s9"}, "unknown_member", "'s9'"),
    ("unknown replica", {"replicas": ["s2", "s9"]}, "unknown_member", "'s9'"),
    ("the primary alone", {"replicas": ["s1"]}, "nothing_to_compare", "s1"),
    ("no members", {"members": []}, "no_members", "empty"),
    ("a misspelt pattern", {"include": ["run", "rum"]}, "nothing_to_compare", "rum"),
    ("all left out", {"exclude": ["run"]}, "nothing_to_compare", "no table matches"),
    ("no assertions", {"modes": ["business"]}, "assertions_empty", "assertion"),
    ("an assertion that writes", {"modes": ["business"], "assertions": [
        {"name": "x", "sql": "DELETE FROM run.account", "expect": "zero_rows"}]}, "assertion_not_a_read", "x"),
    ("a snapshot without an admin", {"modes": ["snapshot"]}, "admin_login_needed", "snapshot"),
    ("an unreachable primary", {"primary": "", "members": [{"name": "s1", "host": "127.0.0.1", "port": 1}]},
     "primary_unknown", "s1"),
)  # fmt: skip


@pytest.mark.parametrize(
    ("more", "code", "expected_text"), [each[1:] for each in REFUSED], ids=[each[0] for each in REFUSED]
)
def test_invalid_request_is_refused(pair: CheckedPair, more: dict[str, Any], code: str, expected_text: str) -> None:
    result = pair.refused(**more)
    assert result["code"] == code, result
    assert expected_text in result["msg"]
    assert result["next_step"]


def test_unknown_mode_is_rejected(pair: CheckedPair) -> None:
    assert "value of modes must be one" in pair.refused(modes=["wholly"])["msg"]


def test_snapshot_with_unprivileged_admin_is_an_error(pair: CheckedPair) -> None:
    """With the read-only account as admin, the snapshot fails and nothing is changed."""
    result = pair.compare(modes=["snapshot"], admin_user="lossless_reconcile", admin_password=PASSWORD)
    assert result["verdict"] == "error"
    assert {each["code"] for each in result["servers"]} == {"sql_error"}
    assert set(verdicts(result).values()) == {("error", "sql_error")}
    assert pair.replica.replica()["Replica_SQL_Running"] == "Yes"


SPOILT: tuple[tuple[str, str, str, dict[str, tuple[str, str]]], ...] = (
    ("a table only on the primary", "CREATE DATABASE aside; RENAME TABLE run.journal TO aside.kept",
     "RENAME TABLE aside.kept TO run.journal; DROP DATABASE aside",
     {"journal": ("schema_differs", "only_on_primary")}),
    ("a table only on the replica", "CREATE TABLE run.more (id INT PRIMARY KEY)", "DROP TABLE run.more",
     {"more": ("schema_differs", "only_on_returning")}),
    ("a view in its place", "CREATE DATABASE aside; RENAME TABLE run.journal TO aside.kept; CREATE VIEW run.journal AS"
     " SELECT * FROM aside.kept", "DROP VIEW run.journal; RENAME TABLE aside.kept TO run.journal; DROP DATABASE aside",
     {"journal": ("schema_differs", "only_on_primary")}),
    ("a column more", "ALTER TABLE run.account ADD COLUMN x INT", "ALTER TABLE run.account DROP COLUMN x",
     {"account": ("schema_differs", "columns")}),
    ("another collation", "ALTER TABLE run.journal MODIFY what VARCHAR(20) COLLATE utf8mb4_bin",
     "ALTER TABLE run.journal MODIFY what VARCHAR(20)", {"journal": ("schema_differs", "columns")}),
    ("another key", "ALTER TABLE run.account DROP PRIMARY KEY", "ALTER TABLE run.account ADD PRIMARY KEY (id)",
     {"account": ("schema_differs", "keys")}),
)  # fmt: skip


@pytest.mark.parametrize("case", first_of(SPOILT, 2), ids=lambda case: case[0])
def test_schema_difference_is_detected(pair: CheckedPair, case: tuple[Any, ...]) -> None:
    _name, break_sql, fix, wrong = case
    pair.change_without_binlog(*break_sql.split("; "))
    try:
        result = pair.compare()
        failed = pair.refused()
    finally:
        pair.change_without_binlog(*fix.split("; "))
    assert result["verdict"] == "schema_differs"
    assert verdicts(result) == {**PASSED, **wrong}
    assert failed["code"] == "not_compared"
    assert pair.compare()["verdict"] == "pass"


def test_keyless_table_above_limit_is_skipped(pair: CheckedPair) -> None:
    result = pair.compare(max_rows_without_key=1)
    assert verdicts(result) == {**PASSED, "journal": ("skipped", "no_key")}
    assert result["verdict"] == "skipped"
    assert pair.refused(max_rows_without_key=1)["code"] == "not_compared"


@pytest.mark.parametrize(
    ("break_sql", "fix", "verdict", "code"),
    [
        ("STOP REPLICA SQL_THREAD", "START REPLICA SQL_THREAD", "lagging", "replica_stands_still"),
        ("STOP REPLICA IO_THREAD", "START REPLICA IO_THREAD", "lagging", "replica_stands_still"),
        (
            "STOP REPLICA SQL_THREAD; CHANGE REPLICATION FILTER REPLICATE_IGNORE_TABLE = (run.none);"
            " START REPLICA SQL_THREAD",
            "STOP REPLICA SQL_THREAD; CHANGE REPLICATION FILTER REPLICATE_IGNORE_TABLE = (); START REPLICA SQL_THREAD",
            "different",
            "replication_filters",
        ),
    ],
    ids=["applier stopped", "receiver stopped", "filters"],
)
def test_broken_replication_is_reported(pair: CheckedPair, break_sql: str, fix: str, verdict: str, code: str) -> None:
    pair.replica.sql(*(part.strip() for part in break_sql.split(";")))
    try:
        pair.primary.sql("UPDATE run.account SET balance = balance + 1 WHERE id = 3")
        result = pair.compare()
    finally:
        pair.replica.sql(*(part.strip() for part in fix.split(";")))
    pair.caught_up()
    assert (result["verdict"], [each["code"] for each in result["servers"]]) == (verdict, [code])
    assert pair.compare()["verdict"] == "pass"


def test_catch_up_wait_may_exceed_statement_timeout(pair: CheckedPair) -> None:
    delay = "STOP REPLICA SQL_THREAD; CHANGE REPLICATION SOURCE TO SOURCE_DELAY = {}; START REPLICA SQL_THREAD"
    pair.replica.sql(*(part.strip() for part in delay.format(5).split(";")))
    try:
        pair.primary.sql("UPDATE run.account SET balance = balance + 1 WHERE id = 3")
        report = run.run(pair.request(limits=run.Limits(statement=1.0, catch_up=60.0)))
    finally:
        pair.replica.sql(*(part.strip() for part in delay.format(0).split(";")))
    pair.caught_up()
    assert verdicts(report) == PASSED


# --- interrupted runs and concurrent writes --------------------------------------------------------------------------
def test_run_resumes_after_time_limit(pair: CheckedPair, tmp_path: Path) -> None:
    kept = str(tmp_path / "state")
    first = pair.compare(within=0.001, state_directory=kept)
    assert (first["verdict"], first["finished"]) == ("skipped", False)
    assert set(verdicts(first).values()) == {("skipped", "not_finished")}
    assert {each.name: oct(each.stat().st_mode & 0o777) for each in Path(kept).iterdir()} == {
        "scratch.run.json": "0o600",
        "scratch.lock": "0o644",
    }
    again = pair.compare(state_directory=kept)
    assert (again["verdict"], again["finished"], again["resumed"]) == ("pass", True, True)
    assert [each.name for each in Path(kept).iterdir()] == ["scratch.lock"]


@pytest.fixture
def writing(pair: CheckedPair) -> Iterator[Callable[[], int]]:
    """Write to the primary continuously; yield a function that returns the number of writes so far."""
    over = threading.Event()
    written = [0]

    def write() -> None:
        with pair.primary.connected() as connection, connection.cursor() as cursor:
            while not over.wait(0.01):
                written[0] += 1
                cursor.execute("UPDATE run.account SET balance = balance + 1 WHERE id IN (1, %s)", (written[0] % 900,))
                cursor.execute("INSERT INTO run.journal VALUES (NULL, %s)", (str(written[0]),))

    writer = threading.Thread(target=write)
    writer.start()
    try:
        yield lambda: written[0]
    finally:
        over.set()
        writer.join()
        pair.primary.sql("DELETE FROM run.journal WHERE what REGEXP '^[0-9]+$'")
        pair.caught_up()


def test_in_flight_transactions_are_not_differences(pair: CheckedPair, writing: Callable[[], int]) -> None:
    before = writing()
    asked = {"modes": ["whole", "snapshot"], "admin_user": scratch.ADMIN, "admin_password": scratch.ADMIN_PASSWORD}
    result = pair.compare(**asked)
    assert {each["verdict"] for each in result["tables"]} <= {"pass", "unstable"}
    assert {each["verdict"] for each in result["tables"] if each["mode"] == "snapshot"} == {"pass"}
    assert writing() > before + 10


def test_snapshot_does_not_block_ddl(pair: CheckedPair) -> None:
    """DDL on a table already read blocks neither application nor applier. DDL on an unread table is reported."""
    altered: list[str] = []

    def log(line: str) -> None:
        if "run.types" in line.split() and not altered:
            for table in ("account", "types"):
                altered.append(table)
                pair.primary.sql("SET SESSION lock_wait_timeout = 2", f"ALTER TABLE run.{table} ADD COLUMN more INT")
            pair.caught_up()

    report = run.run(pair.request(modes=("snapshot",)), log=log)
    assert altered == ["account", "types"]
    assert verdicts(report) == {**PASSED, "types": ("unstable", "definition_changed")}
    pair.primary.sql(*(f"ALTER TABLE run.{table} DROP COLUMN more" for table in altered))
    pair.caught_up()
    assert verdicts(run.run(pair.request(modes=("snapshot",)))) == PASSED


def test_tables_replaced_during_snapshot_get_no_row_verdict(pair: CheckedPair) -> None:
    """The snapshot sees the replacement tables immediately, and no statement fails."""
    made = (
        "CREATE TABLE run.exchanged (id INT PRIMARY KEY)",
        "INSERT INTO run.exchanged VALUES (1)",
        "CREATE TABLE run.shadow (id INT PRIMARY KEY)",
        "CREATE TABLE run.`tr\u017ebov\u00e9 pr\u00e1vo` (id INT PRIMARY KEY) PARTITION BY RANGE (id)"
        " (PARTITION a VALUES LESS THAN (10), PARTITION b VALUES LESS THAN (20))",
        "INSERT INTO run.`tr\u017ebov\u00e9 pr\u00e1vo` VALUES (1), (11)",
    )
    pair.primary.sql(*made)
    pair.caught_up()
    done: list[str] = []

    def log(line: str) -> None:
        if "run.account" in line.split() and not done:
            done.append(line)
            pair.primary.sql(
                "RENAME TABLE run.exchanged TO run.old, run.shadow TO run.exchanged",
                "ALTER TABLE run.`tr\u017ebov\u00e9 pr\u00e1vo` DROP PARTITION b",
            )
            pair.caught_up()

    report = run.run(pair.request(modes=("snapshot",)), log=log)
    found = verdicts(report)
    changed = ("unstable", "definition_changed")
    assert (
        done and found.pop("exchanged") == found.pop("tr\u017ebov\u00e9 pr\u00e1vo") == found.pop("shadow") == changed
    )
    assert found == PASSED
    pair.primary.sql("DROP TABLE run.exchanged, run.old, run.`tr\u017ebov\u00e9 pr\u00e1vo`")
    pair.caught_up()


def test_long_statement_prevents_lock_request_so_writes_continue(pair: CheckedPair) -> None:
    begun = threading.Event()
    ended: list[str] = []

    def long() -> None:
        with pair.primary.connected() as connection, connection.cursor() as cursor:
            begun.set()
            try:
                cursor.execute("SELECT SLEEP(600) FROM run.account")
            except pymysql.err.OperationalError as error:
                ended.append(str(error))

    reader = threading.Thread(target=long)
    reader.start()
    assert begun.wait(30)
    eventually(lambda: pair.primary.value(f"({_SLEEPS} AND TIME >= 1)"))
    written: list[float] = []

    def sleep(seconds: float) -> None:
        pair.primary.sql("SET SESSION lock_wait_timeout = 1", "UPDATE run.account SET balance = balance WHERE id = 1")
        written.append(seconds)
        time.sleep(seconds)

    try:
        report = run.run(pair.request(modes=("snapshot",)), sleep=sleep)
    finally:
        pair.primary.sql(f"KILL {pair.primary.value(f'({_SLEEPS})')}")
        reader.join()
    assert len(ended) == 1, "it ran all the time"
    assert set(verdicts(report).values()) == {("error", "snapshot_not_locked")}
    assert len(written) >= 4
    assert pair.replica.replica()["Replica_SQL_Running"] == "Yes"


# --- cases that need real servers ------------------------------------------------------------------------------------
def test_commit_waiting_for_semi_sync_ack_is_not_a_difference(pair: CheckedPair) -> None:
    """With AFTER_SYNC, a row is visible on a replica but not on the primary while acknowledgements are missing."""
    primary, replica = pair.primary, pair.replica
    replica.sql("SET GLOBAL rpl_semi_sync_replica_enabled = ON", "STOP REPLICA IO_THREAD", "START REPLICA IO_THREAD")
    primary.sql(
        "SET GLOBAL rpl_semi_sync_source_wait_for_replica_count = 2", "SET GLOBAL rpl_semi_sync_source_enabled = ON"
    )
    eventually(lambda: primary.status("Rpl_semi_sync_source_clients") == "1", what="the replica acknowledges")
    waiting = threading.Thread(target=primary.sql, args=("INSERT INTO run.account VALUES (9001, 1)",))
    waiting.start()
    try:
        there = "(SELECT COUNT(*) FROM run.account WHERE id = 9001)"
        eventually(lambda: replica.value(there) == 1, what="the replica has the row")
        assert primary.value(there) == 0
        result = pair.compare(modes=["whole", "business"], assertions=ASSERTIONS[:1])
        assert verdicts(result)["account"] == ("unstable", "replica_ahead"), result
        assert [each["verdict"] for each in result["assertions"]] == ["unstable"]
        assert not result["repair"]
    finally:
        primary.sql("SET GLOBAL rpl_semi_sync_source_enabled = OFF")
        waiting.join(30)
        primary.sql("SET GLOBAL rpl_semi_sync_source_wait_for_replica_count = 1")
        replica.sql(
            "SET GLOBAL rpl_semi_sync_replica_enabled = OFF", "STOP REPLICA IO_THREAD", "START REPLICA IO_THREAD"
        )
    pair.caught_up()
    assert verdicts(pair.compare())["account"] == ("pass", "")
    primary.sql("DELETE FROM run.account WHERE id = 9001")
    pair.caught_up()


def test_generated_invisible_primary_keys_are_compared(pair: CheckedPair) -> None:
    hides = "SET GLOBAL show_gipk_in_create_table_and_information_schema = %s"
    pair.primary.sql(
        "SET SESSION sql_generate_invisible_primary_key = ON", "CREATE TABLE run.hidden (c INT)",
        "INSERT INTO run.hidden VALUES (7), (8)",
    )  # fmt: skip
    pair.caught_up()
    try:
        for server in (pair.primary, pair.replica):
            server.sql(hides % "OFF")
        assert verdicts(pair.compare(include=["run.hidden"])) == {"hidden": ("pass", "")}
        pair.change_without_binlog(
            "DELETE FROM run.hidden WHERE c = 7", "INSERT INTO run.hidden (my_row_id, c) VALUES (99, 7)"
        )
        found = pair.compare(include=["run.hidden"])
        assert verdicts(found) == {"hidden": ("different", "rows_differ")}
        keys = {each["key"]["my_row_id"] for table in found["tables"] for each in table["differences"]}
        assert keys == {"1", "99"}
    finally:
        for server in (pair.primary, pair.replica):
            server.sql(hides % "ON")
        pair.primary.sql("DROP TABLE run.hidden")
        pair.caught_up()


def test_account_with_partial_privileges_does_not_pass(pair: CheckedPair) -> None:
    who = "`lossless_reconcile`@`%`"
    # The privileges for reading server state, SHOW VIEW and the others are kept.
    parts = ("run", "lossless_ha", "performance_schema")
    pair.primary.sql(f"REVOKE SELECT ON *.* FROM {who}", *(f"GRANT SELECT ON {part}.* TO {who}" for part in parts))
    pair.caught_up()
    try:
        assert pair.compare(include=["run"])["verdict"] == "pass", "all that was asked for"
        result = pair.compare(include=[])
        assert result["verdict"] == "error" and {each["code"] for each in result["servers"]} == {"account_sees_part"}
        assert set(verdicts(result)) >= set(PASSED), "what it sees is compared"
    finally:
        pair.primary.sql(f"GRANT SELECT ON *.* TO {who}", *(f"REVOKE SELECT ON {part}.* FROM {who}" for part in parts))
        pair.caught_up()
    pair.primary.sql("CREATE DATABASE hr", "CREATE TABLE hr.people (id INT PRIMARY KEY)")
    for server in (pair.primary, pair.replica):
        server.sql("SET GLOBAL partial_revokes = ON")
    pair.primary.sql(f"REVOKE SELECT ON hr.* FROM {who}")
    pair.caught_up()
    try:
        result = pair.compare(include=[])
        assert {each["code"] for each in result["servers"]} == {"account_sees_part"} and "hr" in str(result["servers"])
    finally:
        pair.primary.sql(f"GRANT SELECT ON hr.* TO {who}", "DROP DATABASE hr")
        pair.caught_up()
        for server in (pair.primary, pair.replica):
            server.sql("SET GLOBAL partial_revokes = OFF")


def test_statement_binlog_format_does_not_pass(pair: CheckedPair) -> None:
    pair.primary.sql("SET GLOBAL binlog_format = MIXED")
    try:
        result = pair.compare()
        assert result["verdict"] == "error" and {each["code"] for each in result["servers"]} == {"not_row_format"}
    finally:
        pair.primary.sql("SET GLOBAL binlog_format = ROW")
    assert pair.compare()["verdict"] == "pass"


@pytest.fixture
def errant_transaction(pair: CheckedPair) -> Iterator[None]:
    """A GTID cannot be removed from the replica, so the primary gets it afterwards, with the same statement."""
    gtid = f"SET gtid_next = '{pair.replica.uuid()}:1'"
    pair.replica.sql(gtid, "CREATE DATABASE its_own")
    yield
    pair.primary.sql(gtid, "CREATE DATABASE its_own")


@pytest.mark.usefixtures("errant_transaction")
def test_errant_transactions_are_reported(pair: CheckedPair) -> None:
    result = pair.compare()
    assert (result["verdict"], [each["code"] for each in result["servers"]]) == ("different", ["errant_transactions"])
    assert verdicts(result) == PASSED
    failed = pair.refused()
    assert failed["code"] == "not_the_same"
    assert pair.replica.uuid() in failed["msg"]
    refused = pair.compare(modes=["snapshot"], admin_user=scratch.ADMIN, admin_password=scratch.ADMIN_PASSWORD)
    assert set(verdicts(refused).values()) == {("different", "errant_transactions")}
    assert pair.replica.replica()["Replica_SQL_Running"] == "Yes"
