# SPDX-License-Identifier: GPL-3.0-or-later
"""Group steps on a server whose plugin is busy at the first attempt of every statement."""

from __future__ import annotations

from types import SimpleNamespace

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.group import effects, steps
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import StatementFailed


class Busy:
    def __init__(self):
        self.refused, self.done = None, []

    def query(self, sql, _values, within):
        if self.refused != sql:
            self.refused = sql
            raise StatementFailed("sql_error", "db1: This option cannot be set while ... is ongoing", errno=3724)
        self.done.append(sql)
        return []


@pytest.mark.parametrize(
    ("step", "last"),
    [
        # A failure here would leave the survivor offline, and the omitted members unmarked.
        (steps.ForceQuorum("db1", ("db1",), ()), "SET GLOBAL group_replication_force_members = ''"),
        (steps.Configure("db1", {"member_weight": "50"}), "SET PERSIST group_replication_member_weight = %s"),
    ],
)
def test_set_variable_is_retried_while_the_plugin_is_busy(monkeypatch, step, last):
    server = Busy()
    monkeypatch.setattr(effects, "_POLL_EVERY", 0)
    monkeypatch.setattr(effects.Effects, "_require_seed_has_everything", lambda *_asked: None)
    monkeypatch.setattr(effects.Effects, "_primary", lambda *_asked: server)
    seen = SimpleNamespace(nodes={"db1": SimpleNamespace(variables={"local_address": "db1:3306"})})
    effects.Effects(
        SimpleNamespace(session=lambda _name: server), None, seen, effects.ExecutionOptions(""), "", "run"
    ).do(step)
    assert server.done[-1] == last
