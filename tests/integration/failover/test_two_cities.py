# SPDX-License-Identifier: GPL-3.0-or-later
"""``mode: continue_alone`` on four real servers in two cities, with k=2."""

from __future__ import annotations

import dataclasses
from concurrent.futures import ThreadPoolExecutor

import pytest
from waiting import eventually

pytestmark = pytest.mark.long
CITIES = {"s1": "Berlin", "s2": "Berlin", "s3": "Bonn", "s4": "Bonn"}


@pytest.fixture
def cities(lossless):
    cluster, failover = lossless(4, k=2)
    cluster.placed = tuple(dataclasses.replace(m, city=CITIES[m.name]) for m in cluster.members())
    cluster.converge(members=cluster.placed, k=2)
    cluster.servers[0].sql("CREATE DATABASE d", "CREATE TABLE d.t (id INT PRIMARY KEY)")
    members = [each.as_member(city=CITIES[each.name]) for each in cluster.servers]
    return cluster, lambda **options: failover(mode="continue_alone", members=members, **options)


def test_city_of_the_primary_releases_its_commits_and_the_other_returns(cities):
    cluster, alone = cities
    s1, s2, s3, s4 = cluster.servers
    assert alone(city="Berlin", decided_by="Ada")["code"] == "city_not_lost"
    assert alone(city="Kiel", decided_by="Ada")["code"] == "unknown_city"
    assert alone(city="Berlin")["code"] == "decided_by_nobody"
    s3.kill()
    s4.kill()
    with ThreadPoolExecutor(1) as pool:
        waiting = pool.submit(s1.sql, "INSERT INTO d.t VALUES (1)")
        eventually(lambda: s1.status("Rpl_semi_sync_source_wait_sessions") != "0")
        assert alone(city="berlin", decided_by="Ada", check=True)["changed"] and not waiting.done()
        done = alone(city="berlin", decided_by="Ada")
        assert (done.get("new_primary"), done.get("n"), done.get("k")) == ("s1", 1, 1), done
        waiting.result(30)
    assert s1.status("Rpl_semi_sync_source_no_tx") == "0"
    assert not alone(city="berlin", decided_by="Ada")["changed"]

    s3.start()
    s4.start()
    back = cluster.converge(members=cluster.placed, k=2).after.term
    assert (back.n, back.k) == (3, 2)
    eventually(lambda: all(each.value("COUNT(*) FROM d.t") == 1 for each in (s2, s3, s4)))


def test_other_city_takes_over_with_a_proof(cities):
    cluster, alone = cities
    s1, s2, s3, _s4 = cluster.servers
    s1.sql("INSERT INTO d.t VALUES (1)")
    s1.kill()
    s2.kill()
    done = alone(city="Bonn", decided_by="Ada")
    assert (done.get("zero_loss"), done.get("n"), done.get("k")) == ("proven", 1, 1), done
    s3.catches_up(next(each for each in cluster.servers if each.name == done["new_primary"]))
    assert s3.value("COUNT(*) FROM d.t") == 1
    assert s3.value("reason FROM lossless_ha.term ORDER BY revision DESC LIMIT 1").endswith("decided by Ada")
