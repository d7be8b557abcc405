# SPDX-License-Identifier: GPL-3.0-or-later
"""The settings check and its warnings, and what starts an inspection."""

from __future__ import annotations

import json
import types

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.housekeeping.inspection_trigger import InspectionTrigger
from ansible_collections.lossless.mysql_ha.plugins.module_utils.startup import (
    alternative,
    persisted,
    plan,
    unchecked_starts,
    unit,
)

OURS = (
    "--datadir=/data --read_only=ON --super_read_only=ON --skip_replica_start=ON --gtid_mode=ON --sync_binlog=1"
    " --enforce_gtid_consistency=ON --skip_log_bin --binlog_checksum=CRC32 --innodb_flush_log_at_trx_commit=1"
    " --relay_log=relay --relay_log_recovery=OFF --sync_relay_log=1 --replica_preserve_commit_order=ON"
    " --plugin_load_add=semisync_source.so --loose_rpl_semi_sync_source_timeout=4294967295 --max_connections=500"
    " --log_bin=binlog --log_replica_updates=ON"
)


def compare(effective, ours=OURS):
    return plan.compare(plan.parse_arguments(ours.split(), "ours"), plan.parse_arguments(effective.split(), "theirs"))


@pytest.mark.parametrize(
    ("later", "blocks"),
    [
        ("--gtid-mode=off", {"gtid_mode": True}),
        ("--loose-skip-super-read-only", {"super_read_only": True}),
        ("--disable-log-bin", {"log_bin": True}),
        ("--log-bin", {"log_bin": True}),
        ("--skip-slave-start=0", {"skip_replica_start": True}),
        ("--relay-log-recovery", {"relay_log_recovery": True}),
        ("--sync-relay-log 100", {"sync_relay_log": True}),
        ("--binlog_format=MIXED", {"binlog_format": True}),
        ("--datadir=/other", {"datadir": True}),
        ("--rpl_semi_sync_source_timeout=1", {"rpl_semi_sync_source_timeout": False}),
        ("--replicate-do-db=a --slave-skip-errors=all", {"replicate_do_db": False, "replica_skip_errors": False}),
        ("--plugin-load=audit.so", {"plugin_load": False}),
        ("--read-only --gtid_mode=on --log-bin=/data/binlog.log --datadir=/data/ --sync-binlog 1 --sql_mode=", {}),
        ("--replica_max_allowed_packet=1G --default-storage-engine=innodb --plugin-load-add=audit.so", {}),
    ],
)
def test_later_option_is_judged_in_any_spelling(later, blocks):
    assert {each.option.name: each.blocks for each in compare(f"{OURS} {later}")} == blocks


@pytest.mark.parametrize("ours", ["", OURS.replace("--gtid_mode=ON", ""), OURS.replace("--log_bin=binlog", "")])
def test_missing_or_edited_option_file_blocks(ours):
    assert compare(ours, ours)[0].blocks


def test_tuning_is_reported_only_while_a_restart_would_change_it():
    found = compare(f"{OURS} --max_connections=9")
    assert list(map(str, plan.worth_a_warning(found, {"max_connections": "500"}))) == [
        "max_connections would change (theirs)"
    ]
    assert not plan.worth_a_warning(found, {"max_connections": "9"})


def test_unit_of_the_rhel_family_gets_its_options_from_the_environment(tmp_path, monkeypatch):
    (tmp_path / "mysql").write_text('# MYSQLD_OPTS=no\nMYSQLD_OPTS="--skip-log-bin --port=1"\n')
    shown = {
        "show": "ExecStart={ path=/bin/numactl ; argv[]=/bin/numactl --all /usr/sbin/mysqld $MYSQLD_OPTS"
        " ; ignore_errors=no }\n"
        f"EnvironmentFiles={tmp_path}/mysql (ignore_errors=yes)\nEnvironment=A=1 B=2\nUnsetEnvironment=B\n"
        "ExecStartPre={ rejoin.gate }\nExecStartPre={ startup.check }\n",
        "show-environment": "MYSQLD_OPTS=--overridden\n",
    }
    monkeypatch.setattr(unit, "_systemctl", lambda verb, *_rest: shown[verb])
    found = unit.read_unit("mysqld")
    assert (found.program, found.arguments) == ("/usr/sbin/mysqld", ["--skip-log-bin", "--port=1"])
    assert (set(found.environment), found.missing_guards) == ({"A", "MYSQLD_OPTS"}, ["server.stop_guard"])


@pytest.mark.parametrize(
    ("status", "value", "deployed", "chosen"),
    [
        ("auto", "mysql", False, "mysql"),
        ("manual", "mysql", True, ""),
        ("auto", "maria", True, "mysql"),
        ("auto", "maria", False, ""),
    ],
)
def test_link_is_pinned_and_repointed_only_on_a_deployed_server(status, value, deployed, chosen):
    listed = "Alternative: maria\nPriority: 500\n\nAlternative: mysql\nPriority: 200\n"
    query = f"Name: my.cnf\nStatus: {status}\nValue: {value}\n\n{listed}"
    assert alternative.choose(query, lambda path: path == "mysql", deployed=deployed) == chosen


def test_removing_a_persisted_variable_keeps_the_others(tmp_path):
    (tmp_path / persisted.FILE).write_text(json.dumps({"Version": 2, "g": {"a": {"Value": "1"}, "b": {"Value": "2"}}}))
    assert persisted.remove(str(tmp_path), lambda name: name == "a") == ["a"]
    assert persisted.read(str(tmp_path)) == {"b": "2"}


def test_idle_server_is_inspected_only_after_a_change_or_ten_minutes(tmp_path):
    runs, now = [], 0
    session = types.SimpleNamespace(one=lambda *_query, **_limits: {"mode": "ON"})
    trigger = InspectionTrigger(lambda: runs.append(now) or {"paths": [str(tmp_path / "my.cnf")]})
    for now in range(0, 800, 10):
        if now == 100:
            (tmp_path / "my.cnf").touch()
        trigger.poll(session, now)
        trigger.thread.join()
    assert runs == [0, 10, 100, 700]


def test_only_binlogs_from_between_a_stop_and_a_start_are_unchecked(tmp_path):
    def write(base, number):
        (tmp_path / f"{base}.index").write_text(f"./{base}.{number:06d}\n")

    def start():
        unchecked_starts.record_start(str(tmp_path), f"{tmp_path}/ours", str(tmp_path))
        return sorted(path.rpartition("/")[2] for path in unchecked_starts.files_since(0, "a", str(tmp_path)))

    (tmp_path / "auto.cnf").write_text("[auto]\nserver-uuid=a\n")
    assert not start()
    write("ours", 3)
    assert not start(), "a power loss records no stop"
    unchecked_starts.record_stop(str(tmp_path))
    write("ours", 5)
    write("binlog", 1)
    unchecked_starts.record_stop(str(tmp_path))
    assert start() == ["binlog.000001", "ours.000004", "ours.000005"]
