# SPDX-License-Identifier: GPL-3.0-or-later
"""Timelines: a restore gives exactly the state that the cluster had, or is refused."""

from __future__ import annotations

import dataclasses
import json
import random
import re

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup import index, retention, timeline
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.catalogue import DAY, catalogue
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.coverage import current_backups
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.stream.admission import Admission
from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog.events import Gtid
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import EMPTY, GtidSet
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.ui import backup_timelines, terminal
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.ui import timeline as page
from ansible_collections.lossless.mysql_ha.plugins.module_utils.refusal import Reason
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore.plan import RestoreSpec
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore.prediction import cut_off
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore.request import Request
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore.target import Before, Newest, Through
from ansible_collections.lossless.mysql_ha.plugins.module_utils.verification import run as verification
from ansible_collections.lossless.mysql_ha.tests.unit.backup.forks import START, Cluster, Commit, at, gtids


class RolledBack(Cluster):
    """``kept`` is before the fork, ``discarded`` after it, and ``new`` on the second timeline."""

    def __init__(self, **options):
        super().__init__()
        self.kept = self.commit()
        self.base = self.state
        self.discarded = self.commit()
        self.late_backup = self.back_up()
        self.old_primary = self.primary
        self.rebuild(self.base, **options)
        self.began = self.now - 10
        self.new = self.commit()


def covers(cluster, moment):
    return any(span.start <= moment <= span.end for span in catalogue(cluster.contents, 1, cluster.now).covered)


@pytest.mark.parametrize("by_hand", [False, True])
def test_target_selects_its_timeline(by_hand):
    cluster = RolledBack(by_hand=by_hand)
    old, new = cluster.end_of(1), cluster.state
    for target, number, expected in (
        (Newest(), 0, new),
        (Newest(), 1, old),
        (at(cluster.kept.at + 1), 0, cluster.base),
        (at(cluster.discarded.at), 0, old),
        (at(cluster.began + 1), 0, cluster.base),
        (at(cluster.new.at), 0, new),
        (Through(cluster.discarded.gtid), 0, old),
        (Before(cluster.discarded.gtid), 0, cluster.base),
        (Through(cluster.kept.gtid), 2, cluster.base),
        (Before(cluster.new.gtid), 0, cluster.base),
        (Through(cluster.new.gtid), 0, new),
    ):
        assert cluster.restore(target, number) == expected, (target, number)
    assert timeline.current(cluster.contents) == 2
    assert (timeline.archived(cluster.contents, 1), timeline.archived(cluster.contents)) == (gtids(old), gtids(new))


def test_target_or_backup_of_another_timeline_is_refused_with_its_number():
    cluster = RolledBack()
    for target, number, backup, right in (
        (at(cluster.discarded.at), 2, "", 1),
        (at(cluster.new.at), 1, "", 2),
        (Through(cluster.discarded.gtid), 2, "", 1),
        (Before(cluster.new.gtid), 1, "", 2),
        (Newest(), 0, cluster.late_backup, 1),
    ):
        refused = cluster.plan(target, number, backup)
        assert (refused.code, refused.evidence["timeline"]) == ("timeline_mismatch", right)
        assert f"to {right}" in refused.next_step
        assert not isinstance(cluster.plan(target, right, backup), Reason)
    assert [cluster.plan(timeline=number).code for number in (3, -1)] == ["timeline_unknown"] * 2
    assert cluster.restore(at(cluster.kept.at), 2) == cluster.base


@pytest.mark.parametrize("complete", [True, False])
def test_outage_is_restorable_only_if_the_replaced_timeline_is_complete(complete):
    cluster = RolledBack(complete=complete)
    outage = cluster.began - 1
    found, gaps = cluster.restore(at(outage)), catalogue(cluster.contents, 1, cluster.now).gaps
    assert covers(cluster, outage) == complete
    if complete:
        assert (found, gaps, cluster.plan(timeline=1).ends_early) == (cluster.end_of(1), (), "")
        return
    why = "timeline 1 ended, and its last transactions may not have been archived"
    assert [(gap.end, gap.why) for gap in gaps] == [(cluster.began, why)]
    assert (found.evidence["before"], found.evidence["after"]) == (gaps[0].start, cluster.began)
    assert (found.code, why in found.message, cluster.plan(timeline=1).ends_early) == ("restore_unreachable", True, why)


