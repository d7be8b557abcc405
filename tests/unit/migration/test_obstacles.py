# SPDX-License-Identifier: GPL-3.0-or-later
"""The obstacles to a migration, and the comparison of accounts."""

from __future__ import annotations

import pytest
import yaml
from ansible_collections.lossless.mysql_ha.plugins.module_utils.migration import accounts, obstacle, preflight, settings
from ansible_collections.lossless.mysql_ha.plugins.module_utils.migration.accounts import Account
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore.dump import current_privileges
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.dialect import Dialect
from ansible_collections.lossless.mysql_ha.plugins.module_utils.upgrade.checks import Definition, Facts

OLD = {"version": "8.0.40"}


def find(source, method="clone", back=False, is_group=False, **target):
    facts = preflight.SourceFacts(**{"version": "8.4.2", "plugins": {"clone": True}, **source})
    targets = [preflight.Target("db1", **{"version": "8.4.6", "server_id": 7, **target})]
    return preflight.find_obstacles(facts, targets, method, copies=True, replicates_back=back, is_group=is_group)


@pytest.mark.parametrize(
    ("source", "method", "expected"),
    [
        ({}, "clone", ""),
        (OLD, "mydumper", ""),
        (OLD, "clone", "CLONE needs the same series"),
        ({"plugins": {}}, "clone", "CLONE needs its plugin"),
        ({"missing_here": ["data_masking"]}, "clone", "data_masking"),
        ({"version": "9.7.4"}, "mydumper", "newer than the cluster's"),
        ({"variables": {"binlog_format": "MIXED"}}, "clone", "binlog_format=ROW"),
        ({"variables": {"log_bin": "OFF"}}, "clone", "no binlog"),
        ({"variables": {"server_id": "7"}}, "clone", "db1 has the source's server_id"),
        ({"replicates": True}, "clone", "replicates from other servers"),
        ({"not_innodb": ["shop.log"]}, "clone", "shop.log"),
        ({"without_primary_key": ["shop.log"]}, "clone", ""),
        ({"filters": ["binlog_do_db=shop"]}, "clone", "filtered"),
        ({"with_floats": ["a.b.c"]}, "mysqldump", "round FLOAT"),
        ({"plugins": {"clone": True, "rpl_semi_sync_master": True, "rewriter": True}}, "clone", ""),
        ({"plugins": {"clone": True, "rewriter": False}}, "clone", "rewriter"),
        ({"plugins": {"rewriter": True}}, "mydumper", "rewriter"),
        ({"has_time_zones": True}, "clone", ""),
        ({"has_time_zones": True}, "mydumper", "CONVERT_TZ"),
        ({"bypassing": {"web@%": []}}, "clone", "web@%"),
        (
            {"variables": {"skip_name_resolve": "OFF"}, "hosts": {"a": "10.%", "b": "::1", "c": "10.0.0.0/8"}},
            "clone",
            "",
        ),
        ({"variables": {"skip_name_resolve": "OFF"}, "hosts": {"app": "%.example.com"}}, "clone", "log in: app"),
        ({"unread": {"plugins": "denied"}}, "clone", "NOT CHECKED: plugins"),
    ],
)
def test_each_obstacle(source, method, expected):
    assert [expected in each.problem for each in find(source, method)] == [True] * bool(expected)


@pytest.mark.parametrize(("mode", "count"), [("OFF", 4), ("ON_PERMISSIVE", 2)])
def test_gtids_are_enabled_step_by_step(mode, count):
    (found,) = find({"variables": {"gtid_mode": mode}})
    assert (len(found.statements), found.statements[-1]) == (count, "SET PERSIST gtid_mode = ON")


def test_only_a_group_needs_primary_keys():
    (found,) = find({"without_primary_key": ["shop.log"]}, is_group=True)
    assert found.statements[0].startswith("ALTER TABLE shop.log ADD COLUMN")


def test_missing_privileges_are_named():
    grant, unchecked = find({"privileges": preflight.PRIVILEGES[1:], "account": "m"})
    assert (grant.statements, unchecked.code) == (["GRANT SELECT ON *.* TO m"], obstacle.UNCHECKED)


