# SPDX-License-Identifier: GPL-3.0-or-later
"""The layout planner's answers, advice and report. ``test_layout_failover.py`` compares it with the real failover."""

from __future__ import annotations

import dataclasses
import itertools
from typing import Any

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import Member
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology import durability, places
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology import layout as planner
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology.layout_advice import advise, smallest_change
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology.layout_report import plan_layout

from .layouts import layout, loss, members

ZONES_111 = "one/a one/b one/c"
ZONES_221 = "one/a one/a one/b one/b one/c"
ZONES_222 = "one/a one/a one/b one/b one/c one/c"
CITIES_41 = "one/a one/a one/b one/b two/a"
CITIES_22 = "one/a one/b two/a two/a"
CITIES_221 = "one/a one/b two/a two/b three/a"
TIMES = [
    {"between": ["one"], "rtt": 2},
    {"between": ["two"], "rtt": 3},
    {"between": ["one", "two"], "rtt": 25},
    {"between": ["one", "three"], "rtt": 40},
    {"between": ["two", "three"], "rtt": 30},
]


def commit(planned: planner.Layout, primary: int = 0) -> tuple[str, float | None]:
    found = planner.commit_cost(planned, planned.members[primary], planned.voters, planned.waits_for)
    return places.DISTANCES[found.distance], found.milliseconds


def answer(found: planner.Loss) -> tuple[Any, ...]:
    return (found.data_safe, found.writes, *found.causes)


# --- the standard layouts --------------------------------------------------------------------------------------------
@pytest.mark.parametrize(
    ("servers", "k", "n", "stopped", "waits_for"),
    [
        (ZONES_111, 1, 2, 2, "between zones"),
        (ZONES_221, 2, 4, 3, "between zones"),
        (ZONES_222, 2, 5, 4, "between zones"),
        (CITIES_41, 2, 4, 3, "between zones"),
        (CITIES_22, 2, 3, 2, "between cities"),
        (CITIES_221, 2, 4, 3, "between cities"),
    ],
)
def test_quorum_and_commit_cost(servers: str, k: int, n: int, stopped: int, waits_for: str) -> None:
    planned = layout(servers, k)
    assert (len(planned.voters) - 1, durability.freeze_required(n, k)) == (n, stopped)
    assert commit(planned) == (waits_for, None)


@pytest.mark.parametrize(
    ("servers", "k", "level", "n_afterwards"),
    [(ZONES_111, 1, "zone", 1), (ZONES_221, 2, "zone", 2), (ZONES_222, 2, "zone", 3), (CITIES_221, 2, "city", 2)],
)
def test_three_places_survive_every_loss_from_every_primary(
    servers: str, k: int, level: str, n_afterwards: int
) -> None:
    planned = layout(servers, k)
    for narrower in durability.LEVELS[: durability.LEVELS.index(level) + 1]:
        found = planner.losses(planned, narrower)
        assert {x.primary for x in found} == {m.name for m in planned.members}
        for each in found:
            own = each.primary in [m.name for m in each.place.members]
            assert answer(each) == (True, "failover" if own else "continue")
        assert advise(planned, narrower) == []
    first = planner.losses(planned, level)[0]
    assert (first.k, first.reserve) == (k, n_afterwards - k)


def test_two_servers_and_a_witness_survive_the_loss_of_any_of_three_places() -> None:
    planned = layout("one/a two/a three/a:witness", 1)
    found = planner.losses(planned, "city")
    assert {x.primary for x in found} == {"db1", "db2"}
    for each in found:
        own = each.primary in [m.name for m in each.place.members]
        assert answer(each) == (True, "failover" if own else "continue")


def test_witness_does_not_make_up_for_two_servers_in_one_place() -> None:
    planned = layout("one/a one/b two/a:witness three/a:witness", 2)
    assert answer(loss(planned, "city one"))[1:] == ("blocked", "no_database")


def test_two_cities_with_one_remote_server() -> None:
    planned = layout(CITIES_41, 2, round_trips=TIMES[:1] + TIMES[2:3])
    assert commit(planned) == ("between zones", 2)
    zone = loss(planned, "zone one/a")
    assert answer(zone) == (True, "failover") and zone.commit == planner.Commit("db5", 3, 25)
    assert answer(loss(planned, "city one")) == (False, "blocked", "no_quorum")
    assert answer(loss(planned, "zone one/b")) == answer(loss(planned, "city two")) == (True, "continue")
    assert answer(loss(planned, "city one", "db5")) == (True, "blocked", "too_few_replicas")


