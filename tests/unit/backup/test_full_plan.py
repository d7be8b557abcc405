# SPDX-License-Identifier: GPL-3.0-or-later
"""The choice of the backup source, and each reason for a refusal on its own."""

from __future__ import annotations

import dataclasses
from typing import Any

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.full.plan import (
    BUSY,
    BackupHost,
    BackupOptions,
    BackupPlan,
    Program,
    SourceFacts,
    decide,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.clone.plan import CloneFacts
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import GtidSet
from ansible_collections.lossless.mysql_ha.plugins.module_utils.refusal import Refusal
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import (
    Applier,
    Member,
    NoAnswer,
    Observation,
    Receiver,
    SemiSync,
    ServerState,
)


def uuid(number: int) -> str:
    return f"0000000{number}-0000-0000-0000-000000000000"


def gtids(last: int, number: int = 1) -> GtidSet:
    return GtidSet.parse(f"{uuid(number)}:1-{last}")


FACTS = CloneFacts(variables={"max_allowed_packet": str(64 << 20)}, plugins=frozenset({"clone"}), data=10 << 30)
PROGRAMS = {
    "clone": Program("/usr/sbin/mysqld", "8.4.6"),
    "mysqldump": Program("/usr/bin/mysqldump", "8.4.6"),
    "mydumper": Program("/usr/bin/mydumper", "0.10.0"),
    "xtrabackup": Program("/usr/bin/xtrabackup", "8.4.0-1"),
}


class World:
    """db1 is the primary, db2 a semi-sync replica, db3 an asynchronous replica."""

    def __init__(self, method: str = "clone") -> None:
        self.options = BackupOptions(method)
        self.states = {"db1": ServerState("db1", uuid(1), 1, "8.4.6", gtids(100))}
        for number, acknowledges in ((2, True), (3, False)):
            self.states[f"db{number}"] = ServerState(
                f"db{number}",
                uuid(number),
                number,
                "8.4.6",
                gtids(100),
                read_only=True,
                super_read_only=True,
                receiver=Receiver("ON", "10.0.0.1", 3306, uuid(1), retrieved=gtids(100)),
                applier=Applier("ON"),
                semi_sync=SemiSync(replica_active=acknowledges),
            )
        self.sources = {name: SourceFacts(FACTS) for name in self.states}
        self.silent: dict[str, NoAnswer] = {}
        self.backup_host = BackupHost(PROGRAMS[method], free=1 << 40, source=uuid(3))

    def state(self, name: str, **changes: Any) -> World:
        self.states[name] = dataclasses.replace(self.states[name], **changes)
        return self

    def source(self, name: str, **changes: Any) -> World:
        facts = {key: value for key, value in changes.items() if key not in ("late", "at_work", "may_reload")}
        own = {key: value for key, value in changes.items() if key in ("late", "at_work", "may_reload")}
        before = self.sources[name]
        self.sources[name] = dataclasses.replace(before, clone=dataclasses.replace(before.clone, **facts), **own)
        return self

    def gone(self, *names: str) -> World:
        for name in names:
            del self.states[name]
            self.silent[name] = NoAnswer(name, "timed_out", f"{name} says nothing")
        return self

    def ask(self, **changes: Any) -> World:
        self.options = dataclasses.replace(self.options, **changes)
        return self

    def host(self, **changes: Any) -> World:
        self.backup_host = dataclasses.replace(self.backup_host, **changes)
        return self

    def decide(self) -> BackupPlan | Refusal:
        members = tuple(Member(f"db{n}", f"10.0.0.{n}") for n in (1, 2, 3))
        return decide(
            self.options, Observation(members, {**self.states, **self.silent}), self.sources, self.backup_host
        )

    def taken(self) -> BackupPlan:
        found = self.decide()
        assert isinstance(found, BackupPlan), found
        return found

    def refused(self) -> tuple[str, ...]:
        found = self.decide()
        assert isinstance(found, Refusal), found
        return found.codes


def test_async_replica_is_preferred_and_primary_is_last() -> None:
    assert World().taken().source == "db3"
    found = World().source("db3", late=True).taken()
    assert found.source == "db2" and not found.warnings
    found = World().state("db3", **BEHIND["stuck"]).state("db2", **BEHIND["stuck"]).taken()
    assert found.source == "db1" and "is the primary" in found.warnings[0]


def test_lagging_replica_is_preferred_to_primary() -> None:
    """The backup is just as consistent, and the primary is not slowed down at its busiest."""
    found = World().source("db3", late=True).source("db2", late=True).taken()
    assert found.source == "db3" and "in time" in found.warnings[0]
    assert World().source("db3", late=True).ask(source="db3").taken().warnings == found.warnings


OFF = Applier("OFF", error_number=1062)
BEHIND: dict[str, Any] = {
    "stuck": {"applier": OFF},
    "late on purpose": {"applier": Applier("ON", delay=3600)},
    "cut off": {"receiver": Receiver("CONNECTING", "10.0.0.1", 3306, uuid(1))},
    "alone": {"receiver": None, "applier": None},
}


@pytest.mark.parametrize("changes", BEHIND.values(), ids=BEHIND)
def test_stopped_or_delayed_replica_is_not_a_source(changes: Any) -> None:
    assert World().state("db3", **changes).taken().source == "db2"
    assert World().state("db3", **changes).ask(source="db3").refused() == ("source_behind",)


def test_replica_with_errant_transactions_is_not_a_source() -> None:
    own = World().state("db3", executed=gtids(100) | gtids(2, 3))
    assert own.taken().source == "db2"
    assert own.ask(source="db3").refused() == ("errant_transactions",)


def test_busy_primary_is_used_only_if_named() -> None:
    alone = World().gone("db2", "db3").source("db1", at_work=BUSY + 1)
    assert alone.refused() == ("primary_busy",)
    assert alone.ask(source="db1").taken().source == "db1"


def test_replica_is_backed_up_while_primary_is_down() -> None:
    world = World().gone("db1")
    world.state("db2", receiver=Receiver("CONNECTING", "10.0.0.1", 3306, uuid(1)))
    world.state("db3", receiver=Receiver("CONNECTING", "10.0.0.1", 3306, uuid(1)))
    found = world.taken()
    assert found.source == "db3" and "the primary is unknown or unreachable" in found.warnings[0]


AGAINST: list[tuple[World, str]] = [
    (World().host(owner="lossless-backup"), "repository_of_another_user"),
    (World().host(program=Program()), "backup_program_missing"),
    (World().host(free=10 << 30), "disk_space_short"),
    (World().host(program=Program("mysqld", "8.4.5")), "versions_differ"),
    (World().host(program=Program("mysqld", "9.7.4")), "versions_differ"),
    (World().host(program=Program("mysqld", error="Operation not permitted")), "backup_program_unfit"),
    (World("mysqldump").host(program=Program("mysqldump", "8.0.46")), "backup_program_unfit"),
    (World("mysqldump").host(program=Program("mysqldump", "10.11.14-MariaDB")), "backup_program_unfit"),
    (World("mydumper").host(program=Program("mydumper", "0.21.3-2")), "backup_program_unfit"),
    (World("xtrabackup").host(source=uuid(2)).ask(source="db3"), "not_on_donors_host"),
    (World().ask(source="db9"), "unknown_member"),
    (World().gone("db3").ask(source="db3"), "member_does_not_answer"),
    (World().state("db3", offline_mode=True).ask(source="db3"), "donor_offline"),
    (World().state("db3", settings={"gtid_mode": "OFF"}).ask(source="db3"), "gtid_mode_off"),
    (World().source("db3", running=True).ask(source="db3"), "clone_incomplete"),
    (World().source("db3", not_innodb=("a.b (MyISAM)",)).ask(source="db3"), "tables_not_innodb"),
    (World().source("db3", plugins=frozenset()).ask(source="db3"), "clone_plugin_missing"),
    (World().source("db3", is_donor=True).ask(source="db3"), "clone_in_progress"),
    (World().source("db3", account="b has no BACKUP_ADMIN").ask(source="db3"), "clone_account_unfit"),
    (World().source("db3", tls=False).ask(source="db3"), "donor_without_tls"),
    (World().source("db3", variables={"max_allowed_packet": "1024"}).ask(source="db3"), "max_allowed_packet_small"),
    (World().source("db3", encrypted=3).ask(source="db3"), "stored_key_missing"),
    (World().source("db3", encrypted=3).host(keyring=False).ask(source="db3", encrypt=True), "keyring_missing"),
    (World("xtrabackup").source("db3", encrypted=3).ask(encrypt=True), "keyring_missing"),
    (World("xtrabackup").source("db3", may_reload=False), "privilege_missing"),
    (World("xtrabackup").ask(import_from="/srv/copy").host(program=Program("mysqld", "8.0.40")), "versions_differ"),
]


@pytest.mark.parametrize(("world", "code"), AGAINST, ids=[f"{code}-{n}" for n, (_world, code) in enumerate(AGAINST)])
def test_each_refusal_reason_alone(world: World, code: str) -> None:
    assert world.refused() == (code,)


def test_encrypted_tablespaces_are_cloned_into_an_encrypted_repository() -> None:
    found = World().source("db3", encrypted=3).ask(encrypt=True).taken()
    assert (found.source, found.needs_keyring, found.warnings) == ("db3", True, ())


def test_unencrypted_dump_of_encrypted_tablespaces_warns() -> None:
    (warning,) = World("mysqldump").source("db3", encrypted=3).taken().warnings
    assert "stores their rows unencrypted" in warning


def test_import_needs_neither_xtrabackup_nor_the_host_of_a_member() -> None:
    world = World("xtrabackup").ask(import_from="/srv/copy").host(program=PROGRAMS["clone"], source="")
    assert world.source("db3", may_reload=False).taken().program == PROGRAMS["clone"]


def test_all_refusal_reasons_are_reported_together() -> None:
    world = World().host(free=0).source("db3", tls=False, encrypted=1).ask(source="db3")
    assert world.refused() == ("stored_key_missing", "disk_space_short", "donor_without_tls")
    without_tls = World()
    for name in without_tls.states:
        without_tls.source(name, tls=False)
    found = without_tls.decide()
    assert isinstance(found, Refusal) and found.codes == ("donor_without_tls", "no_backup_source")
    assert all(name in found.reasons[1].message for name in without_tls.states)


def test_refused_if_no_server_is_reachable() -> None:
    assert World().gone("db1", "db2", "db3").refused() == ("member_does_not_answer",) * 3


def test_mysqlpump_is_always_refused() -> None:
    world = World().gone("db1", "db2", "db3").ask(method="mysqlpump")
    assert world.refused() == ("method_inconsistent",)


def test_clone_requirements_do_not_apply_to_dumps() -> None:
    world = World("mydumper").source("db3", plugins=frozenset(), tls=False, encrypted=1)
    assert world.taken().source == "db3"
    # The dump is compressed as it is written and never stored uncompressed.
    small = World("mysqldump").host(free=5 << 30)
    assert small.refused() == ("disk_space_short",)
    assert small.ask(compress=True).taken().source == "db3"


def test_online_group_secondary_is_backed_up_whether_behind_or_ahead() -> None:
    world, online = World(), {"@group": "1", "group_replication_group_name": uuid(9)}
    for last, name in enumerate(("db2", "db1", "db3"), 1):
        world.state(name, settings=online, executed=gtids(last, 9), receiver=None, applier=None, semi_sync=SemiSync())
    assert world.decide().source == "db2"
    assert world.state("db2", settings={**online, "@group": "0"}).decide().source == "db3"
    assert world.state("db3", executed=gtids(3, 9) | gtids(1, 3)).decide().source == "db1"
