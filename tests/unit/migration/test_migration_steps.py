# SPDX-License-Identifier: GPL-3.0-or-later
"""The checks of a migration source, and what a failed cutover leaves behind."""

from __future__ import annotations

import contextlib
import dataclasses
from types import SimpleNamespace
from unittest import mock

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import GtidSet
from ansible_collections.lossless.mysql_ha.plugins.module_utils.migration import preflight, run
from ansible_collections.lossless.mysql_ha.plugins.module_utils.recovery.checkpoint_file import CheckpointFile
from ansible_collections.lossless.mysql_ha.plugins.module_utils.recovery.model import MIGRATION, Checkpoint
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore.dump import current_privileges
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.dialect import Dialect
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import Receiver, ServerState

UUID = "3e11fa47-71ca-11e1-9e33-c80aa9429562"
SOURCE = ServerState("source", UUID, 1, "8.4.2", GtidSet())


@pytest.mark.parametrize(
    ("state", "facts", "clones", "expected"),
    [
        ({}, {}, True, ""),
        ({"version": "8.0.40"}, {}, False, ""),
        ({"version": "8.0.40"}, {}, True, "CLONE needs"),
        ({}, {"has_clone_plugin": False}, True, "CLONE needs"),
        ({"version": "9.7.4"}, {}, False, "newer than the cluster's"),
        ({"settings": {"binlog_format": "MIXED"}}, {}, True, "binlog_format=ROW"),
        ({"receiver": Receiver("ON", "10.0.0.1", 3306, UUID)}, {}, True, "replicates from other servers"),
        ({}, {"unfit_tables": ["shop.log"]}, True, "shop.log"),
        ({}, {"filters": ["binlog_do_db=shop"]}, True, "filtered"),
    ],
)
def test_source_checks(state, facts, clones, expected):
    given = preflight.SourceFacts(dataclasses.replace(SOURCE, **state), **facts)
    found = preflight.find_reasons(given, clones=clones, mysqld="8.4.6")
    assert [expected in each.message for each in found] == [True] * bool(expected)


def test_missing_privileges_are_named():
    (reason,) = preflight.check_privileges("migration", preflight.PRIVILEGES[1:])
    assert reason.next_step.startswith("GRANT SELECT ON *.*")
    assert not list(preflight.check_privileges("root", ["ALL PRIVILEGES"]))


@pytest.mark.parametrize(
    ("member_has", "prepared", "done"), [("1-9", (), True), ("1-10", (), False), ("1-9", ("x",), False)]
)
def test_source_stays_read_only_exactly_if_the_cutover_is_recorded(tmp_path, monkeypatch, member_has, prepared, done):
    source, member = mock.Mock(gtids=f"{UUID}:1-9"), mock.Mock(gtids=f"{UUID}:{member_has}")
    source.query.return_value = [{"s": "jobs", "e": "paused"}]
    source.one.return_value = {"read_only": 0, "super_read_only": 0}
    monkeypatch.setattr(run, "executed", lambda session, within: session.gtids)
    monkeypatch.setattr(run.xa, "prepared", lambda session, within: prepared)
    monkeypatch.setattr(run, "check_source", mock.Mock())
    monkeypatch.setattr(run, "channel", mock.Mock())
    file = CheckpointFile(str(tmp_path / "into"))
    file.write(Checkpoint("id", "ledger", MIGRATION, {}, 0.0, restored={"gtid_executed": f"{UUID}:1-5"}))
    migration = SimpleNamespace(
        into=file.into,
        connect=lambda: contextlib.nullcontext(source),
        sessions=lambda: contextlib.nullcontext([member]),
    )
    with contextlib.nullcontext() if done else pytest.raises(HaError, match="takes writes again"):
        run.cut_over(migration, "id")
    last = source.execute.call_args.args[0]
    assert last == ("SET PERSIST super_read_only = ON" if done else "SET GLOBAL read_only = OFF")
    assert (str(file.read().base), run.channel.detach.called) == (f"{UUID}:1-{9 if done else 5}", done)
    assert list(map(tuple, file.read().disabled_events)) == [("jobs", "paused")] * done


def test_accounts_must_exist_and_be_able_to_log_in():
    source = {"app@%": ("caching_sha2_password", "1"), "old@%": ("mysql_native_password", "2")}
    both = {plugin for plugin, _hash in source.values()}
    assert not list(preflight.check_accounts(source, source, both))
    (changed,) = preflight.check_accounts(source, {**source, "app@%": ("caching_sha2_password", "3")}, both)
    (unusable,) = preflight.check_accounts(source, source, {"caching_sha2_password"})
    assert "app@%" in changed.message and "old@% (mysql_native_password)" in unusable.message


@pytest.mark.parametrize(
    ("version", "expected"), [((8, 0, 40), b"SET_USER_ID"), ((8, 4, 2), b"SET_ANY_DEFINER,ALLOW_NONEXISTENT_DEFINER")]
)
def test_grants_of_8_0_are_loaded_into_a_later_series(version, expected):
    grant = b"GRANT ROLE_ADMIN,%s,SYSTEM_USER ON *.* TO `SET_USER_ID`@`localhost`;;\n"
    assert current_privileges(grant % b"SET_USER_ID", Dialect(version)) == grant % expected


@pytest.mark.parametrize(("source_has", "resumes"), [("1-9", True), ("1-10", False)])
def test_resumed_cutover_fences_a_source_that_was_opened_again(tmp_path, monkeypatch, source_has, resumes):
    source = mock.Mock()
    source.one.return_value = {"read_only": 0, "super_read_only": 0}
    monkeypatch.setattr(run, "executed", lambda session, within: f"{UUID}:{source_has}")
    monkeypatch.setattr(run.xa, "prepared", lambda session, within: ())
    monkeypatch.setattr(run, "channel", mock.Mock())
    file, restored = CheckpointFile(str(tmp_path / "into")), {"gtid_executed": f"{UUID}:1-9", run.CUT_OVER: True}
    file.write(Checkpoint("id", "ledger", MIGRATION, {}, 0.0, restored=restored))
    migration = SimpleNamespace(
        into=file.into, connect=lambda: contextlib.nullcontext(source), sessions=lambda: contextlib.nullcontext([None])
    )
    with contextlib.nullcontext() if resumes else pytest.raises(HaError, match="takes writes again"):
        run.cut_over(migration, "id")
    last = "SET PERSIST super_read_only = ON" if resumes else "SET GLOBAL read_only = OFF"
    assert source.execute.call_args == mock.call(last, within=run.WITHIN)
    assert run.channel.detach.called == resumes