def test_two_equal_cities() -> None:
    planned, lowering = layout(CITIES_22, 2), layout(CITIES_22, 2, lower_k="to_remaining")
    assert answer(loss(planned, "zone one/a")) == (True, "failover")
    assert answer(loss(planned, "zone one/b")) == (True, "continue")
    for primary, own, other in (("db1", "city one", "city two"), ("db3", "city two", "city one")):
        assert answer(loss(planned, own, primary)) == (True, "operator", "k_too_high")
        assert answer(loss(lowering, own, primary)) == (True, "failover") and loss(lowering, own, primary).k == 1
        for each in (planned, lowering):
            assert answer(loss(each, other, primary)) == (True, "blocked", "too_few_replicas")
    assert "continue_alone" in plan_layout("ledger", planned, ())["notes"][-1]
    assert "Do not set lower_k" in plan_layout("ledger", lowering, ())["notes"][-1]


def test_three_cities_wait_for_the_nearest_other_city_and_after_a_loss_for_the_farthest() -> None:
    planned = layout(CITIES_221, 2, round_trips=TIMES)
    assert [commit(planned, primary)[1] for primary in range(5)] == [25, 25, 25, 25, 30]
    assert loss(planned, "city two").commit == planner.Commit("db5", 3, 40)
    assert loss(planned, "city one").commit.milliseconds == 30
    assert loss(planned, "host db1").commit.milliseconds == 25, "db2 is elected, in the same city"


def test_cost_after_a_failover_follows_the_election() -> None:
    *others, far = members(CITIES_221)
    by_priority = (*others, dataclasses.replace(far, priority=101))
    by_zone = (*others, dataclasses.replace(far, zone="z"))
    for servers, options, milliseconds in (
        (by_priority, {}, 30),
        (by_priority, {"other_city": "approve"}, 25),
        (by_zone, {"preferred_zone": "z"}, 30),
    ):
        assert loss(layout(servers, 2, round_trips=TIMES, **options), "host db1").commit.milliseconds == milliseconds


# --- layouts from public reports -------------------------------------------------------------------------------------
def test_only_semi_sync_replica_is_in_another_city() -> None:
    """github.com/openark/orchestrator/issues/1137: writes stopped when that replica failed."""
    planned = layout("one/a one/a:read two/a two/a:read")
    assert answer(loss(planned, "host db3")) == (True, "blocked", "too_few_replicas")
    assert advise(planned, "city") == ["Add a server in city <new city 1>."]


def test_third_server_is_only_for_backups() -> None:
    """github.com/openark/orchestrator/issues/1360: the third server must never be promoted."""
    assert answer(loss(layout("/ / /:read"), "host db1")) == (True, "blocked", "too_few_replicas")
    assert advise(layout("/ / /:never"), "host") == []


def test_two_semi_sync_replicas_with_k_2() -> None:
    """github.com/percona/orchestrator/issues/100: a new primary waits for more replicas than it has."""
    planned = layout("/ / / /:read", 2)
    assert answer(loss(planned, "host db1")) == (True, "operator", "k_too_high")
    assert answer(loss(planned, "host db2")) == (True, "blocked", "too_few_replicas")
    assert advise(planned, "host") == ["Add a server on a host of its own."]


# --- roles, managers and groups --------------------------------------------------------------------------------------
@pytest.mark.parametrize("k", [1, 2, 3])
def test_data_safety_agrees_with_the_check_of_mysql_ha_survive(k: int) -> None:
    for cities in itertools.product("xy", repeat=4):
        planned = layout(" ".join(f"{city}/a" for city in ("x", *cities)), k)
        statement = durability.assess_durability(planned.members[0], planned.members[1:], k)
        assert loss(planned, "city x").data_safe == statement.level("city").survived


def test_names_of_places_ignore_case_and_zones_belong_to_their_city() -> None:
    planned = layout("Oslo/A oslo/a Bergen/a")
    assert [(p.name, len(p.members)) for p in planner.places_of(planned, "zone")] == [("Oslo/A", 2), ("Bergen/a", 1)]


def test_servers_with_one_address_fail_together() -> None:
    first, second, third = members("/ / /")
    planned = layout((first, dataclasses.replace(second, host=first.host), third))
    assert answer(loss(planned, "host db1")) == (False, "blocked", "no_quorum")
    assert advise(planned, "host") == ["Move db2 to a host of its own."]


def test_only_promotable_servers_are_primaries_or_candidates() -> None:
    planned = layout("one/a two/a:never three/a:never one/b:read")
    assert [m.name for m in planned.primaries] == ["db1"]
    assert answer(loss(planned, "city one")) == (True, "operator", "no_candidate")
    assert answer(loss(layout(ZONES_111, never=["db2", "db3"]), "host db1")) == (True, "operator", "no_candidate")


