# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests that durations and sizes take units, and that no role reads one without converting it."""

from __future__ import annotations

import re

import pytest
from ansible.errors import AnsibleError
from ansible_collections.lossless.mysql_ha.plugins.plugin_utils import schema
from ansible_collections.lossless.mysql_ha.plugins.plugin_utils.variables import value_of

from .rendering import CHECKOUT, load, render_sink, sinks


@pytest.mark.parametrize(
    ("name", "given", "expected"),
    [
        ("mysql_ha_failure_timeout", "2s", 2),
        ("mysql_ha_max_failover_lag", "1500 ms", 1.5),
        ("mysql_ha_replication_delay", "1h", 3600),
        ("mysql_ha_address_bound_ms", "3.3s", 3300),
        ("mysql_ha_witness_max_size", "10G", 10240),
        ("mysql_ha_clone_bandwidth", "50MiB/s", 50),
        ("mysql_ha_write_port", False, 0),
        ("mysql_ha_write_port", "off", 0),
        ("mysql_ha_ignore_warnings", "path_not_checked", ["path_not_checked"]),
        ("mysql_ha_ignore_warnings", "conntrack_table_full", ["conntrack_table_full"]),
        ("backup_keep_days", "7d", 7),
        ("backup_keep_days", "36h", 1.5),
        ("server_memory_fraction", "60%", 0.6),
        ("server_innodb_buffer_pool_size", "128M", "128M"),
    ],
)
def test_value_is_converted_to_the_unit_of_its_variable(name, given, expected):
    assert value_of(name, {name: given}.get) == expected


@pytest.mark.parametrize(
    ("name", "given"),
    [
        ("server_memory_fraction", 60),
        ("mysql_ha_replication_delay", "4:00"),
        ("mysql_ha_replication_delay", "500ms"),
        ("mysql_ha_failure_timeout", "2m"),
        ("mysql_ha_clone_bandwidth", "100Mb/s"),
        ("mysql_ha_write_port", True),
        ("backup_keep_days", "6m"),
        ("server_innodb_buffer_pool_size", "70%"),
    ],
)
def test_ambiguous_or_impossible_value_is_refused(name, given):
    with pytest.raises(AnsibleError, match=re.escape(f"{name} is {given!r}; it must be ")):
        value_of(name, {name: given}.get)


def test_options_with_units_keep_the_meaning_of_a_bare_number():
    for path in CHECKOUT.glob("roles/*/meta/argument_specs.yml"):
        for entry in load(path)["argument_specs"].values():
            for name, option in (entry.get("options") or {}).items():
                if name in schema.ROLE_TYPES:
                    assert (option["type"] in ("int", "float")) == (name in schema.ROLE_NUMBERS), name
                    assert [float(value_of(name, {name: one}.get)) for one in (1, "1", 1.0)] == [1, 1, 1], name


def test_no_expression_reads_a_variable_with_units_directly():
    """The filters int and float would make 0 of 7d."""
    direct = re.compile(rf"(?<![\w.])({'|'.join(schema.ROLE_TYPES)})\b(?! is defined)")
    for path in (each for top in ("roles", "playbooks") for each in (CHECKOUT / top).rglob("*")):
        if path.suffix in (".yml", ".j2"):
            expressions = re.findall(r"(?s)\{[{%].*?[%}]\}|(?:when|that|until): [^\n]*", path.read_text())
            assert not [each for each in expressions if direct.search(re.sub("'[^']*'", "", each))], path


def test_option_file_has_what_mysqld_reads():
    (template,) = (sink for sink in sinks("server") if sink.where == "lossless.cnf.j2")
    text = render_sink("server", template, {"server_binlog_retention": "2d", "server_innodb_buffer_pool_size": "1.5G"})
    assert "binlog_expire_logs_seconds = 172800\n" in text and "innodb_buffer_pool_size = 1610612736\n" in text
