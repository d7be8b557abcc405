# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests of real version strings, and of the names and statements of each version."""

from __future__ import annotations

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.dialect import (
    RETRY_FOREVER,
    Dialect,
    charset_name,
    log_number,
    probe,
    receiver_gives_up,
    unsupported,
    version_tuple,
)

GPL = "MySQL Community Server - GPL"


@pytest.mark.parametrize(
    ("version", "comment"),
    [
        ("8.0.26", GPL),
        ("8.0.36", GPL),
        ("8.0.36-28", "Percona Server (GPL), Release 28, Revision 47601f19"),
        ("8.0.36-28.1", "Percona XtraDB Cluster (GPL)"),
        ("8.0.40-0ubuntu0.22.04.1", "(Ubuntu)"),
        ("8.0.36-28-log", ""),
        ("8.4.3", GPL),
        ("8.4.3-commercial", "MySQL Enterprise Server - Commercial"),
        ("9.7.4", GPL),
        ("9.7.4-2", "(Debian)"),
        ("10.0.0", GPL),
        # After 9.7 the numbers are a year and a month.
        ("26.7.0", GPL),
        ("26.10.1-1debian13", "(Debian)"),
    ],
)
def test_supported_versions(version: str, comment: str) -> None:
    assert unsupported(version, comment) is None


@pytest.mark.parametrize(
    ("version", "comment", "why"),
    [
        ("8.0.25", GPL, "8.0.26"),
        ("8.0.25-15", "Percona Server (GPL), Release 15", "8.0.26"),
        ("8.0.4-rc-log", GPL, "8.0.26"),
        ("5.7.44", GPL, "8.0.26"),
        ("5.7.44-log", GPL, "8.0.26"),
        ("5.5.5-10.11.6-MariaDB", "Debian n/a", "MariaDB"),
        ("10.11.6-MariaDB-0+deb12u1", "Debian 12", "MariaDB"),
        ("11.4.2-MariaDB", "mariadb.org binary distribution", "MariaDB"),
        ("11.4.2", "mariadb.org binary distribution", "MariaDB"),
        ("", "", "cannot parse"),
        ("8.4", "", "cannot parse"),
        ("main", "", "cannot parse"),
    ],
)
def test_unsupported_version_gives_the_reason(version: str, comment: str, why: str) -> None:
    answer = unsupported(version, comment)
    assert answer is not None
    assert why in answer


@pytest.mark.parametrize(
    ("version", "retries", "gives_up"),
    [
        ("8.0.33", 0, True),
        ("8.4.8", 0, True),
        ("9.7.4", 0, False),
        ("26.7.0", 0, False),
        ("8.0.33", 86400, True),
        ("26.7.0", 10, True),
        ("8.0.33", RETRY_FOREVER, False),
    ],
)
def test_retry_forever_depends_on_version(version: str, retries: int, gives_up: bool) -> None:
    assert receiver_gives_up(version, retries) is gives_up


def test_binlog_number_is_parsed() -> None:
    names = ("binlog.999999", "binlog.1000000", "/var/log/mysql/a.b.000007", "binlog", "")
    assert [log_number(name) for name in names] == [999_999, 1_000_000, 7, 0, 0]


@pytest.mark.parametrize(
    ("said", "name"),
    [
        ("utf8", "utf8mb3"),
        ("utf8_bin", "utf8mb3_bin"),
        ("utf8_general_mysql500_ci", "utf8mb3_general_mysql500_ci"),
        ("utf8mb3", "utf8mb3"),
        ("utf8mb3_bin", "utf8mb3_bin"),
        ("utf8mb4", "utf8mb4"),
        ("utf8mb4_0900_ai_ci", "utf8mb4_0900_ai_ci"),
        ("latin1", "latin1"),
        ("", ""),
    ],
)
def test_charset_name_is_normalised(said: str, name: str) -> None:
    assert charset_name(said) == name


def test_versions_compare_numerically() -> None:
    assert version_tuple("8.0.36-28-log") == (8, 0, 36)
    assert version_tuple("8.0.9") < version_tuple("8.0.26") < version_tuple("8.0.100")
    assert version_tuple("9.7.4") < version_tuple("26.7.0") < version_tuple("26.10.0")
    assert version_tuple("nonsense") == ()