def test_skipped_transaction_stays_skipped_and_backups_with_it_do_not_serve():
    cluster = Cluster()
    first, bad = next(iter(cluster.backups)), cluster.commit()
    cluster.back_up()
    cluster.commit()
    cluster.rebuild(tuple(each._replace(empty=each == bad) for each in cluster.state), skipped=bad.gtid.as_set())
    assert [full.name for full in current_backups(cluster.contents)] == [first]
    own = cluster.back_up()
    cluster.commit()
    cluster.rebuild(cluster.state)
    assert cluster.restore(backup=first) == cluster.restore(backup=own) == cluster.state
    assert bad in cluster.restore(timeline=1)


def test_base_known_only_from_a_backup_is_not_restored_from_an_older_one():
    cluster = Cluster()
    first = next(iter(cluster.backups))
    state = (*cluster.state, Commit(Gtid(cluster.primary, "", 2), cluster.now))
    cluster.back_up(state)
    assert timeline.archived(cluster.contents) == gtids(state)
    cluster.rebuild(state, complete=False)
    new = cluster.commit()
    assert cluster.restore(at(new.at)) == cluster.state
    assert cluster.restore(at(new.at), backup=first).code == "restore_unreachable"
    assert "from before timeline 2 are not in any archived file" in cluster.plan(backup=first).ends_early


def test_inherited_transaction_behind_a_discarded_one_is_reported():
    cluster = Cluster()
    first, start = next(iter(cluster.backups)), cluster.state
    cluster.commit()
    inherited = cluster.commit()
    cluster.back_up((*start, inherited))
    cluster.rebuild((*start, inherited))
    new = cluster.commit().gtid.as_set()
    found = cluster.plan(backup=first)
    assert cut_off(found, new, reached=False) == cut_off(found, new, reached=True) == inherited.gtid.as_set()
    assert cut_off(found, EMPTY, reached=True) == cut_off(cluster.plan(), new, reached=False) == EMPTY


def test_backup_belongs_to_a_timeline_by_its_transactions_not_only_its_time():
    cluster = Cluster()
    base, old_primary = cluster.state, cluster.primary
    cluster.commit()
    old = cluster.state
    cluster.rebuild(base)
    survivor, unknown_survivor = cluster.back_up(old, old_primary), cluster.back_up(old, "another")
    at_once = cluster.back_up()
    cluster.commit()
    found = {full.name: (full.timeline, full.serves) for full in catalogue(cluster.contents, 1, cluster.now).fulls}
    assert [found[name] for name in (survivor, unknown_survivor, at_once)] == [(1, (1,)), (1, (1,)), (2, (2,))]
    assert cluster.restore(backup=at_once) == cluster.state


def test_verification_never_chooses_a_backup_with_discarded_transactions(monkeypatch):
    cluster = RolledBack()
    monkeypatch.setattr(verification.repository_reader, "read_after_transfer", lambda _repository: cluster.contents)
    monkeypatch.setattr(verification.jobs, "paused", lambda _repository: None)
    request = verification.Request("/r", "c", "/copy", (), None, None, 1)
    assert verification._choose_backup(None, request).name == next(iter(cluster.backups))
    with pytest.raises(HaError, match="changes that a rollback discarded"):
        verification._choose_backup(None, dataclasses.replace(request, backup=cluster.late_backup))


def test_rebuild_by_hand_that_reuses_gtids_keeps_both_transactions_apart():
    cluster = Cluster()
    first, base = cluster.primary, cluster.state
    discarded = cluster.commit()
    cluster.fail_over()
    cluster.commit()
    old = cluster.state
    cluster.rebuild(base, by_hand=True, server_uuid=first)
    # The server wrote before the archiver connected, so the reused GTID does not count as lacking.
    epoch = cluster.entries.pop()
    cluster.entries.append(dataclasses.replace(epoch, alone=epoch.alone - discarded.gtid.as_set()))
    assert cluster.commit().gtid == discarded.gtid
    assert (cluster.restore(), cluster.restore(timeline=1)) == (cluster.state, old)
    assert cluster.restore(Through(discarded.gtid)).code == "timeline_ambiguous"
    assert cluster.restore(Through(discarded.gtid), 1)[-1] == discarded
    assert cluster.restore(Through(discarded.gtid), 2) == cluster.state


