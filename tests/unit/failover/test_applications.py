# SPDX-License-Identifier: GPL-3.0-or-later
"""Long writers, the warm-up and the drain in a switchover."""

from __future__ import annotations

import math

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.plan import PLANNED, Request
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.run import Procedure
from ansible_collections.lossless.mysql_ha.plugins.module_utils.files.journal import Journal

from .runs import check
from .simulated import Cluster, LiveEffects

WRITER = {"thread": 7, "user": "shop", "host": "10.0.0.5:4711", "seconds": 90, "rows_modified": 12}
NAMED = "shop@10.0.0.5:4711 (session 7, 90 s, 12 rows changed)"


class WithKeepers(LiveEffects):
    def __init__(self, writes_for=0.0, answers=True):
        super().__init__(Cluster())
        self.writes_until, self.answers, self.steps, self.reply = self.cluster.now + writes_for, answers, [], {}

    def long_writers(self, name, older_than):
        return [WRITER] if self.cluster.now < self.writes_until else []

    def end_session(self, name, session):
        self.writes_until = self.cluster.now + 20  # its rollback
        return "ended"

    def cached_indexes(self, name):
        return [{"index": "PRIMARY"}]

    def keeper_reply(self, name):
        return self.reply

    def ask_keeper(self, name, request):
        assert self.cluster.servers["db1"].writable
        self.steps.append((name, request and request["step"]))
        if request and self.answers:
            self.reply = {"id": request["id"], "note": ""}

    def switch(self, tmp_path, **options):
        request = Request(PLANNED, primary="db2", **options)
        report = Procedure(self, self.cluster.members, request, Journal(str(tmp_path), "a", "b")).run()
        check(self.cluster, "db2")
        return report


@pytest.mark.parametrize(("policy", "writes_for"), [("refuse", 10), ("wait", 200)])
def test_a_long_writer_is_named_before_any_client_is_affected(tmp_path, policy, writes_for):
    effects = WithKeepers(writes_for)
    with pytest.raises(HaError) as refused:
        effects.switch(tmp_path, long_writers=policy)
    assert refused.value.code == "long_transactions" and NAMED in refused.value.message and not effects.steps


@pytest.mark.parametrize(
    ("policy", "writes_for", "notes"), [("wait", 60, []), ("end", math.inf, [f"db1: killed {NAMED}"])]
)
def test_a_switchover_waits_for_the_commit_or_the_rollback_of_a_long_writer(tmp_path, policy, writes_for, notes):
    effects = WithKeepers(writes_for)
    assert effects.switch(tmp_path, long_writers=policy).notes == notes and effects.cluster.now >= effects.writes_until
    assert effects.steps == [("db2", "warm"), ("db1", "prepare"), ("db1", "drain")]


def test_a_writer_that_begins_during_the_warm_up_is_not_ended_unasked(tmp_path):
    effects = WithKeepers()
    effects.long_writers = lambda *_arguments: [WRITER] if effects.steps else []
    with pytest.raises(HaError, match="long_transactions"):
        effects.switch(tmp_path)
    assert effects.steps == [("db2", "warm")] and effects.cluster.commit("db1")


def test_silent_keepers_cause_only_notes(tmp_path):
    notes = WithKeepers(answers=False).switch(tmp_path).notes
    assert notes == ["db2: its keeper did not warm in time", "db1: its keeper did not prepare in time"]


def test_a_rollback_admits_the_clients_again(tmp_path):
    def fail(*_arguments):
        raise HaError("writes_not_blocked", "a lock")

    effects = WithKeepers()
    effects.close_writes = fail
    with pytest.raises(HaError, match="writes_not_blocked"):
        effects.switch(tmp_path, warm_up_timeout=0)
    assert effects.steps == [("db1", "prepare"), ("db1", "drain"), ("db1", None)]
