# SPDX-License-Identifier: GPL-3.0-or-later
"""Which hosts a cluster restore may wipe, when it resumes, and how it numbers and reports the new cluster."""

from __future__ import annotations

import dataclasses
import json
import random

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.recovery import plan, summary
from ansible_collections.lossless.mysql_ha.plugins.module_utils.recovery.model import (
    FINISHED,
    REGISTERED,
    SEEDED,
    STARTED,
    Checkpoint,
    HostState,
    Order,
)
from ansible_collections.lossless.mysql_ha.tests.unit.topology.situations import gtids, member, uuid

ORDER = Order("ledger", "ledger", {"target": "Newest()"})
CONFIRMED = dataclasses.replace(ORDER, confirm="ledger")
BASE = str(gtids("1:1-50"))


def empty(number, **changes):
    return dataclasses.replace(HostState(f"db{number}", f"10.0.0.{number}"), **changes)


def old(number, **changes):
    values = {"cluster": "ledger", "has_files": True, "running": True, "has_tables": True, "term": 4, "revision": 9}
    return empty(number, **values | {"server_uuid": uuid(number), "gtids": str(gtids("1:1-100"))} | changes)


def cloned(number, **changes):
    return old(number, **{"server_uuid": uuid(10 + number), "gtids": BASE, "run_id": "first"} | changes)


def earlier(phase, **changes):
    members = {} if phase == STARTED else {f"db{number}": uuid(10 + number) for number in (1, 2)}
    found = Checkpoint("first", "ledger", "ledger", ORDER.asked, 1.0, phase, restored={"gtid_executed": BASE})
    return dataclasses.replace(found, members=members, **changes)


def decide(order, hosts, previous=None):
    found = plan.decide(order, hosts, previous, run_id="second", now=2.0)
    return found, [each.code for each in plan.objections(order, found)]


def test_empty_hosts_need_no_confirmation():
    found, codes = decide(ORDER, [empty(1), empty(2, has_files=True, running=True)])
    assert (codes, found.overwritten, found.wiped) == ([], (), ("db1", "db2"))


@pytest.mark.parametrize(
    "host",
    [old(1), old(1, running=False, gtids="", has_tables=False), old(1, gtids=""), old(1, has_tables=False)],
    ids=["running", "unreadable", "tables without GTIDs", "GTIDs without tables"],
)
@pytest.mark.parametrize("confirm", ["", "yes", "Ledger", "staging"])
def test_data_is_overwritten_only_if_the_cluster_is_named(host, confirm):
    assert decide(dataclasses.replace(ORDER, confirm=confirm), [host, empty(2)])[1] == ["restore_unconfirmed"]
    assert decide(CONFIRMED, [host, empty(2)])[1] == []


def test_no_confirmation_covers_the_host_of_another_cluster():
    assert decide(CONFIRMED, [old(1, cluster="billing"), empty(2)])[1] == ["host_of_another_cluster"]
    assert decide(ORDER, [empty(1, cluster="billing")])[1] == []


def test_running_servers_are_not_replaced_by_a_latest_state_that_ends_at_a_gap():
    live, lost = decide(CONFIRMED, [old(1)])[0], decide(CONFIRMED, [old(1, running=False)])[0]
    assert [each.code for each in plan.gap_objections(live, "purged")] == ["restore_unreachable"]
    assert not [*plan.gap_objections(live, ""), *plan.gap_objections(lost, "purged")]


def test_resumed_restore_keeps_finished_clones_and_wipes_the_rest_without_confirmation():
    hosts = [cloned(1), cloned(2, running=False), empty(3, run_id="first", has_files=True)]
    found, codes = decide(ORDER, hosts, earlier(STARTED))
    assert (codes, found.checkpoint.run_id, found.wiped) == ([], "first", ("db2", "db3"))


def test_host_of_an_abandoned_restore_that_has_served_since_needs_confirmation():
    served = cloned(1, gtids=str(gtids("1:1-50,11:1")))
    assert decide(ORDER, [served], earlier(STARTED))[1] == ["restore_unconfirmed"]


@pytest.mark.parametrize("phase", [SEEDED, REGISTERED, FINISHED])
def test_same_command_never_wipes_a_seeded_cluster(phase):
    hosts = [cloned(1, gtids=str(gtids("1:1-50,11:1-9")), writable=True), empty(2)]
    found, codes = decide(CONFIRMED, hosts, earlier(phase))
    assert (codes, found.wiped, found.checkpoint) == ([], (), earlier(phase))


def test_again_starts_over_once():
    order = dataclasses.replace(CONFIRMED, again="first")
    found, _codes = decide(order, [cloned(1), cloned(2)], earlier(FINISHED))
    assert (found.checkpoint.run_id, found.wiped) == ("second", ("db1", "db2"))
    done = dataclasses.replace(found.checkpoint, phase=FINISHED, members={"db1": uuid(21)})
    assert decide(order, [cloned(1, server_uuid=uuid(21))], done)[0].wiped == ()


def test_second_total_loss_starts_a_new_restore():
    found, codes = decide(ORDER, [empty(1, run_id="first"), empty(2, run_id="first")], earlier(FINISHED))
    assert (codes, found.resumed, found.wiped) == ([], False, ("db1", "db2"))


