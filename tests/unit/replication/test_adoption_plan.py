# SPDX-License-Identifier: GPL-3.0-or-later
"""The obstacles to adopting running servers, and which of them takes writes again after its restart."""

from __future__ import annotations

import dataclasses
import json

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.adoption.plan import Group, decide
from ansible_collections.lossless.mysql_ha.plugins.module_utils.adoption.survey import Survey
from ansible_collections.lossless.mysql_ha.plugins.module_utils.group.state import SINGLE_PRIMARY, Tables
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import EMPTY, GtidSet
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication.situation import DesiredState
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import (
    Applier,
    Member,
    Receiver,
    ServerState,
)

UUIDS = {f"db{number}": f"{number:08}-0000-0000-0000-000000000000" for number in (1, 2, 3)}
DESIRED = DesiredState(tuple(Member(name, name) for name in UUIDS))
FOLLOWS = {"receiver": Receiver("ON", "db1", 3306, UUIDS["db1"]), "applier": Applier("ON"), "channels": ("",)}
ALONE = {"receiver": None, "applier": None, "channels": ()}
ERRANT = {"executed": GtidSet.parse(f"{UUIDS['db2']}:1")}


def survey(name, settings=(), **changes):
    """Return a writable server with settings that the option file will correct, as another host receives it."""
    values = {"gtid_mode": "ON", "sync_binlog": "0", "lower_case_table_names": "0", **dict(settings)}
    state = ServerState(name, UUIDS[name], 1, "8.4.2", GtidSet.parse(f"{UUIDS['db1']}:1-9"), settings=values)
    changes = {"tables": Tables(1), **(ALONE if name == "db1" else FOLLOWS), **changes}
    own = {key: changes.pop(key) for key in list(changes) if hasattr(state, key)}
    return Survey.of(name, json.loads(json.dumps(Survey(dataclasses.replace(state, **own), **changes).as_dict())))


def judge(names=UUIDS, desired=DESIRED, group=None, **changes):
    verdict = decide({name: survey(name, **changes.get(name, {})) for name in names}, desired, group)
    return " ".join(each.code for each in verdict.obstacles), verdict.writable and verdict.writable.name


@pytest.mark.parametrize(
    ("given", "code"),
    [
        ({"db1": {"tables": Tables(1, not_innodb=("a.b",))}}, "tables_not_innodb"),
        ({"db1": {"purged": GtidSet.parse(f"{UUIDS['db1']}:1-10")}}, "purged_transactions_needed"),
        ({"db1": {"filters": ["binlog_do_db=a"]}}, "replication_filters"),
        ({"db1": {"named_accounts": ["app@web1"]}}, "adoption_host_names"),
        ({"db1": {**FOLLOWS, "has_accounts": True}}, "primary_not_determined"),
        ({"db2": ERRANT}, "errant_transactions"),
        ({"db2": ALONE}, "several_writable"),
        ({"db2": {**ALONE, "read_only": True, "executed": EMPTY}}, "data_without_transactions"),
        ({"db2": {"applier": Applier("OFF")}}, "adoption_replica_stopped"),
        ({"db2": {"version": "8.0.40"}}, "replica_older_than_primary"),
        ({"db2": {"channels": ("", "other")}}, "other_channels"),
        ({"db2": {"settings": {"gtid_mode": "OFF"}}}, "settings_drift"),
        ({"db2": {"settings": {"replica_skip_errors": "1062"}}}, "settings_drift"),
        ({"db2": {"settings": {"@persisted.sync_binlog": "0"}}}, "settings_drift"),
        ({"db2": {"settings": {"@persisted.read_only": "ON"}}}, "settings_drift"),
        ({"desired": dataclasses.replace(DESIRED, k=3, survive=())}, "acknowledgements_impossible"),
        ({"group": Group(SINGLE_PRIMARY, False)}, "migration_not_asked_for"),
        ({"group": Group(SINGLE_PRIMARY, True), "db1": {"tables": Tables(1, ("a.b",))}}, "tables_without_primary_key"),
    ],
)
def test_each_obstacle_is_found(given, code):
    assert set(judge(**given)[0].split()) == {code}


@pytest.mark.parametrize(
    "given",
    [
        {"db1": {"tables": Tables(1, without_key=("a.b",)), "settings": {"@persisted.gtid_mode": "ON"}}},
        {"db2": {"executed": GtidSet.parse(f"{UUIDS['db1']}:1-99")}},  # it was read later than the primary
        {"db2": {**ERRANT, **ALONE}, "desired": dataclasses.replace(DESIRED, expendable=frozenset({"db2"}))},
        {"db2": {**ALONE, "executed": EMPTY, "tables": Tables()}},
        {"names": ["db1"], "db1": {"executed": EMPTY, "settings": {"gtid_mode": "OFF"}}},
        {"names": ["db1", "db2"], "desired": DesiredState((*DESIRED.members[:2], Member("w", "w", witness=True)))},
        {"group": Group(SINGLE_PRIMARY, True)},
    ],
)
def test_primary_of_fit_servers_is_reopened(given):
    assert judge(**given) == ("", "db1")


@pytest.mark.parametrize(
    "given",
    [
        {"db1": {"read_only": True}},
        {"db3": {"is_member": True}},
        {"names": ["db1"], "db1": {"executed": EMPTY, "tables": Tables()}},
        {"names": ["db1"], "desired": dataclasses.replace(DESIRED, expendable=frozenset({"db1"}))},
        {"names": ["db2"], "desired": dataclasses.replace(DESIRED, expendable=frozenset({"db2"}))},
    ],
)
def test_no_other_server_is_made_writable(given):
    assert judge(**given) == ("", None)