def test_failover_to_a_clone_is_no_timeline_even_after_retention():
    cluster = RolledBack()
    cluster.fail_over(unacknowledged=True)
    for _day in range(3):
        cluster.now += DAY
        cluster.commit()
        cluster.rotate()
        cluster.back_up()
    cluster.expire(retention.plan(cluster.contents, retention.Policy(fulls=1), cluster.now))
    assert len(cluster.files) == 1
    assert timeline.current(cluster.contents) == 2


def test_replaced_timeline_expires_after_keep_days_but_what_is_inherited_stays():
    cluster = Cluster()
    first = next(iter(cluster.backups))
    cluster.verify(first)
    cluster.commit()
    base = cluster.state
    for _file in range(2):
        cluster.commit()
        cluster.rotate()
    late = cluster.back_up()
    cluster.verify(late)
    last = cluster.commit()
    cluster.rebuild(base)
    for days, remains in ((1.9, True), (0.2, False)):
        cluster.now += days * DAY
        cluster.commit()
        cluster.rotate()
        cluster.expire(retention.plan(cluster.contents, retention.Policy(days=2), cluster.now))
        assert cluster.restore() == cluster.state
        assert list(cluster.backups) == [first, late][: 1 + remains]
        assert any(last in commits for commits in cluster.files.values()) == remains
        assert (cluster.restore(at(last.at + 1)) == cluster.end_of(1)) == covers(cluster, last.at + 1) == remains
        assert bool(cluster.plan(timeline=1).ends_early) != remains


def test_catalogue_lists_timelines_for_the_cli_and_the_page():
    cluster = RolledBack()
    data = json.loads(json.dumps(catalogue(cluster.contents, 1, cluster.now).as_json(), allow_nan=False))
    assert backup_timelines.rows(data) == [
        ("2 (current)", "1 as of 2026-01-21 12:53:52 UTC", "from 2026-01-21 12:54:54 UTC", "yes", "-"),
        ("1", "-", "until 2026-01-21 12:54:54 UTC", "from 2026-01-21 12:53:42 UTC", "1 transaction"),
    ]
    cli = terminal.backups({"c": {"backups": {"catalogue": data}}}, cluster.now, terminal.Styler(False), in_full=True)
    assert re.search(r"TIMELINE +ORIGIN.*\n  2 \(current\).*SOURCE +TIMELINES.* db2 +1  .* db2 +1, 2  ", cli, re.S)
    html = page.list_of_fulls({"backups": {"catalogue": data}}, cluster.now)
    assert all(text in html for text in ("<h2>Timelines</h2>", "<td>1 transaction</td>", "timelines: 1, 2<"))
    assert backup_timelines.rows(catalogue(Cluster().contents, 1, START).as_json()) == []
    assert len(backup_timelines.rows({"timelines": [None, {"number": "x", "covered": [1], "parent": 1e300}]})) == 2


A, B = (f"{letter * 8}-0000-0000-0000-000000000000" for letter in "ab")
FORKED = Admission().after(
    index.Timeline(2, 1, GtidSet.parse(f"{A}:1-5"), 1, 2, retired=(A,), discarded=GtidSet.parse(f"{A}:6-9"))
)


