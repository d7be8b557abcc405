# SPDX-License-Identifier: GPL-3.0-or-later
"""Catch-up before promotion, and the election by city."""

from __future__ import annotations

import contextlib

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.plan import EMERGENCY, PLANNED, Request
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.report import Refused

from .runs import FILTER, after_crash, after_crash_with_one_ahead, boundaries, check, commit_on_all_writable, run
from .simulated import Cluster, Killed, one

FAILOVER = Request(EMERGENCY)
CITIES = {f"db{n}": {"city": city} for n, city in enumerate(["Berlin", "Bonn", " berlin", "Bonn", "Kiel"], 1)}


def sources(cluster):
    return {s.name: (s.source, s.receiver) for s in cluster.servers.values() if s.source}


def test_preferred_server_fetches_what_it_lacks(tmp_path):
    cluster = after_crash_with_one_ahead()
    report = run(cluster, FAILOVER, tmp_path)
    assert (report.new_primary, report.zero_loss) == ("db2", "proven")
    assert report.notes == [f"db2 fetched {cluster.servers['db1'].uuid}:3 from db3"]
    check(cluster, "db2")


def test_replica_that_filters_is_no_donor(tmp_path):
    cluster = after_crash_with_one_ahead()
    cluster.servers["db3"].settings.update(FILTER)
    with pytest.raises(Refused) as refused:
        run(cluster, FAILOVER, tmp_path)
    assert refused.value.code == "incomplete_data"


def test_server_that_cannot_fetch_is_passed_over(tmp_path):
    cluster = after_crash_with_one_ahead(5, 2)
    cluster.servers["db2"].locked_out = True
    report = run(cluster, FAILOVER, tmp_path)
    assert (report.new_primary, report.zero_loss) == ("db4", "proven")
    assert report.notes[0].startswith("db2: it cannot fetch from db4")
    check(cluster, "db4")


def test_unproven_failover_changes_no_source(tmp_path):
    cluster = Cluster(db2={"priority": 200})
    cluster.servers["db2"].receiver = "CONNECTING"
    cluster.now += 10
    cluster.commit("db1")
    cluster.kill("db1")
    executed = cluster.servers["db2"].executed
    with pytest.raises(Refused) as refused:
        run(cluster, FAILOVER, tmp_path)
    assert refused.value.code == "semi_sync_unobserved"
    assert (cluster.servers["db2"].source, cluster.servers["db2"].executed) == ("db1", executed)


def test_refusal_after_a_catch_up_restores_the_source(tmp_path):
    cluster = after_crash_with_one_ahead(4, 2)
    cluster.kill("db4")
    with pytest.raises(Refused) as refused:
        run(cluster, FAILOVER, tmp_path)
    assert refused.value.code == "too_few_acknowledgers_left"
    assert cluster.servers["db2"].executed == cluster.servers["db3"].executed
    assert sources(cluster)["db2"] == ("db1", "CONNECTING")


def test_killed_catch_up_is_undone_if_the_old_primary_returns(tmp_path):
    undone = 0
    for place in range(boundaries(after_crash_with_one_ahead, FAILOVER, tmp_path / "count")):
        cluster, directory = after_crash_with_one_ahead(), tmp_path / str(place)
        with pytest.raises(Killed):
            run(cluster, FAILOVER, directory, kill_at=place)
        if '"promote"' in "".join(path.read_text() for path in directory.rglob("*.jsonl")):
            break
        undone += cluster.servers["db2"].source == "db3"
        cluster.servers["db1"].mysqld = "running"
        with pytest.raises(Refused):
            run(cluster, FAILOVER, directory, adversary=commit_on_all_writable)
        assert sources(cluster) == dict.fromkeys(["db2", "db3"], ("db1", "ON"))
    assert undone


@pytest.mark.parametrize("victim", ["db2", "db4"])
def test_second_fault_during_a_catch_up_loses_nothing(tmp_path, victim):
    def make():
        return after_crash_with_one_ahead(5, 2)

    for place in range(boundaries(make, FAILOVER, tmp_path / "count")):
        cluster, steps = make(), iter(range(1000))

        def strike(world, steps=steps, place=place):
            if next(steps) == place:
                world.kill(victim)

        for _attempt in range(3):
            # The manager starts no further failover once a primary serves.
            if not any(cluster.term_of(s).primary_uuid == s.uuid for s in cluster.open_primaries()):
                with contextlib.suppress(HaError):
                    run(cluster, FAILOVER, tmp_path / str(place), adversary=strike)
        (primary,) = cluster.open_primaries()
        assert (cluster.lost(primary.name), cluster.term_of(primary).proof) == ([], "proven")


def test_server_in_the_same_city_is_preferred_although_it_is_behind(tmp_path):
    assert run(after_crash_with_one_ahead(5, 2, **CITIES), FAILOVER, tmp_path).new_primary == "db3"


def test_switchover_prefers_the_same_city(tmp_path):
    assert run(Cluster(5, 2, **CITIES), Request(PLANNED), tmp_path).new_primary == "db3"


@pytest.mark.parametrize(("stay", "promoted"), [(False, "db5"), (True, "db3")])
def test_priority_outranks_the_city_unless_leaving_it_needs_approval(tmp_path, stay, promoted):
    cluster = after_crash_with_one_ahead(5, 2, **{**CITIES, "db5": {"city": "Kiel", "priority": 200}})
    assert run(cluster, Request(EMERGENCY, stay_in_city=stay), tmp_path).new_primary == promoted


@pytest.mark.parametrize("lost", [True, False])
def test_leaving_the_city_is_refused_without_approval(tmp_path, lost):
    cluster = after_crash_with_one_ahead(5, 2, **{**CITIES, "db3": {"city": "Berlin", "never_promote": not lost}})
    if lost:
        cluster.kill("db3")
    with pytest.raises(Refused) as refused:
        run(cluster, Request(EMERGENCY, stay_in_city=True), tmp_path)
    assert refused.value.code == "other_city_needs_approval"
    assert run(cluster, FAILOVER, tmp_path).new_primary == "db4"


def after_crash_with_errant_db3(size, k):
    cluster = after_crash(size, k)
    errant = cluster.servers["db3"]
    errant.executed |= one(errant.uuid, 1)
    return cluster


def test_errant_replica_is_left_out_if_the_others_suffice(tmp_path):
    cluster = after_crash_with_errant_db3(5, 2)
    report = run(cluster, FAILOVER, tmp_path)
    assert (report.new_primary, report.zero_loss, list(report.errant)) == ("db2", "proven", ["db3"])
    assert cluster.lost("db2") == []
    assert sources(cluster)["db3"] == ("db1", "OFF")


def test_errant_replica_that_is_needed_is_found_before_any_replica_is_repointed(tmp_path):
    """In vitessio/vitess#21187, it is counted as a semi-sync replica of the new primary."""
    cluster = after_crash_with_errant_db3(3, 1)
    with pytest.raises(Refused) as refused:
        run(cluster, FAILOVER, tmp_path)
    assert refused.value.code == "diverged"
    assert {source for source, _receiver in sources(cluster).values()} == {"db1"}