def test_reopened_cluster_does_not_resume_with_a_stale_donor():
    found, _codes = decide(CONFIRMED, [old(1, writable=True), old(2)], earlier(STARTED, complete=True))
    assert (found.resumed, found.checkpoint.restored, found.checkpoint.complete) == (False, {}, False)


def test_what_is_known_of_wiped_servers_outlives_a_change_of_target():
    previous = earlier(STARTED, retired=[uuid(1)], term=7, revision=12, complete=True)
    other = dataclasses.replace(ORDER, asked={"target": "Moment(at=1)"})
    found, codes = decide(other, [cloned(1)], previous)
    kept = found.checkpoint
    assert (codes, found.wiped) == ([], ("db1",))
    assert (kept.run_id, kept.retired, kept.term, kept.revision, kept.complete) == ("second", [uuid(1)], 7, 12, True)


def test_unreachable_members_are_retired_too():
    host = old(1, peers=[{"name": "db3", "host": "10.0.0.3", "port": 3306, "server_uuid": uuid(3)}])
    assert decide(CONFIRMED, [host])[0].checkpoint.retired == [uuid(1), uuid(3)]


def test_checkpoint_survives_json_and_keys_of_a_later_release():
    stored = json.loads(json.dumps(dataclasses.asdict(earlier(SEEDED))))
    assert decide(ORDER, [cloned(1)], Checkpoint.of(stored | {"later": 1}))[0].resumed


@pytest.mark.parametrize(
    ("hosts", "source"),
    [
        ([old(1, primary=True), old(2, gtids=str(gtids("1:1-100,2:1")))], "db1"),
        ([old(1, primary=True, revision=8), old(2, gtids=str(gtids("1:1-100,2:1")))], "db2"),
        ([old(1, running=False), old(2, gtids=str(gtids("1:1-7"))), old(3)], "db3"),
        ([old(1, running=False)], None),
    ],
    ids=["primary", "demoted primary", "most advanced replica", "none"],
)
def test_binlog_source(hosts, source):
    assert getattr(plan.binlog_source(hosts), "name", None) == source


def test_first_primary_is_promotable():
    members = [member(1, acknowledges=False), member(2, never_promote=True), member(3), member(4, priority=200)]
    assert [plan.first_primary(members, name) for name in ("", "db1", "db2", "db3")] == ["db4", "db4", "db4", "db3"]


@pytest.mark.parametrize("count", range(1, 10))
def test_clone_rounds_use_each_donor_once_and_only_after_it_has_the_data(count):
    names, finished = [f"db{number}" for number in range(count)], {""}
    rounds = plan.clone_rounds(names)
    for each in rounds:
        assert len(set(each.values())) == len(each)
        assert set(each.values()) <= finished
        finished |= set(each)
    assert (finished, len(rounds)) == ({"", *names}, count.bit_length())


@pytest.mark.parametrize("seed", range(20))
def test_first_term_exceeds_every_term_of_every_earlier_timeline(seed):
    chance, ranges = random.Random(seed), {1: (1, 40)}
    for number in range(2, 9):
        parent = chance.choice(list(ranges))
        first = plan.first_number(chance.randint(*ranges[parent]), 0, number - parent)
        assert first > max(last for _first, last in ranges.values())
        ranges[number] = first, first + chance.randrange(5000)


def test_incompatible_host_is_refused_with_the_value_to_set():
    host = old(1, version="8.0.33", variables={"lower_case_table_names": "0"})
    found = list(plan.incompatibilities(host, "8.4.2", {"lower_case_table_names": "1", "innodb_page_size": "8192"}))
    assert [each.code for each in found] == ["versions_differ", "restore_settings_differ"]
    assert found[1].evidence["needed"] == {"lower_case_table_names": "1"}
    assert not list(plan.incompatibilities(empty(1), "8.4.2", {"lower_case_table_names": "1"}))


@pytest.mark.parametrize(
    ("complete", "discarded", "seconds", "sentence"),
    [
        (True, "", 0, "RPO: 0. Every committed"),
        (False, "", 40, "RPO: at most 40 s. Every archived"),
        (True, str(gtids("1:51-60")), 40, "RPO: 40 s. 10 transactions were discarded"),
        (False, str(gtids("1:51-60")), 40, "RPO: at most 40 s. 10 transactions were discarded"),
    ],
)
def test_rpo_is_zero_only_if_the_fenced_primary_was_archived_and_nothing_discarded(
    complete, discarded, seconds, sentence
):
    restored = {"backup": "b", "timeline": 1, "gtid_executed": BASE, "moment": "then", "discarded": discarded}
    checkpoint = earlier(REGISTERED, complete=complete, restored=restored | {"state_at": 60, "writes_until": 100})
    report = summary.result(checkpoint, serving_at=301.0)
    assert (report["rpo_seconds"], report["rto_seconds"]) == (seconds, 300)
    assert list(summary.outcome(report))[1].startswith(sentence)
    assert report["parent"] == 1
    assert summary.result(dataclasses.replace(checkpoint, source_cluster="other"), serving_at=301.0)["parent"] == 0


def test_stopped_server_with_unarchived_transactions_is_named():
    stopped, archived = old(1, running=False), gtids("1:1-90")
    assert "db1 has transactions that are not archived" in next(summary.unarchived([stopped], archived))
    assert not list(summary.unarchived([stopped, old(2)], archived))
