# SPDX-License-Identifier: GPL-3.0-or-later
"""The checks before an upgrade to another series."""

from __future__ import annotations

from unittest import mock

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.upgrade import run
from ansible_collections.lossless.mysql_ha.plugins.module_utils.upgrade.checks import (
    Definition,
    Facts,
    check_release,
    find_reasons,
)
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
        ("8.4", {"plugins": ["keyring_vault"]}, ["plugin_removed"]),
        ("8.4", {"options": ["--innodb-api-enable-binlog"]}, ["option_removed"]),
        ("8.4", {"options": ["--admin-ssl-cipher=ECDHE-RSA-AES128-GCM-SHA256:AES128-SHA"]}, ["cipher_removed"]),
        ("8.4", {"options": ["--tls_ciphersuites=TLS_AES_128_GCM_SHA256", "--ssl_cipher="]}, []),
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


def foreign_key_reasons(indexes, referenced, options=(), series="8.4", read_only=0):
    """Check a server with one foreign key. ``indexes``: the parent's, as (is unique, columns); ``a(5)`` is a prefix."""
    parent = {"parent_schema": "shop", "parent": "product"}
    rows = {
        "KEY_COLUMN_USAGE": [{**parent, "name": "shop.item (fk)", "col": each} for each in referenced],
        "NON_UNIQUE": [
            {**parent, "name": str(number), "non_unique": not unique, "col": column, "prefix": prefix}
            for number, (unique, columns) in enumerate(indexes)
            for column, prefix in (("a", 5) if each == "a(5)" else (each, None) for each in columns)
        ],
    }
    session = mock.Mock(version={"8.4": "8.0.40", "9.7": "8.4.6"}[series])
    session.one.return_value = {"fast": 1, "read_only": read_only}
    session.query.side_effect = lambda sql, **_how: next((found for word, found in rows.items() if word in sql), [])
    with mock.patch.object(run.definitions, "read", return_value=[]):
        return list(find_reasons(run.read_facts(session, options), SERIES[series]))


@pytest.mark.parametrize(
    ("indexes", "referenced", "refused"),
    [
        ([(True, "a")], "a", False),
        ([(True, "Ab")], "aB", False),
        ([(False, "a"), (True, "ab"), (True, "a")], "a", False),
        ([], "a", False),
        ([(True, "b"), (False, "a")], "a", True),
        ([(True, "ab")], "a", True),
        ([(True, "a"), (False, "ab")], "ab", True),
        ([(True, "ab"), (False, "ba")], "ba", True),
        ([(True, ["a(5)"]), (False, "a")], "a", True),
        ([(True, ["a", None])], "a", True),
    ],
)
def test_foreign_key_must_reference_exactly_a_unique_key(indexes, referenced, refused):
    found = [(each.code, each.evidence) for each in foreign_key_reasons(indexes, referenced)]
    assert found == [("upgrade_foreign_key_nonstandard", {"found": ["shop.item (fk)"]})] * refused


@pytest.mark.parametrize(
    ("options", "refused"),
    [
        (["--loose_restrict_fk_on_non_standard_key=OFF"], False),
        (["--loose-restrict-fk-on-non-standard-key=0"], False),
        (["--loose-skip-restrict-fk-on-non-standard-key"], False),
        (["--loose_restrict_fk_on_non_standard_key"], True),
        (["--loose-skip-restrict-fk-on-non-standard-key", "--loose_restrict_fk_on_non_standard_key=ON"], True),
        ([], True),
    ],
)
@pytest.mark.parametrize("read_only", [0, 1])
def test_nonstandard_foreign_key_passes_on_a_server_that_allows_it(options, refused, read_only):
    assert len(foreign_key_reasons([(False, "a")], "a", options, read_only=read_only)) == refused


def test_nonstandard_foreign_key_does_not_stop_a_series_that_already_restricts_it():
    assert not foreign_key_reasons([(False, "a")], "a", series="9.7")


SPATIAL, INTERSECT = {"spatial_indexes": ["a.b (c)"]}, {"definitions": [Definition("p", "SELECT 1 AS intersect")]}


@pytest.mark.parametrize(
    ("old", "new", "facts", "expected"),
    [
        ("8.0.40", (8, 0, 41), SPATIAL, ["spatial_index"]),
        ("8.4.3", (9, 7, 0), SPATIAL, ["spatial_index"]),
        ("8.0.41", (8, 4, 6), SPATIAL, []),
        ("8.0.33", (8, 4, 2), SPATIAL, []),
        ("8.0.30", (8, 4, 2), INTERSECT, ["syntax_removed"]),
        ("8.0.31", (8, 4, 2), INTERSECT, []),
        ("8.0.28", (8, 0, 29), {"partition_dates": {"p": "'2020/01/02'"}}, ["table_unsupported"]),
        ("8.0.28", (8, 0, 29), {"partition_dates": {"p": "'2020-01-02 03.04.05'"}}, ["table_unsupported"]),
        ("8.0.28", (8, 0, 29), {"partition_dates": {"p": "'2020-01-02 03:04:05.6','eu',MAXVALUE"}}, []),
    ],
)
def test_changes_within_a_series(old, new, facts, expected):
    assert [each.code.removeprefix("upgrade_") for each in check_release(Facts(old, **facts), new)] == expected
