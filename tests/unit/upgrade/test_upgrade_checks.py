# SPDX-License-Identifier: GPL-3.0-or-later
"""The checks before an upgrade to another series."""

from __future__ import annotations

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.upgrade.checks import Definition, Facts, find_reasons
from ansible_collections.lossless.mysql_ha.plugins.module_utils.upgrade.series import SERIES

NATIVE = {"app@%": "mysql_native_password"}


def codes(series, **facts):
    version = facts.pop("version", {"8.4": "8.0.40", "9.7": "8.4.6"}[series])
    return [each.code.removeprefix("upgrade_") for each in find_reasons(Facts(version, **facts), SERIES[series])]


@pytest.mark.parametrize(
    ("series", "facts", "expected"),
    [
        ("8.4", {}, []),
        ("9.7", {"version": "8.0.40"}, ["path_unsupported"]),
        ("8.4", {"version": "9.7.4"}, ["path_unsupported"]),
        ("9.7", {"version": "9.3.0"}, []),
        ("8.4", {"version": "8.4.2", "accounts": NATIVE}, []),
        ("8.4", {"options": ["--skip-host-cache"]}, ["option_removed"]),
        ("8.4", {"options": ["--master-info-repository"]}, ["option_removed"]),
        ("8.4", {"options": ["--default_authentication_plugin=x"]}, ["option_removed"]),
        (
            "8.4",
            {"options": ["--loose-expire_logs_days", "--host_cache_size", "--ssl_ca", "--innodb_log_file_size"]},
            [],
        ),
        ("9.7", {"options": ["--innodb_log_file_size"]}, ["option_removed"]),
        ("8.4", {"plugins": ["keyring_file", "clone"]}, ["plugin_removed"]),
        ("8.4", {"accounts": NATIVE}, ["authentication_removed"]),
        ("8.4", {"accounts": NATIVE, "options": ["--loose_mysql_native_password=ON"]}, []),
        ("8.4", {"accounts": NATIVE, "options": ["--loose-mysql-native-password=OFF"]}, ["authentication_removed"]),
        ("9.7", {"accounts": NATIVE, "options": ["--loose_mysql_native_password=ON"]}, ["authentication_removed"]),
        ("8.4", {"options": ["--authentication_policy=mysql_native_password,,"]}, ["authentication_removed"]),
        ("8.4", {"fast_shutdown": "2"}, ["needs_clean_shutdown"]),
        ("8.4", {"float_counters": ["a.b.c"], "prefix_partitions": ["a.d.e"]}, ["table_unsupported"] * 2),
    ],
)
def test_configuration_and_accounts(series, facts, expected):
    assert codes(series, **facts) == expected


@pytest.mark.parametrize(
    ("series", "kind", "sql", "expected"),
    [
        ("8.4", "PROCEDURE", "SELECT Manual FROM t", ["syntax_removed"]),
        ("8.4", "PROCEDURE", "SELECT 1 /*!80000 AS qualify */", ["syntax_removed"]),
        ("8.4", "EVENT", "DO show\n  slave /* */ status", ["syntax_removed"]),
        (
            "8.4",
            "PROCEDURE",
            "SELECT t.manual, manual.x, @manual, manual_id, 'it''s manual', 'a\\' manual' -- manual",
            [],
        ),
        ("8.4", "PROCEDURE", "SELECT 1 # it's\n AS manual", ["syntax_removed"]),
        ("8.4", "TABLE", "CREATE TABLE `t` (`manual` int COMMENT 'parallel')", ["reserved_word"]),
        ("8.4", "TABLE", "CREATE TABLE `t` (`m` char(32) AS (md5(`library`)))", []),
        ("9.7", "TABLE", "CREATE TABLE `t` (`m` char(32) AS (md5(`library`)))", ["function_removed", "reserved_word"]),
        ("9.7", "VIEW", "select sha2(`a`,256) AS `md5`, `s`.`md5`(1), my_md5(1), 'md5(1)'", []),
    ],
)
def test_definitions(series, kind, sql, expected):
    assert codes(series, definitions=[Definition("shop.x", sql, is_table=kind == "TABLE")]) == expected


def test_backslash_ends_no_string_with_no_backslash_escapes():
    program = Definition("shop.x", "SELECT '\\' AS manual, ''", sql_mode="NO_BACKSLASH_ESCAPES")
    assert codes("8.4", definitions=[program]) == ["syntax_removed"]