@pytest.mark.parametrize(
    ("managers", "level", "automatic", "advice"),
    [
        ([], "host", False, "Add hosts to the group mysql_manager"),
        ([{"name": "db1"}], "host", False, "Add a manager outside host db1."),
        ([{"name": "ha1", "host": "10.0.0.1"}], "host", False, "Add a manager outside host db1."),
        ([{"name": "ha1"}], "host", True, ""),
        ([{"name": "ha1"}, {"name": "ha2"}], "city", False, "Set mysql_ha_city for ha1, ha2"),
        ([{"name": "ha1", "city": "ONE"}], "city", False, "Add a manager outside city one."),
        ([{"name": "ha1", "city": "one"}], "zone", False, "Set mysql_ha_city and mysql_ha_zone for ha1"),
        ([{"name": "ha1", "city": "one", "zone": "z"}], "zone", True, ""),
        ([{"name": "ha1", "city": "one"}, {"name": "ha2", "city": "two"}], "city", True, ""),
        ([{"name": "ha1", "city": "four"}], "city", True, ""),
    ],
)
def test_a_failover_needs_a_surviving_manager(managers: list[Any], level: str, automatic: bool, advice: str) -> None:
    planned = layout(CITIES_221, 2, managers=managers)
    found = planner.losses(planned, level)[0]
    assert answer(found) == ((True, "failover") if automatic else (True, "operator", "no_manager"))
    assert [step[: len(advice)] for step in advise(planned, level)] == ([advice] if advice else [])
    assert loss(planned, "city one", "db3").writes == "continue"


def test_approval_is_needed_only_to_leave_the_city() -> None:
    planned = layout(CITIES_221, 2, other_city="approve")
    assert answer(loss(planned, "host db1")) == (True, "failover")
    assert answer(loss(planned, "city one")) == answer(loss(planned, "host db5", "db5"))
    assert answer(loss(planned, "city one")) == (True, "operator", "other_city")
    assert "other_city: approve" in advise(planned, "city")[0]


def test_innodb_cluster_needs_a_majority_and_no_manager() -> None:
    three = layout(CITIES_221, innodb_cluster=True, managers=[], round_trips=TIMES)
    assert commit(three) == ("between cities", 25)
    assert answer(loss(three, "city one")) == (True, "failover") and answer(loss(three, "city two")) == (
        True,
        "continue",
    )
    assert (loss(three, "city two").commit.milliseconds, loss(three, "city two").reserve) == (2, 1)
    two = layout(CITIES_22, innodb_cluster=True)
    assert answer(loss(two, "city one")) == answer(loss(two, "city two")) == (False, "blocked", "no_majority")
    assert advise(two, "city") == ["Add a server in city <new city 1>."]
    assert advise(layout("/", innodb_cluster=True), "host") == ["Add a server on a host of its own."] * 2


@pytest.mark.parametrize(
    ("servers", "options", "message"),
    [
        (ZONES_111, {"k": 3}, "k=3 with 2 semi-sync replicas"),
        (ZONES_111, {"k": 0}, "k=0 with 2"),
        ("/ /:read", {}, "k=1 with 0"),
        ("", {}, "the servers are missing"),
        ((Member("a", "a"), Member("a", "b")), {}, "the servers are a, a"),
        ("/:never /:never", {}, "every member is"),
        (ZONES_111, {"never": ["db9"]}, "not members: db9"),
        ("/ / /:never", {"innodb_cluster": True}, "db3 must not be promoted"),
        ("/ " * 10, {"innodb_cluster": True}, "at most 9"),
        ((Member("a", "a"), Member("b", "b", replication_delay=5)), {}, "must not acknowledge: b"),
        ((Member("a", "h", city="x"), Member("b", "h", city="y")), {}, "a and b have the address h"),
    ],
)
def test_undeployable_layout_is_refused(servers: Any, options: dict[str, Any], message: str) -> None:
    with pytest.raises(HaError, match=message) as refused:
        layout(servers, **options)
    assert refused.value.code == "layout_invalid" and refused.value.next_step


# --- round trips -----------------------------------------------------------------------------------------------------
@pytest.mark.parametrize(
    "rtt", [25, 25.0, "25", "25ms", "25 ms", " 25 MS ", "0.025s", ".025 s", "25000us", "25000 \xb5s"]
)
@pytest.mark.parametrize("between", [["one", "two"], ["TWO", " One"], ["one / a", "two/b"], ["b", "a"]])
def test_spellings_of_a_round_trip(between: list[str], rtt: Any) -> None:
    assert commit(layout("one/a two/b", round_trips=[{"between": between, "rtt": rtt}])) == ("between cities", 25)