def test_unknown_release_is_not_passed_over():
    assert [each.code for each in find({}, version="")] == [obstacle.UNCHECKED]
    assert not find({}, version="8.4")


def test_checks_of_every_series_in_between_apply():
    upgrade = Facts("8.0.40", definitions=[Definition("trigger t", "SELECT MD5(a) AS manual")])
    found = find({**OLD, "upgrade": upgrade}, "mydumper", version="9.7.4")
    assert [each.name for each in found] == [
        "upgrade_path_unsupported",
        "upgrade_syntax_removed",
        "upgrade_function_removed",
    ]


@pytest.mark.parametrize(
    "source",
    [
        {"variables": {"rpl_semi_sync_slave_enabled": "ON"}},
        {"variables": {"replica_skip_errors": "ALL"}},
        {"replica_filters": ["x"]},
    ],
)
def test_source_must_be_a_plain_replica_to_replicate_back(source):
    source = {**source, "privileges": (*preflight.PRIVILEGES, "RELOAD", "REPLICATION_SLAVE_ADMIN")}
    assert (len(find(source)), len(find(source, back=True))) == (0, 1)


def test_only_named_obstacles_can_be_accepted():
    ours = {"sql_mode": "", "lower_case_table_names": "1"}
    found = find({"settings": ours}, settings=settings.DEFAULTS)
    assert ["lower_case" in each.problem for each in obstacle.remaining(found, ["", *ours])] == [True]
    assert list(obstacle.format_report(found, ours))[-1].startswith("Accepted: sql_mode")


def test_suggested_setting_is_valid_yaml():
    value = "SET @a = 'b: \"c\"'"
    (found,) = settings.compare({"init_connect": value}, {"db1": settings.DEFAULTS})
    assert yaml.safe_load(found.fix.removeprefix("Add to ").removesuffix(".")) == {
        "server_settings": {"init_connect": value}
    }


def account(*privileges, login="1", plugin="caching_sha2_password"):
    return {"app": Account(plugin, login, grants=frozenset((each, "*.*") for each in privileges))}


@pytest.mark.parametrize(
    ("source", "member", "newer", "expected"),
    [
        (account("SELECT"), account("SELECT"), False, ""),
        (account(), {}, False, "app is missing"),
        (account(), account(login="2"), False, "another password"),
        (account("SELECT"), account("DROP"), True, "lacks (SELECT) and also has (DROP)"),
        (account(), account("ROLE_ADMIN"), False, "also has"),
        (account("SET_USER_ID"), account("SET_ANY_DEFINER", "ALLOW_NONEXISTENT_DEFINER"), True, ""),
        (account(plugin="other"), account(plugin="other"), False, "app (other)"),
    ],
)
def test_accounts_are_compared(source, member, newer, expected):
    found = accounts.compare(source, "db1", member, {"caching_sha2_password"}, newer=newer)
    assert [expected in each.message for each in found] == [True] * bool(expected)


@pytest.mark.parametrize(
    ("version", "expected"), [((8, 0, 40), b"SET_USER_ID"), ((8, 4, 2), b"SET_ANY_DEFINER,ALLOW_NONEXISTENT_DEFINER")]
)
def test_grants_of_8_0_are_loaded_into_a_later_series(version, expected):
    grant = b"GRANT ROLE_ADMIN,%s,SYSTEM_USER ON *.* TO `SET_USER_ID`@`localhost`;;\n"
    assert current_privileges(grant % b"SET_USER_ID", Dialect(version)) == grant % expected


@pytest.mark.parametrize(
    ("planned", "here", "clones"),
    [("8.0", "8.0.33", True), ("8.0", "8.0.40", False), ("8.0", "", False), ("8.0.40", "8.0.33", False)],
)
def test_bare_hosts_are_expected_to_get_the_release_of_the_backup_host(planned, here, clones):
    assert (find({"version": "8.0.33"}, version=preflight.expected_version(planned, here)) == []) is clones
