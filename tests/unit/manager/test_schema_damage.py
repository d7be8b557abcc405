# SPDX-License-Identifier: GPL-3.0-or-later
"""The manager names a damaged schema lossless_ha, and never shows a stopped applier as replicating."""

from __future__ import annotations

import dataclasses

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager import readiness, verdict
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.sample import PollFailure, Sample
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.ui import member_status, severity
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import FAILED, Member, TermRow

TERM = TermRow(5, 3, "a", (Member("db1", "h", server_uuid="a"), Member("db2", "h", server_uuid="b")), 1)
PRIMARY = Sample("db1", 0, 0, "a", True, term=TERM, source_enabled=True, beat_sequence=1)
REPLICA = Sample("db2", 0, 0, "b", False, term=TERM, receiver="ON", source_uuid="a", beat_sequence=1)
change = dataclasses.replace


def watch(*ticks):
    state = verdict.ClusterState()
    for answers in ((PRIMARY, REPLICA), *ticks):
        state = verdict.record_tick(state, verdict.Tick(0, 0, {each.name: each for each in answers}))
    return state


@pytest.mark.parametrize(
    ("answer", "words"),
    [
        (change(PRIMARY, term=None), "dropped or emptied"),
        (PollFailure("db1", 0, 0, FAILED, "", 1146), "dropped or emptied"),
        (change(PRIMARY, term=change(TERM, revision=4)), "went back"),
        (change(PRIMARY, term=change(TERM, term=1, primary_uuid="b")), "went back from term 3"),
    ],
)
def test_damage_is_named_until_a_higher_term_begins(answer, words):
    found = verdict.judge(watch((answer, REPLICA)), verdict.Timing())
    assert (found.verdict, found.primary) == ("degraded" if isinstance(answer, Sample) else "unknown", "db1")
    assert words in found.reasons[0]
    repaired = change(PRIMARY, term=change(TERM, term=4, revision=4))
    assert not watch((answer, REPLICA), (repaired, REPLICA)).damage.findings


def test_record_that_the_primary_is_still_committing_is_no_damage():
    ahead = change(REPLICA, term=change(TERM, revision=6))
    assert not watch((PRIMARY, ahead), (PRIMARY, ahead)).damage.findings


def test_stopped_applier_is_not_shown_as_replicating_without_lag():
    state = watch((PRIMARY, change(REPLICA, applier_stopped=True)))
    assert readiness.lag_of(state, "db1", "db2") is None
    assert member_status.link({"receiver": "ON", "applier_stopped": True}, {})[1] == "applier stopped"


def test_status_has_the_cause():
    found = severity.assess("bank", {"verdict": "healthy", "schema_damage": ["a dump"]}, 0)
    assert (found.level, found.why) == (severity.PERSON, ("a dump.",))
