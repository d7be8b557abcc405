# SPDX-License-Identifier: GPL-3.0-or-later
"""The checks, the cutover and the rollback of a migration, on a source and two members."""

from __future__ import annotations

import contextlib
import dataclasses
import threading

import pytest
import scratch
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.full.plan import BackupOptions
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.full.run import Request
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import GtidSet
from ansible_collections.lossless.mysql_ha.plugins.module_utils.migration import (
    cluster_writes,
    cutover,
    facts,
    fencing,
    opening,
    review,
    run,
    settings,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.migration.model import CUT_OVER, Migration
from ansible_collections.lossless.mysql_ha.plugins.module_utils.recovery.model import MIGRATION, SEEDED, Checkpoint
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication.effects import ExecutionOptions
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication.situation import DesiredState
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import binlog_listing
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Login
from ansible_collections.lossless.mysql_ha.plugins.module_utils.upgrade import run as upgrade

HOST = {
    "name": "new",
    "version": "",
    "server_id": 1,
    "options": [],
    "settings": {},
    "utc_offset": "+0000",
    "has_dst": False,
}


class Setup:
    def __init__(self, cluster, directory):
        *self.servers, self.source = cluster.servers
        *members, source = cluster.members()
        self.source.sql(
            "SET GLOBAL read_only = OFF",
            "CREATE USER migration IDENTIFIED BY 'secret' REQUIRE SSL",
            "GRANT ALL ON *.* TO migration",
            "CREATE DATABASE shop",
            "CREATE TABLE shop.t (id SERIAL PRIMARY KEY, weight FLOAT)",
        )
        self.migration = Migration(
            dataclasses.replace(source, port=3306),
            Login("migration", "secret"),
            members,
            cluster.login,
            Login("root"),
            Request(str(directory / "repository"), MIGRATION, BackupOptions("clone")),
            str(directory / "into"),
            DesiredState(tuple(members), ca="/scratch/ca.pem"),
            ExecutionOptions(scratch.REPLICATION_PASSWORD),
            ("root@%", "lossless_admin@%"),
        )
        uuids, restored = {each.name: each.uuid() for each in self.servers}, {"timeline": 1, "backup": "", "moment": ""}
        seeded = Checkpoint("id", "scratch", MIGRATION, {}, 0.0, SEEDED, restored=restored, members=uuids)
        self.migration.file.write(seeded, primary=members[0].name)

    def step(self, step, **changes):
        return step(dataclasses.replace(self.migration, **changes), self.migration.file.read(), print)

    def refused(self, step, code, **changes):
        with pytest.raises(HaError) as raised:
            self.step(step, **changes)
        assert raised.value.code == code, raised.value
        return raised.value

    def writable(self):
        return [each for each in (self.source, *self.servers) if not each.value("@@read_only")]


@pytest.fixture(scope="module")
def prepared(farm, new_cluster, tmp_path_factory):
    made = Setup(new_cluster(farm, farm.fresh(3)), tmp_path_factory.mktemp("migration"))
    made.step(run.attach)
    made.refused(run.cut_over, "migration_unprepared")
    made.step(run.prepare)
    return made


@pytest.fixture
def setup(prepared):
    """Every test must leave members that replicate from the writable source, and match it."""
    yield prepared
    assert prepared.writable() == [prepared.source]
    assert not prepared.source.sql("SELECT * FROM performance_schema.persisted_variables")
    prepared.source.sql("INSERT INTO shop.t VALUES ()")
    for each in prepared.servers:
        each.catches_up(prepared.source)
    assert "identical" in prepared.step(run.replicate)["comparison"]


@pytest.mark.parametrize("point", ["fenced", "recorded", "detached", "connected", "registered"])
def test_failed_cutover_gives_the_writes_back(setup, monkeypatch, point):
    def fail(reached):
        if reached == f"migration:{point}":
            assert fencing.describe_writes(setup.migration).startswith("NO SIDE")
            raise HaError("injected", point)

    for module in (cutover, opening):
        monkeypatch.setattr(module, "reach", fail)
    assert setup.refused(run.cut_over, "injected").message == point


@pytest.mark.long
def test_source_takes_writes_again_if_the_first_primary_dies(setup, monkeypatch):
    monkeypatch.setattr(cutover, "reach", lambda point: point == "migration:detached" and setup.servers[0].kill())
    with pytest.raises(HaError):
        setup.step(run.cut_over)
    assert not setup.source.value("@@read_only")
    setup.servers[0].start()
    setup.step(run.attach)


@pytest.mark.parametrize(
    ("begin", "end"),
    [
        (["LOCK TABLES shop.t WRITE"], "UNLOCK TABLES"),
        (["XA START 'x'", "INSERT INTO shop.t VALUES ()", "XA END 'x'", "XA PREPARE 'x'"], "XA ROLLBACK 'x'"),
    ],
)
def test_busy_source_is_refused(setup, begin, end):
    with setup.source.connected() as connection, connection.cursor() as cursor:
        for statement in begin:
            cursor.execute(statement)
        setup.refused(run.cut_over, "migration_source_busy")
        cursor.execute(end)


def test_transaction_that_only_a_member_has_is_refused(setup):
    empty = ("SET gtid_next = '3e11fa47-71ca-11e1-9e33-c80aa9429562:1'", "BEGIN", "COMMIT")
    setup.servers[1].sql(*empty)
    setup.refused(run.cut_over, "migration_differs")
    setup.source.sql(*empty)


def test_wrong_replication_password_is_found_before_the_outage(setup, monkeypatch):
    monkeypatch.delattr(fencing, "fence")
    setup.refused(run.cut_over, "receiver_not_connected", options=ExecutionOptions("wrong"))


@pytest.mark.parametrize("reopened", [False, True])
def test_interrupted_cutover_of_an_earlier_release_is_rolled_back(setup, reopened):
    setup.step(run.cut_over, desired=None)
    assert not setup.writable()
    checkpoint = setup.migration.file.read()
    setup.migration.record(checkpoint, {CUT_OVER: True, "fenced": None, "closed": None})
    if reopened:
        setup.source.sql("SET GLOBAL read_only = OFF", "INSERT INTO shop.t VALUES ()")
    setup.step(run.settle)


def test_rollback_needs_every_write_of_the_cluster(setup):
    primary = setup.servers[0]
    setup.step(run.cut_over)
    assert {each.value("@@sync_relay_log") for each in setup.servers} == {1}
    primary.sql("INSERT INTO shop.t VALUES (1000, 0)")
    assert "shop.t" in setup.refused(run.roll_back, "migration_would_lose_writes").message
    assert setup.writable() == [primary]
    run.reverse.start(setup.migration)
    setup.source.sql("STOP REPLICA SQL_THREAD")
    primary.sql("INSERT INTO shop.t VALUES (1001, 0)")
    setup.refused(run.roll_back, "migration_stalled")
    assert setup.writable() == [primary]
    run.reverse.start(setup.migration)
    setup.step(run.roll_back)
    assert len(setup.source.sql("SELECT * FROM shop.t WHERE id IN (1000, 1001)")) == 2


@pytest.mark.parametrize("compression", ["ON", "OFF"])
@pytest.mark.parametrize("page", [2, 5])
def test_application_write_is_found_at_the_end_of_an_internal_transaction(setup, monkeypatch, compression, page):
    def commit(*statements):
        before = GtidSet.parse(setup.source.value("@@GLOBAL.gtid_executed"))
        setup.source.sql(f"SET binlog_transaction_compression = {compression}", *statements)
        return GtidSet.parse(setup.source.value("@@GLOBAL.gtid_executed")) - before

    monkeypatch.setattr(binlog_listing, "_PAGE", page)
    own = ["BEGIN", *["INSERT INTO lossless_ha.t VALUES ()"] * 4]
    internal = commit("CREATE DATABASE lossless_ha", "CREATE TABLE lossless_ha.t (id SERIAL)", *own, "COMMIT")
    mixed = commit("FLUSH BINARY LOGS", *own, "INSERT INTO shop.t VALUES ()", "COMMIT")
    internal |= commit("DROP DATABASE lossless_ha")
    similar = commit("DROP DATABASE IF EXISTS lossless_ha2")
    with setup.migration.connect() as session:
        assert not cluster_writes.find_application_write(session, internal)
        assert "shop.t" in cluster_writes.find_application_write(session, internal | mixed)
        assert "statement" in cluster_writes.find_application_write(session, similar)


@contextlib.contextmanager
def logging_on(server):
    ends = threading.Event()

    def write():
        with server.connected() as connection:
            while not ends.wait(0.02):
                connection.cursor().execute("INSERT INTO shop.log VALUES ('again')")

    writer = threading.Thread(target=write)
    writer.start()
    try:
        yield
    finally:
        ends.set()
        writer.join()


@pytest.mark.long
def test_busy_table_without_a_key_is_compared_in_both_directions(setup, capsys):
    setup.source.sql(
        "CREATE TABLE shop.log (line TEXT) STATS_AUTO_RECALC = 0",
        "INSERT INTO shop.log VALUES ('twice'), ('twice'), (NULL)",
        *["INSERT INTO shop.log SELECT * FROM shop.log"] * 15,
        "UPDATE mysql.innodb_table_stats SET n_rows = 5000000 WHERE table_name = 'log'",
        "FLUSH LOCAL TABLES shop.log",
        "/*!80030 SET sql_generate_invisible_primary_key = ON */",
        "CREATE TABLE shop.generated_key (n INT)",
    )
    for each in (setup.source, *setup.servers):
        each.sql("SET GLOBAL sql_require_primary_key = ON")
    with logging_on(setup.source):
        setup.source.sql("SET sql_log_bin = 0", "DELETE FROM shop.log WHERE line = 'twice' LIMIT 1")
        assert "differ from" in setup.refused(run.replicate, "migration_differs").message
    setup.source.sql("SET sql_log_bin = 0", "INSERT INTO shop.log VALUES ('twice')")
    setup.step(run.cut_over)
    run.reverse.start(setup.migration)
    setup.servers[0].sql("DELETE FROM shop.log WHERE line IS NULL LIMIT 9")
    capsys.readouterr()
    with logging_on(setup.servers[0]):
        assert "identical" in setup.step(run.rollback.verify)["comparison"]
    assert "in a snapshot" in capsys.readouterr().out
    setup.step(run.roll_back)
    with logging_on(setup.source):
        assert "identical" in setup.step(run.replicate)["comparison"]
    setup.source.sql("DROP TABLE shop.log")
    for each in (setup.source, *setup.servers):
        each.sql("SET GLOBAL sql_require_primary_key = DEFAULT")


def test_outdated_checkpoint_does_not_attach_a_writable_member(setup):
    setup.servers[0].sql("SET GLOBAL read_only = OFF")
    setup.refused(run.attach, "migration_differs")
    setup.servers[0].sql("SET GLOBAL super_read_only = ON")


def test_cutover_waits_for_a_setting(setup):
    setup.source.sql("SET GLOBAL time_zone = '-03:30'")
    assert "'-03:30'" in setup.refused(run.cut_over, "migration_changes_behaviour").message
    review.require_no_obstacles(dataclasses.replace(setup.migration, accepted=(*setup.migration.accepted, "time_zone")))
    setup.source.sql("SET GLOBAL time_zone = DEFAULT")


def test_prediction_agrees_with_a_running_server(setup):
    given = {
        "sql-mode": "traditional",
        "autocommit": False,
        "max_allowed_packet": "16M",
        "default_time_zone": "'-03:30'",
    }
    with setup.migration.connect() as session:
        own = {**HOST, "options": [f"--collation-server={setup.source.value('@@collation_server')}"]}
        assert facts.predict_member(session, own).settings == facts.read_member(session).settings
        changed = {"sql_mode": "'TRADITIONAL'", "autocommit": 0, "max_allowed_packet": 1 << 24, "time_zone": "'-03:30'"}
        setup.source.sql(*(f"SET GLOBAL {name} = {value}" for name, value in changed.items()))
        running = facts.read_member(session).settings
        setup.source.sql(*(f"SET GLOBAL {name} = DEFAULT" for name in changed))
        assert facts.predict_member(session, {**own, "settings": given}).settings == running
        assert facts.predict_member(session, {**own, "utc_offset": "-0330"}).settings[settings.TIME_ZONE] == "-03:30"


def test_facts_about_tables(setup):
    setup.source.sql(
        "CREATE TABLE shop.exact (id SERIAL PRIMARY KEY, weight FLOAT) SELECT 0.1 AS weight",
        "INSERT INTO shop.t (weight) VALUES (1.2345678)",
        "CREATE TABLE shop.map (id SERIAL PRIMARY KEY, at POINT NOT NULL SRID 0, SPATIAL KEY (at))",
        "CREATE TABLE shop.day (d DATE KEY) PARTITION BY LIST COLUMNS (d) (PARTITION p VALUES IN ('2020-01-02'))",
    )
    with setup.migration.connect() as session:
        assert facts.read_source(session, (), floats=True).with_floats == ["`shop`.`t`.`weight`"]
        found = upgrade.read_facts(session, ())
    assert (found.spatial_indexes, found.partition_dates) == (["shop.map (at)"], {"shop.day (p)": "'2020-01-02'"})


def test_account_without_privileges_gets_a_report_that_says_what_was_not_checked(setup):
    setup.source.sql("CREATE USER bare IDENTIFIED BY 'secret'")
    bare = dataclasses.replace(setup.migration, login=Login("bare", "secret"))
    grant, *others = review.predict_obstacles(bare, [], copies=False)
    assert others and all(each.problem.startswith("NOT CHECKED") for each in others)
    setup.source.sql(*grant.statements)
    assert all(each.name for each in review.predict_obstacles(bare, [], copies=False))