def test_most_specific_round_trip_applies_and_the_fastest_replica_counts() -> None:
    times = [*TIMES, {"between": ["one/a", "three"], "rtt": 9}, {"between": ["one/b", "one/a"], "rtt": 50}]
    planned = layout(CITIES_221, round_trips=times)
    assert (commit(planned, 0), commit(planned, 1)) == (("between cities", 9), ("between cities", 25))


def test_missing_round_trip_is_not_guessed() -> None:
    assert commit(layout(CITIES_221, 2, round_trips=TIMES[:3])) == ("between cities", None)
    assert commit(layout(CITIES_221, 1, round_trips=TIMES[:1])) == ("between zones", 2)


@pytest.mark.parametrize(
    ("entries", "message"),
    [
        *(([(["one", "two"], rtt)], "between one and two is") for rtt in ("fast", -1, "25 m", "", True, "nan", "61s")),
        ([(["one", "tow"], 1)], "'tow', which is no city or zone.*Use one of: one, one/a"),
        ([(["a", "two"], 1)], "'a', which is a zone in several cities"),
        ([(["one", "two", "three"], 1)], "names 3 places"),
        ([([], 1)], "names 0 places"),
        ([(["one", "two"], 1), (["two", "one"], 2)], "is both 1 ms and 2 ms"),
    ],
)
def test_invalid_round_trip_is_refused(entries: list[Any], message: str) -> None:
    with pytest.raises(HaError, match=message) as refused:
        layout(CITIES_221, round_trips=[{"between": between, "rtt": rtt} for between, rtt in entries])
    assert refused.value.code == "round_trip_invalid"


# --- advice and report -----------------------------------------------------------------------------------------------
@pytest.mark.parametrize(
    ("servers", "k", "level", "steps"),
    [
        (CITIES_22, 2, "city", ["Add a server in city <new city 1>."]),
        (CITIES_41, 2, "city", ["Move db2 to city two.", "Move db4 to city <new city 1>."]),
        ("one/a one/a one/b", 1, "zone", ["Move db2 to zone one/<new zone 1>."]),
        (ZONES_221, 1, "zone", ["Set mysql_ha_wait_for_replica_count to 2."]),
        (f"{ZONES_222} one/c", 2, "zone", ["Make db7 a read replica (mysql_ha_acknowledges: false)."]),
        ("/ / /", 1, "zone", ["Set mysql_ha_zone on every host: servers without one count as being in the same zone."]),
    ],
)
def test_advice(servers: str, k: int, level: str, steps: list[str]) -> None:
    assert advise(layout(servers, k), level) == steps


@pytest.mark.parametrize("group", [False, True])
def test_advised_layout_is_valid_survives_and_keeps_its_copies(group: bool) -> None:
    kinds = ("x/a", "x/b", "y/a") if group else ("x/a", "x/b", "y/a", "y/a:never", "x/a:read")
    for size, k in itertools.product((1, 2, 3), (1,) if group else (1, 2, 3)):
        for others in itertools.combinations_with_replacement(kinds, size):
            if k > sum("read" not in other for other in others):
                continue
            planned = layout(" ".join(("x/a", *others)), k, innodb_cluster=group)
            change = smallest_change(planned, "city")
            assert change is not None, "two cities never suffice"
            advised = layout(change.layout.members, change.layout.k, innodb_cluster=group)
            assert all(x.automatic and x.data_safe for x in planner.losses(advised, "city")), others
            assert durability.guaranteed_copies(advised.k) >= durability.guaranteed_copies(k)


def test_shortfalls_are_those_of_the_requested_levels() -> None:
    planned = layout("one/a two/a three/a", 2)
    assert plan_layout("ledger", layout(ZONES_111), ("host", "zone"))["shortfalls"] == []
    assert plan_layout("ledger", planned, ("city",))["shortfalls"] == [
        "With db2 as the primary, the loss of city one stops writes: too few semi-sync replicas remain to acknowledge a"
        " commit. Add a server in city one. Add a server in city two. The playbook lossless.mysql_ha.layout lists every"
        " case."
    ]
    (risk,) = plan_layout("ledger", layout(CITIES_41, 2), ("host", "city"))["shortfalls"]
    assert risk.startswith("With db1 as the primary, the loss of city one may lose acknowledged transactions and")