@pytest.mark.parametrize(
    ("version", "status"),
    [
        ("8.0.36", "SHOW MASTER STATUS"),
        ("8.1.0", "SHOW MASTER STATUS"),
        ("8.2.0", "SHOW BINARY LOG STATUS"),
        ("8.3.0", "SHOW BINARY LOG STATUS"),
        ("8.4.3", "SHOW BINARY LOG STATUS"),
        ("9.7.4-2", "SHOW BINARY LOG STATUS"),
        ("26.7.0", "SHOW BINARY LOG STATUS"),
    ],
)
def test_statements_by_version(version: str, status: str) -> None:
    dialect = probe(version, {})
    assert dialect.binary_log_status == status


# Reference manual 8.0, "Semisynchronous Replication Installation and Configuration": the names before 8.0.26, which
# the old plugins (semisync_master.so, semisync_slave.so) keep.
OLD_NAMES = [
    ("rpl_semi_sync_source_enabled", "rpl_semi_sync_master_enabled"),
    ("rpl_semi_sync_source_timeout", "rpl_semi_sync_master_timeout"),
    ("rpl_semi_sync_source_wait_for_replica_count", "rpl_semi_sync_master_wait_for_slave_count"),
    ("rpl_semi_sync_source_wait_no_replica", "rpl_semi_sync_master_wait_no_slave"),
    ("rpl_semi_sync_source_wait_point", "rpl_semi_sync_master_wait_point"),
    ("rpl_semi_sync_source_status", "rpl_semi_sync_master_status"),
    ("rpl_semi_sync_source_clients", "rpl_semi_sync_master_clients"),
    ("rpl_semi_sync_source_no_tx", "rpl_semi_sync_master_no_tx"),
    ("rpl_semi_sync_source_yes_tx", "rpl_semi_sync_master_yes_tx"),
    ("rpl_semi_sync_source_wait_sessions", "rpl_semi_sync_master_wait_sessions"),
    ("rpl_semi_sync_replica_enabled", "rpl_semi_sync_slave_enabled"),
    ("rpl_semi_sync_replica_status", "rpl_semi_sync_slave_status"),
]


@pytest.mark.parametrize(("new", "old"), OLD_NAMES)
def test_the_old_plugins_keep_their_names(new: str, old: str) -> None:
    assert Dialect((8, 0, 36), "master").semi_sync_variable(new) == old
    assert Dialect((8, 0, 36), "source").semi_sync_variable(new) == new
    assert Dialect((8, 0, 36), "").semi_sync_variable(new) == new


@pytest.mark.parametrize(
    ("names", "generation"),
    [
        ((), ""),
        (("gtid_mode", "read_only"), ""),
        (("rpl_semi_sync_source_enabled",), "source"),
        (("rpl_semi_sync_replica_enabled",), "source"),
        (("rpl_semi_sync_master_enabled",), "master"),
        (("rpl_semi_sync_slave_enabled",), "master"),
    ],
)
def test_semi_sync_plugin_generation_is_detected(names: tuple[str, ...], generation: str) -> None:
    dialect = probe("8.0.36", dict.fromkeys(names, "OFF"))
    assert (dialect.version, dialect.semi_sync_generation) == ((8, 0, 36), generation)


@pytest.mark.parametrize(
    ("recipient", "donor", "compatible"),
    # Reference manual, "Clone Plugin Limitations"
    [
        ("8.0.36", "8.0.36", True),
        ("8.0.36", "8.0.42", False),
        ("8.0.42", "8.0.36", False),
        ("8.0.26", "8.0.27", False),
        ("8.0.37", "8.0.42", True),
        ("8.0.42", "8.0.37", True),
        ("8.0.42", "8.4.3", False),
        ("8.4.3", "8.0.42", False),
        ("8.4.0", "8.4.7", True),
        ("8.4.7", "8.4.0", True),
        ("8.4.7", "9.7.4", False),
        ("9.6.0", "9.7.4", False),
        ("9.7.4", "9.7.1", True),
    ],
)
def test_clone_compatibility_follows_the_manual(recipient: str, donor: str, compatible: bool) -> None:
    assert probe(recipient, {}).clone_compatible(version_tuple(donor)) is compatible


@pytest.mark.parametrize(
    ("version", "privilege"),
    [("8.0.36", "SET_USER_ID"), ("8.1.0", "SET_USER_ID"), ("8.2.0", "SET_ANY_DEFINER"), ("9.7.4", "SET_ANY_DEFINER")],
)
def test_definer_privilege_by_version(version: str, privilege: str) -> None:
    assert probe(version, {}).set_definer_privilege == privilege