@pytest.mark.parametrize(
    ("admission", "server_uuid", "executed", "objection"),
    [
        (Admission(), A, "", ""),
        (FORKED, B, f"{A}:1-5,{B}:1", ""),
        (FORKED, A, f"{A}:1-5", "belongs to the cluster that was replaced"),
        (FORKED.having(GtidSet.parse(f"{A}:1-5,{B}:1")), A, f"{A}:1-5", "belongs to the cluster that was replaced"),
        (FORKED.having(GtidSet.parse(f"{A}:1-5,{B}:1")), A, f"{A}:1-5,{B}:1", ""),
        (FORKED, B, f"{A}:1-7", "has 2 transactions that timeline 2 discarded"),
        (FORKED, B, f"{A}:1-4", "lacks 1 transactions"),
        (FORKED.after(index.Epoch("2", B, "", index.START, 3)), B, f"{A}:1-7", ""),
        (FORKED.having(GtidSet.parse(f"{A}:7")), B, f"{A}:1-5:7", ""),
        (FORKED.after(index.Epoch("3", B, "", index.RESET, 3)), "replica", "", ""),
        (FORKED.after(index.Timeline(3, 1, GtidSet.parse(f"{A}:1-9"), 1, 2)), B, f"{A}:1-9", ""),
        (FORKED.after(index.Timeline(3, 2, GtidSet.parse(f"{A}:1-5"), 1, 2)), B, f"{A}:1-6", "timeline 3 discarded"),
    ],
)
def test_archiver_admits_only_servers_of_the_current_timeline(admission, server_uuid, executed, objection):
    found = admission.objection("db1", server_uuid, GtidSet.parse(executed))
    assert objection in found and bool(found) == bool(objection)


def test_copy_of_an_earlier_release_is_recognised_unless_a_timeline_is_named():
    stored = {"directory": "/r", "target": "Newest()", "backup": "", "without": []}
    assert Request("/r", "/c", RestoreSpec(Newest())).asked == stored
    assert Request("/r", "/c", RestoreSpec(Newest(), timeline=1)).asked != stored


# --- random histories ------------------------------------------------------------------------------------------------
WINDOW = 400.0


def rebuild_at_random(cluster, choose):
    """Restore a random past state, perhaps without one transaction, and rebuild the cluster from it."""
    moment, parent, state = choose.choice([each for each in cluster.states[1:] if each[0] > cluster.now - WINDOW])
    found = cluster.plan(at(moment))
    assert cluster.replay(found, at(moment)) == state
    if parent == cluster.timeline and state != cluster.state and choose.random() < 0.3:
        cluster.rebuild(state, by_hand=True)
        return False
    skipped = EMPTY
    if state[-1].gtid.as_set() - found.full.gtids and not state[-1].empty and choose.random() < 0.5:
        state, skipped = (*state[:-1], state[-1]._replace(empty=True)), state[-1].gtid.as_set()
    complete = choose.random() < 0.7
    cluster.rebuild(state, parent, skipped=skipped, complete=complete)
    return complete


@pytest.mark.parametrize(
    "seed", [pytest.param(seed, marks=() if seed < 12 or seed == 51 else pytest.mark.long) for seed in range(60)]
)
def test_every_past_state_is_restored_exactly_or_has_expired(seed):
    choose, cluster = random.Random(seed), Cluster()
    is_complete = {}
    cluster.commit()
    for _step in range(36):
        event = choose.choice(("commit", "commit", "commit", "rotate", "back_up", "fail_over", "rebuild", "expire"))
        if event == "fail_over":
            cluster.fail_over(unacknowledged=choose.random() < 0.5)
        elif event == "rebuild":
            replaced = cluster.timeline
            is_complete[replaced] = rebuild_at_random(cluster, choose)
        elif event == "expire":
            cluster.expire(retention.plan(cluster.contents, retention.Policy(days=WINDOW / DAY), cluster.now))
        else:
            getattr(cluster, event)()
    covered = catalogue(cluster.contents, 1, cluster.now).covered
    assert timeline.current(cluster.contents) == cluster.timeline
    assert cluster.restore() == cluster.state
    for moment, number, state in cluster.states[1:]:
        in_window, is_end = moment > cluster.now - WINDOW, state == cluster.end_of(number)
        # The instant at which a timeline starts also ends the one before it.
        for second in (moment if state[-1].at == moment else moment + 1, moment + 5):
            found = cluster.restore(at(second))
            assert any(span.start <= second <= span.end for span in covered) == (not isinstance(found, Reason))
            may_refuse = not in_window or (is_end and second > moment and not is_complete.get(number, True))
            assert found == state or (may_refuse and isinstance(found, Reason)), (second, number)
        if is_end and in_window:
            assert cluster.restore(timeline=number) == state
        if state[-1].at == moment:
            found = cluster.restore(Through(state[-1].gtid))
            assert found == state or isinstance(found, Reason)
