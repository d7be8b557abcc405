# SPDX-License-Identifier: GPL-3.0-or-later
"""An InnoDB Cluster on real servers, with its migration from semi-sync, faults, and dissolution."""

from __future__ import annotations

import contextlib
import dataclasses
import functools
import itertools
import threading
import time
import types

import pymysql
import pytest
import scratch
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.stream import native_engine, source
from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency import run as comparison
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.group import heartbeat, run, service_report, status
from ansible_collections.lossless.mysql_ha.plugins.module_utils.group.cluster import Cluster, read_snapshot
from ansible_collections.lossless.mysql_ha.plugins.module_utils.group.desired_state import (
    ABSENT,
    RECOVERED,
    DesiredState,
    Writer,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.group.effects import ExecutionOptions
from ansible_collections.lossless.mysql_ha.plugins.module_utils.group.state import ServiceReport
from ansible_collections.lossless.mysql_ha.plugins.module_utils.housekeeping import anonymous
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import accounts, event_states, read_lock
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Login, Session
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology.diagnose import primary_of_record
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology.observe import Members
from module_runner import Call, play

PASSWORD = "group'\\canary%s"
META = "mysql_innodb_cluster_metadata"


class Scenario:
    def __init__(self, semi_sync, journal):
        self.semi_sync, self.servers, self.journal = semi_sync, semi_sync.servers, journal
        self.rows = itertools.count(1)
        for server in self.servers:
            self.make_accounts(server)
        semi_sync.converge(primary="s1")
        self.servers[0].sql("CREATE DATABASE bank", "CREATE TABLE bank.entry (id INT AUTO_INCREMENT PRIMARY KEY)")

    def make_accounts(self, server):
        server.sql("SET GLOBAL super_read_only = OFF")
        with self.as_root(server) as session:
            session.execute("SET sql_log_bin = 0", within=30)
            recovery = {f"mysql_innodb_cluster_{n}": "recovery" for n in range(1, 5)}
            for user, duty in {"group": "group", "stream": "stream", "reconcile": "reconcile", **recovery}.items():
                account = accounts.Account(user, "%", duty)
                accounts.ensure(session, account, PASSWORD, set_password=False, dry=False, within=30)
        server.sql("SET GLOBAL super_read_only = ON")

    def cluster(self, servers=None, name="scratch"):
        return Cluster(name, self.semi_sync.members(servers), self.login("group"), 5.0, str(self.journal))

    def login(self, user):
        return dataclasses.replace(self.semi_sync.login, user=user, password=PASSWORD)

    def as_root(self, server):
        root = Login("root", ca=self.semi_sync.login.ca)
        return contextlib.closing(Session.connect(server.name, server.address, 33062, root, within=30))

    def streamed(self, current=""):
        connect = functools.partial(native_engine.Native, self.login("stream"), 99)
        return source.find_primary(self.semi_sync.members(), connect, current).name

    def converge(self, *state, servers=None, name="scratch", check=False, **desired):
        # On a busy machine a member may pause for 5 s.
        desired.setdefault("settings", {"start_on_boot": "OFF", "member_expel_timeout": "5"})
        wanted = DesiredState(*state, ca="/scratch/ca.pem", **desired)
        return run.converge(self.cluster(servers, name), wanted, ExecutionOptions(PASSWORD), check_only=check)

    def refused(self, *state, **desired):
        with pytest.raises(HaError) as raised:
            self.converge(*state, **desired)
        return {each["code"] for each in raised.value.evidence.get("reasons", [{"code": raised.value.code}])}

    def read_status(self):
        return status.judge(read_snapshot(self.cluster(), within=5))

    def until(self, state):
        ends = time.monotonic() + 60
        while self.read_status().state != state:
            assert time.monotonic() < ends, status.summary(self.read_status())
            time.sleep(0.3)

    def write(self, server):
        server.sql(f"INSERT INTO bank.entry VALUES ({(row := next(self.rows))})")
        return row

    def everywhere(self, source):
        gtids = source.value("@@gtid_executed")
        assert not any(each.value(f"WAIT_FOR_EXECUTED_GTID_SET('{gtids}', 30)") for each in self.servers)
        (same,) = {frozenset(row["id"] for row in each.sql("TABLE bank.entry")) for each in self.servers}
        return same


@pytest.fixture(scope="module")
def make_scenario(new_cluster, tmp_path_factory):
    return lambda farm: Scenario(new_cluster(farm, farm.fresh(3)), tmp_path_factory.mktemp("journal"))


@pytest.fixture
def before(farm, make_scenario):
    """Return new servers that run semi-sync."""
    farm.empty()
    return farm.shared(make_scenario)


@pytest.fixture
def scenario(farm, make_scenario):
    """Return the servers as a group with the primary s1."""
    found = farm.shared(make_scenario)
    found.converge(migrate=True, mode="single_primary", primary="s1")
    return found


def test_refused_migration_and_check_mode_change_nothing(before):
    s1, _s2, s3 = before.servers
    s1.sql("CREATE TABLE bank.`no key` (a INT UNIQUE)", "CREATE TABLE bank.keyed (a INT NOT NULL UNIQUE)")
    s3.sql("SET GLOBAL default_table_encryption = ON")
    assert before.refused() == {"migration_not_asked_for", "tables_without_primary_key", "settings_drift"}
    s1.sql("DROP TABLE bank.`no key`")
    s3.sql("SET GLOBAL default_table_encryption = OFF")
    before.everywhere(s1)
    was = scratch.snapshot_servers(before.servers)
    assert "s1: bootstrap the group" in before.converge(migrate=True, check=True).plan
    before.semi_sync.farm.certify(3, "-other", authority=scratch.Authority("other"))
    wrong = DesiredState(migrate=True, ca="/scratch/ca-other.pem")
    with pytest.raises(HaError, match="member_not_reached"):
        run.converge(before.cluster(), wrong, ExecutionOptions(PASSWORD))
    with pytest.raises(HaError, match="rejects recovery_password"):
        run.converge(before.cluster(), DesiredState(migrate=True, ca="/scratch/ca.pem"), ExecutionOptions("another"))
    assert scratch.snapshot_servers(before.servers) == was
    assert [each.status("Rpl_semi_sync_replica_status") for each in before.servers[1:]] == ["ON", "ON"]


@pytest.mark.long
def test_migration_interrupted_after_each_kind_of_step_ends_as_one_group(before, monkeypatch):
    row, seen = before.write(before.servers[0]), set()

    def reach(point):
        if point not in seen:
            seen.add(point)
            raise InterruptedError

    monkeypatch.setattr(run, "reach", reach)
    for _attempt in range(15):
        with contextlib.suppress(InterruptedError):
            before.converge(migrate=True)
            break
    assert {"group:Close", "group:Bootstrap", "group:Join", "group:WriteMetadata"} <= seen
    found = before.read_status()
    assert (found.state, found.primary.name, found.reasons) == ("OK", "s1", [])
    assert row in before.everywhere(before.servers[0]) and not before.converge().plan
    assert not any("canary" in path.read_text() for path in before.journal.rglob("*.jsonl"))


def test_foreign_cluster_and_semi_sync_convergence_are_refused(scenario):
    s1 = scenario.servers[0]
    assert scenario.refused(name="other") == {"member_of_another_cluster"}
    assert scenario.refused(group_name="6f1a3c58-0000-4000-8000-6c61622d6772") == {"group_name_differs"}
    version = f"CREATE OR REPLACE VIEW {META}.schema_version AS SELECT 2 major, %s minor, 0 patch"
    minor = s1.value(f"minor FROM {META}.schema_version")
    s1.sql(version % 9)
    assert scenario.refused() == {"metadata_not_understood"}
    s1.sql(version % minor, "CREATE TABLE bank.late (a INT)")
    s1.sql("CREATE TABLE bank.unreal (a INT, b INT AS (a) VIRTUAL NOT NULL UNIQUE)")
    assert scenario.read_status().reasons == ["tables without a primary key cannot be written: bank.late, bank.unreal"]
    s1.sql("DROP TABLE bank.late, bank.unreal")
    with pytest.raises(HaError, match="Group Replication is set up"):
        scenario.semi_sync.converge()


def test_backups_and_consistency_checks_follow_the_election_and_tolerate_lag(scenario):
    s1, s2, s3 = scenario.servers
    s1.sql("CREATE EVENT bank.fees ON SCHEDULE EVERY 1 DAY DO DO 1")
    scenario.converge(primary="s2")
    found = status.judge(
        read_snapshot(dataclasses.replace(scenario.cluster(), login=scenario.semi_sync.login), within=5)
    )
    s2.sql("DROP EVENT bank.fees")
    assert found.reasons == ["events that are enabled on no primary do not run: bank.fees"]
    members, login = scenario.semi_sync.members(), scenario.login("reconcile")
    with contextlib.closing(Members(members, login)) as pool:
        assert scenario.streamed("s1") == primary_of_record(pool.observe(within=10))[0] == "s2"
    with s3.connected() as holder:
        holder.query("LOCK TABLES bank.entry READ")
        scenario.write(s2)
        release = threading.Timer(2, holder.query, ["UNLOCK TABLES"])
        release.start()
        found = comparison.run(comparison.Request("scratch", members, login, include=("bank.entry",)))
        release.join()
    assert (found["verdict"], found["primary"]) == ("pass", "s2"), found


def test_heartbeat_and_events_follow_the_primary(scenario):
    s1, s2, _s3 = scenario.servers
    follow_primary = functools.partial(event_states.follow_primary, serves=heartbeat.SERVES, within=30)
    daily = "CREATE EVENT bank.`{}` ON SCHEDULE EVERY 1 DAY {} DO DO 1"
    s1.sql(daily.format("fees 5%", "ENABLE"), daily.format("retired", "DISABLE"))

    def writes_heartbeat(session):
        writer, rounds = heartbeat.Writer(), iter((False, True))
        writer.run(lambda: session, lambda: True, types.SimpleNamespace(wait=lambda _pause: next(rounds)), 30)
        assert not writer.error
        return bool(writer.written)

    with scenario.as_root(s1) as old, scenario.as_root(s2) as new:
        assert [writes_heartbeat(each) for each in (old, old, new)] == [True, True, False]
        time.sleep(1.1)  # a change is recorded once its second is over
        assert follow_primary(old) == [] and event_states.are_recorded(old, within=30)
        s1.sql(daily.format("late", "ENABLE"))
        scenario.converge(primary="s2")
        assert [writes_heartbeat(each) for each in (old, new)] == [False, True]
        first, second = heartbeat.read(new, within=30)
        assert (first.sequence, second.sequence) == (2, 3)
        assert first.first_written_at < first.written_at < second.first_written_at
        (problem,) = follow_primary(new)
        assert "bank.late" in problem
        found = {row["e"]: row["s"] for row in s2.sql("SELECT EVENT_NAME e, STATUS s FROM information_schema.EVENTS")}
        assert (found["fees 5%"], found["retired"]) == ("ENABLED", "DISABLED") and "SIDE_DISABLED" in found["late"]
        s2.sql(*(f"DROP EVENT bank.`{name}`" for name in found))
        assert follow_primary(new) == [] and not s2.sql(f"TABLE {event_states.TABLE}")
        # A client on the network cannot pose as the group service.
        service_report.publish(new, ServiceReport("/var/lib/mysql"), within=30)
        assert service_report.read(new, within=30) is None


def test_snapshot_comparison_passes_while_the_primary_takes_writes(scenario):
    end = threading.Event()

    def write():
        while not end.wait(0.01):
            scenario.write(scenario.servers[0])

    writer = threading.Thread(target=write)
    writer.start()
    try:
        members, login = scenario.semi_sync.members(), scenario.login("reconcile")
        options = {"include": ("bank.entry",), "modes": ("snapshot",), "admin": scenario.semi_sync.login}
        found = comparison.run(comparison.Request("scratch", members, login, **options))
    finally:
        end.set()
        writer.join()
    assert found["verdict"] == "pass", found


def test_secondary_applies_again_while_the_holder_of_its_read_lock_hangs(scenario, monkeypatch):
    s1, s2, _s3 = scenario.servers
    monkeypatch.setattr(read_lock, "HOLDER_TIMEOUT", 2)
    policy = read_lock.LockPolicy(3, 1, "")
    with scenario.as_root(s2) as session, read_lock.commits_blocked(session, policy, 10, time.sleep):
        assert scenario.write(s1) in scenario.everywhere(s1)


def test_status_names_a_service_of_another_version(scenario, monkeypatch):
    monkeypatch.setattr(f"{Session.__module__}.VERSION", "9.0.0")
    with scenario.as_root(scenario.servers[1]):
        (result,), _printed = play(Call("mysql_topology_info", scenario.semi_sync.arguments("mysql_topology_info")))
    assert "(9.0.0) are not of version" in result["summary"][-1], result


def test_multi_primary_account_writes_its_schema_on_its_member_only(scenario):
    s1, s2, _s3 = scenario.servers
    s1.sql("CREATE USER teller, clerk", "CREATE ROLE staff", "GRANT staff TO clerk")
    s1.sql("GRANT INSERT ON bank.* TO teller", "GRANT UPDATE ON `ba%`.* TO staff")
    s1.sql("CREATE TABLE bank.child (id INT PRIMARY KEY, FOREIGN KEY (id) REFERENCES entry (id) ON DELETE CASCADE)")
    writers = (Writer("teller", ["bank"], "s2"),)
    assert scenario.refused(mode="multi_primary", writers=writers) == {
        "tables_with_cascades",
        "schema_has_other_writers",
    }
    s1.sql("DROP TABLE bank.child", "DROP ROLE staff")
    s1.sql("CREATE TABLE bank.child (id INT PRIMARY KEY, FOREIGN KEY (id) REFERENCES entry (id) ON UPDATE SET DEFAULT)")
    assert scenario.refused(mode="multi_primary") == {"tables_with_cascades"}
    s1.sql("DROP TABLE bank.child")
    assert scenario.converge(mode="multi_primary", writers=writers).as_result()["auto_increment_keys"] == ["bank.entry"]
    assert [each.value("@@auto_increment_offset") for each in scenario.servers] == [1, 2, 3]
    assert [each.value("@@auto_increment_increment") for each in scenario.servers] == [7, 7, 7]
    assert (scenario.streamed(), scenario.streamed("s3")) == ("s1", "s3")
    with s2.connected("teller", port=3306), pytest.raises(pymysql.Error, match="locked"):
        s1.connected("teller", port=3306).__enter__()
    scenario.converge(mode="single_primary", primary="s3", writers=writers)
    with s1.connected("teller", port=3306):
        assert [each.mode for each in scenario.read_status().rows] == ["R/O", "R/O", "R/W"]


def test_member_with_a_password_set_by_mysql_shell_rejoins_and_is_reset(scenario):
    s1, s2, _s3 = scenario.servers
    s1.sql("ALTER USER mysql_innodb_cluster_2 IDENTIFIED BY 'By-chance-1'")
    scenario.everywhere(s1)
    s2.sql("CHANGE REPLICATION SOURCE TO SOURCE_PASSWORD = 'By-chance-1' FOR CHANNEL 'group_replication_recovery'")
    s2.sql("STOP GROUP_REPLICATION")
    assert "s2: join the group" in scenario.converge(RECOVERED).plan
    assert scenario.converge().plan == ["s2: set its own recovery account on the recovery channel"]
    login = dataclasses.replace(scenario.cluster().login, user="mysql_innodb_cluster_2")
    Session.connect(s1.name, s1.address, 3306, login, within=30).close()


@pytest.mark.main_job("InnoDB Cluster")
def test_recovery_needs_every_member_and_starts_from_the_most_advanced(scenario):
    s1, _s2, s3 = scenario.servers
    scenario.converge(primary="s3")
    s1.sql("STOP GROUP_REPLICATION")
    row = scenario.write(s3)
    for each in scenario.servers[1:]:
        each.kill()
    scenario.servers[1].start()
    assert (
        scenario.refused(RECOVERED) == scenario.refused(RECOVERED, servers=scenario.servers[:2]) == {"members_unread"}
    )
    with pytest.raises(HaError, match="primary_unknown"):
        scenario.streamed()
    s3.start()
    done = scenario.converge(RECOVERED, primary="s1").as_result()
    assert done["zero_loss"] == "proven" and done["proof"]["seed"] != "s1"
    assert row in scenario.everywhere(s3) and scenario.read_status().state == "OK"


@pytest.mark.long
def test_member_omitted_without_proof_is_not_readmitted_by_gtid_comparison(scenario):
    s1, s2, s3 = scenario.servers
    s3.sql("STOP GROUP_REPLICATION")
    lost = scenario.write(s1)
    s1.kill()
    s2.kill()
    assert scenario.refused(RECOVERED, accept_data_loss="no") == {"loss_accepted_by_nobody"}
    assert scenario.converge(RECOVERED, accept_data_loss="on call").as_result()["zero_loss"] == "unproven"
    kept = scenario.write(s3)
    s1.start()
    s2.start()
    assert s1.value(f"GTID_SUBSET(@@gtid_executed, '{s3.value('@@gtid_executed')}')"), "sets alone would let it in"
    assert scenario.refused() == {"errant_transactions"}
    scenario.converge(expendable=frozenset({"s1", "s2"}))
    assert scenario.everywhere(s3) & {lost, kept} == {kept} and not scenario.converge().plan


@pytest.mark.long
def test_quorum_is_restored_once_the_lost_members_are_read(scenario):
    s1, s2, s3 = scenario.servers
    row = scenario.write(s1)
    s2.kill()
    s3.kill()
    scenario.until("NO_QUORUM")
    assert scenario.refused(RECOVERED) == {"members_unread"}
    s2.start()
    s3.start()
    assert "s1: force quorum with s1" in scenario.converge(RECOVERED).plan
    assert row in scenario.everywhere(s1) and scenario.read_status().state == "OK"


@pytest.mark.long
def test_quorum_is_restored_without_a_member_that_left_before(scenario):
    s1, s2, s3 = scenario.servers
    s3.sql("STOP GROUP_REPLICATION")
    s3.kill()
    row = scenario.write(s1)
    s2.kill()
    scenario.until("NO_QUORUM")
    assert scenario.refused(RECOVERED) == {"members_unread"}
    s2.start()
    done = scenario.converge(RECOVERED).as_result()
    assert (done["zero_loss"], done["proof"]["departed"]) == ("proven", ["s3"])
    later = scenario.write(s1)
    s3.start()
    scenario.converge(RECOVERED)
    assert {row, later} <= scenario.everywhere(s1) and scenario.read_status().state == "OK"


@pytest.mark.long
def test_member_with_a_transaction_without_gtid_leaves_until_it_is_cloned(scenario, tmp_path):
    s3 = scenario.servers[2]
    modes = [f"SET GLOBAL gtid_mode = {mode}" for mode in ("ON_PERMISSIVE", "OFF_PERMISSIVE", "ON_PERMISSIVE", "ON")]
    write = (
        "SET GLOBAL super_read_only = OFF",
        "INSERT INTO bank.entry VALUES (-1)",
        "SET GLOBAL super_read_only = ON",
    )
    with scenario.as_root(s3) as session:
        anonymous.mark(session, print, str(tmp_path))
    s3.sql("STOP GROUP_REPLICATION", *modes[:2], *write, *modes[2:])
    scenario.converge()
    with scenario.as_root(s3) as session:
        assert not anonymous.mark(session, print, str(tmp_path))
    assert "without a GTID" in str(status.summary(scenario.read_status()))
    assert scenario.refused() == {"errant_transactions"}
    scenario.converge(RECOVERED, expendable=frozenset({"s3"}))
    assert -1 not in scenario.everywhere(scenario.servers[0])


@pytest.mark.long
def test_group_without_metadata_is_adopted_and_a_member_is_added_and_removed(scenario):
    s1, s4 = scenario.servers[0], scenario.semi_sync.farm.servers[4]
    s1.sql(f"DROP DATABASE {META}")
    assert len(scenario.converge().plan) == 4
    s4.create()
    s4.wait()
    scenario.make_accounts(s4)
    four, row = [*scenario.servers, s4], scenario.write(s1)
    assert "s4: replace its data with a clone of s2" in str(scenario.converge(servers=four, primary="s4").plan)
    assert s4.sql(f"SELECT 1 FROM bank.entry WHERE id = {row}")
    scenario.converge(servers=four, remove=frozenset({"s4"}))
    assert scenario.read_status().reasons == [] and s4.variable("super_read_only") == "ON"
    assert not scenario.converge(servers=four, remove=frozenset({"s4"})).plan


def test_dissolved_cluster_returns_to_semi_sync_with_its_last_primary(scenario):
    s2 = scenario.servers[1]
    scenario.converge(primary="s2")
    row = scenario.write(s2)
    scenario.servers[0].sql("SET PERSIST super_read_only = ON")
    s2.sql("CREATE TABLE IF NOT EXISTS bank.keyed (a INT NOT NULL UNIQUE)")
    s2.sql("CREATE TABLE bank.old (a INT PRIMARY KEY) ENGINE=MyISAM")
    assert scenario.refused(ABSENT) == {"tables_not_innodb"}
    s2.sql("DROP TABLE bank.old")
    scenario.converge(ABSENT)
    assert not scenario.converge(ABSENT).plan
    scenario.semi_sync.converge()
    assert {row, scenario.write(s2)} <= scenario.everywhere(s2)
    assert s2.status("Rpl_semi_sync_source_clients") == "2" and scenario.streamed() == "s2"
