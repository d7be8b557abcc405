# SPDX-License-Identifier: GPL-3.0-or-later
"""Generated and written histories keep the guarantees, and end with a whole cluster."""

from __future__ import annotations

import dataclasses
import itertools
import os
import threading

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology import observe

from . import history
from .faults import Faults
from .keeper import ENDS_A_MEMBER
from .scenario import FAULTS, ROLES, Fault, generate, written
from .search import search

FIVE_IN_THREE_CITIES = "Ax Ay Bx By Cx"


def test_generated_histories() -> None:
    summary = search(range(30))
    assert not summary.failures, str(summary)
    assert sum(each.promotions for each in summary.outcomes) >= 10
    assert all(each.acknowledged for each in summary.outcomes)


@pytest.mark.long
@pytest.mark.timeout(12 * 3600)
@pytest.mark.parametrize("first", range(0, 100_000, 10_000))
def test_hundred_thousand_generated_histories(first: int) -> None:
    summary = search(range(first, first + 10_000), len(os.sched_getaffinity(0)))
    assert not summary.failures, str(summary)


@pytest.mark.parametrize("kind", ["isolate", "power_off"])
def test_city_of_the_primary_comes_back(kind: str) -> None:
    ended = history.run(written(FIVE_IN_THREE_CITIES, 2, Fault(kind, value="city", lasts=12)))
    assert (ended.failure, ended.promotions, ended.actions) == ("", 1, ()), ended.describe()


def test_another_city_comes_back_without_a_failover() -> None:
    ended = history.run(written(FIVE_IN_THREE_CITIES, 2, Fault("isolate", "db3", "city", lasts=6)))
    assert (ended.failure, ended.promotions, ended.actions) == ("", 0, ()), ended.describe()


def test_new_read_replica_follows_a_switchover() -> None:
    faults = (Fault("change_role", "db5", "read replica"), Fault("switch_over", "db2", after=5))
    ended = history.run(written(FIVE_IN_THREE_CITIES, 2, *faults))
    assert (ended.failure, ended.promotions, ended.actions) == ("", 1, ()), ended.describe()


def test_seed_replays_the_same_history() -> None:
    first, second = (history.run(generate(6)) for _each in range(2))
    assert first.promotions
    assert first.describe(full=True) == second.describe(full=True)


def test_generator_covers_every_size_role_and_fault() -> None:
    scenarios = [generate(seed) for seed in range(200)]
    members = [member for each in scenarios for member in each.members]
    assert {len(each.members) for each in scenarios} == {3, 4, 5, 6, 7}
    assert {each.k for each in scenarios} == {1, 2, 3, 4}
    assert {len(each.control_hosts) for each in scenarios} == {1, 2, 3}
    assert all(any(dataclasses.replace(m, **role) == m for m in members) for role in ROLES.values())
    assert {fault.kind for each in scenarios for fault in each.faults} == set(FAULTS) <= set(vars(Faults))


def test_interrupted_registration_of_an_old_primary_is_finished() -> None:
    before = (Fault("crash", lasts=3), Fault("slow_applier", after=4))
    for change in range(1, 40, 3):
        ended = history.run(written("Ax Ay Az", 1, *before, Fault("kill_runs", "", after=5, at_change=change)))
        assert not ended.failure, ended.describe()


@pytest.mark.parametrize(
    ("places", "k", "faults", "promotions"),
    [
        pytest.param(
            "Ax Ay Az",
            1,
            (Fault("slow_applier", "db2", lasts=9), Fault("slow_receiver", "db3", lasts=9), Fault("crash", lasts=12)),
            1,
            id="the replica that received most has applied least",  # openark/orchestrator#1312
        ),
        pytest.param(
            "Ax Bx Cx",
            1,
            (Fault("slow_applier", "db3", lasts=20), Fault("crash", lasts=12, after=3)),
            1,
            id="the only semi-sync replica of the new primary lags",  # vitessio/vitess#20578
        ),
        pytest.param(
            FIVE_IN_THREE_CITIES,
            2,
            (Fault("isolate", value="city", lasts=1),),
            0,
            id="a short interruption",  # patroni/patroni#2248
        ),
        pytest.param(
            "Ax Ay Bx By",
            2,
            (Fault("isolate", value="city", lasts=15),),
            0,
            id="two cities with a manager each are separated",  # openark/orchestrator#172
        ),
    ],
)
def test_reported_situation_needs_no_operator(places: str, k: int, faults: tuple[Fault, ...], promotions: int) -> None:
    ended = history.run(written(places, k, *faults))
    assert (ended.failure, ended.promotions, ended.actions) == ("", promotions, ()), ended.describe()


def test_lagging_replica_in_the_same_city_is_promoted() -> None:
    """As in openark/orchestrator#1299, where the failover fails because another region is further ahead."""
    faults = (Fault("slow_receiver", "db2", lasts=3), Fault("crash", lasts=12, after=2))
    ended = history.run(written(FIVE_IN_THREE_CITIES, 2, *faults))
    assert (ended.failure, ended.actions) == ("", ()), ended.describe()
    assert any("db2 is primary in term 2 (proven)" in event.text for event in ended.events), ended.describe()


@pytest.mark.parametrize("seconds_off", list(itertools.permutations((4, 12, 20))))
def test_cities_power_up_in_any_order(seconds_off: tuple[int, ...]) -> None:
    """As in patroni/patroni#2222, where only the last leader's return ends the outage."""
    cities = zip(("db1", "db3", "db5"), seconds_off, strict=True)
    faults = [Fault("power_off", name, "city", lasts=lasts, after=0.01) for name, lasts in cities]
    ended = history.run(written(FIVE_IN_THREE_CITIES, 2, *faults))
    assert (ended.failure, ended.actions) == ("", ()), ended.describe()


def test_read_replica_that_is_ahead_does_not_delay_the_failover() -> None:
    """It is near the primary, as in vitessio/vitess#20087. The status names the command that rejoins it."""
    slow = (Fault("slow_receiver", "db2", lasts=6, after=5), Fault("slow_receiver", "db3", lasts=6, after=0.1))
    faults = (Fault("change_role", "db4", "read replica"), *slow, Fault("crash", lasts=12))
    ended = history.run(written("Ax Bx Cx Ay", 1, *faults))
    assert (ended.failure, ended.promotions, ended.actions) == (
        "",
        1,
        ("repair", "rejoin -e mysql_ha_returning=db4"),
    ), ended.describe()


@pytest.mark.parametrize(
    ("places", "level"), [("Ax Bx By Bz", "city"), ("Ax Ay Az Aw", "host")], ids=["without its journal", "with it"]
)
def test_old_primary_that_a_switchover_may_have_demoted_stays_registered(places: str, level: str) -> None:
    faults = (Fault("switch_over", "db2"), Fault("isolate", "db1", value=level, lasts=14, after=5, at_change=14))
    ended = history.run(written(places, 2, *faults))
    assert (ended.failure, ended.promotions, ended.actions) == ("", 1, ()), ended.describe()
    assert any(event.text == "writes record 2.2: k=2 of db1, db3, db4" for event in ended.events), ended.describe()


def test_override_completes_a_promotion_whose_journal_is_on_another_host() -> None:
    """The manager with that journal returns later. Its proof is not the one on which the term began."""
    faults = (
        Fault("power_off", "db1", "host", lasts=30, after=3),
        Fault("kill_runs", lasts=25, after=8, at_change=15),
        Fault("override", value="control-B", after=12),
    )
    ended = history.run(written("Ax Ay Bz", 1, *faults))
    assert (ended.failure, ended.promotions, ended.actions) == ("", 1, ()), ended.describe()
    verdicts = {event.text for event in ended.events if "is primary in term 2" in event.text}
    assert verdicts == {"db2 is primary in term 2 (unproven)"}, ended.describe()


def test_old_primary_that_was_cut_off_during_a_switchover_rejoins() -> None:
    faults = (Fault("switch_over", "db2"), Fault("isolate", value="host", lasts=25, after=5, at_change=11))
    ended = history.run(written(FIVE_IN_THREE_CITIES, 2, *faults))
    assert (ended.failure, ended.promotions) == ("", 1), ended.describe()
    assert any(event.who == "keeper db1" and "missed the failover" in event.text for event in ended.events)


@pytest.mark.parametrize(
    ("kind", "server", "change"),
    [
        pytest.param("crash", "db2", 14, id="the target, when the old primary is demoted"),
        pytest.param("isolate", "db2", 16, id="the target, which keeps semi-sync enabled"),
        pytest.param("crash", "db1", 6, id="the old primary, when the target has left it"),
        pytest.param("crash", "db1", 12, id="the old primary, when both replicas have left it"),
    ],
)
def test_writes_resume_when_a_server_that_failed_during_a_switchover_with_k_2_is_back(
    kind: str, server: str, change: int
) -> None:
    faults = (Fault("switch_over", "db2"), Fault(kind, server, "host", lasts=8, after=5, at_change=change))
    ended = history.run(written("Ax Ay Az", 2, *faults))
    assert (ended.failure, ended.promotions, ended.actions) == ("", 0, ()), ended.describe()


def test_promotion_completes_when_its_only_semi_sync_replica_is_back() -> None:
    faults = (Fault("cut_replication", lasts=25), Fault("power_off", "db3", "host", lasts=25, after=5, at_change=16))
    ended = history.run(written("Ax Ay Az", 1, *faults))
    assert (ended.failure, ended.promotions, ended.actions) == ("", 1, ()), ended.describe()


@pytest.mark.parametrize(
    "seed",
    [
        pytest.param(5946, id="the primary is not in the inventory of a switchover"),
        pytest.param(7401, id="an unlocked replica is started during a failover"),
        pytest.param(4806, id="the elected server restarts while one replica is still with the old primary"),
        pytest.param(7354, id="the old primary returns after its replicas were re-pointed"),
        pytest.param(56197, id="a catch-up is undone after an interrupted promotion"),
        pytest.param(11898, id="the membership record changes while a switchover waits for the lock"),
        pytest.param(12584, id="one run of site replaces the only semi-sync replica"),
        pytest.param(58207, id="an earlier refusal is still shown while the primary is read-only"),
        pytest.param(13830, id="the target of a switchover commits and crashes before its record is acknowledged"),
        pytest.param(13327, id="both the old primary and the target of a switchover restart"),
        pytest.param(13475, id="the target of a switchover is writable, but another server is promoted"),
        pytest.param(13334, id="one replica needs a clone while two others have errant transactions"),
        pytest.param(14563, id="only a replica that does not acknowledge still receives from the primary"),
        pytest.param(60290, id="crash recovery commits a membership record that no replica has received"),
        pytest.param(15569, id="a failover is interrupted during the cooldown of the previous one"),
        pytest.param(62902, id="commits wait on the server of an interrupted promotion"),
        pytest.param(18066, id="a replica restarts while a membership record waits for its acknowledgement"),
        pytest.param(64385, id="a failover is killed during a catch-up, and the donor crashes"),
        pytest.param(69165, id="a member with errant transactions restarts between two full checks"),
        pytest.param(75256, id="a crashed primary reaches only the primary of an earlier term"),
        pytest.param(37325, id="site runs while a member that is to be delayed is unverified"),
        pytest.param(44050, id="a replica is cut off between two catch-ups, with the later primary as its source"),
        pytest.param(44873, id="an elected replica is cut off after its source was removed"),
        pytest.param(94396, id="a promotion is interrupted by a power failure, and its first resumption is refused"),
        pytest.param(479, id="a rewound server needs binlogs that the cloned primary lacks"),
        pytest.param(47455, id="site is killed after it has set a delay, and the inventory is reverted"),
        pytest.param(43741, id="the only replica that can acknowledge for a restarted primary has left the inventory"),
        pytest.param(1007352, id="site runs while the only database replica is out of service"),
        pytest.param(1001343, id="a switchover needs the old primary, whose account an interrupted site has locked"),
        pytest.param(1009604, id="a sidecar misses a failover, and then receives from the old primary"),
        pytest.param(1007886, id="only the manager is there to repair a sidecar that missed a failover"),
        pytest.param(4001072, id="a replica is re-pointed by one failover, and unreachable for the next"),
        pytest.param(8652, id="a failover elects the server to which a switchover has demoted the old primary"),
        pytest.param(2000300, id="site removes the sidecars, and one of them has outlived its server's data"),
        pytest.param(2000060, id="a server loses its data while site removes the sidecars"),
        pytest.param(1008607, id="a server becomes a read replica while its sidecar is down"),
        pytest.param(16592, id="a promotion is resumed while a replica has the elected server's waiting commits"),
        pytest.param(11317, id="a replica is deregistered while its rejoin service waits for an unreachable peer"),
        pytest.param(24223, id="an old primary wakes, and answers a commit that its successor has"),
        pytest.param(49883, id="a switchover demotes the old primary, which the next failover cannot reach"),
        pytest.param(33495, id="only the replica that a record registers receives that record"),
    ],
)
def test_rare_history(seed: int) -> None:
    ended = history.run(generate(seed))
    assert not ended.failure and all(event.text != ENDS_A_MEMBER for event in ended.events), ended.describe()


def test_replica_that_was_repointed_without_a_trace_is_ended_and_registered_without_an_operator() -> None:
    ended = history.run(generate(14522))
    assert not ended.failure and any(event.text == ENDS_A_MEMBER for event in ended.events), ended.describe()
    assert all(event.who != "operator" for event in ended.events), ended.describe()


def test_new_replica_does_not_acknowledge_its_own_registration_while_the_others_fail_over() -> None:
    faults = Fault("crash", lasts=0.5, after=0.12), Fault("isolate", value="city", lasts=25, after=2.98)
    ended = history.run(written("Cy Bx Cx By", 1, *faults))
    texts = [event.text for event in ended.events]
    assert not ended.failure and ENDS_A_MEMBER not in texts, ended.describe()
    assert {"writes record 2.3: k=1 of db1, db2, db4", "db2 is primary in term 3 (proven)"} <= set(texts)


def test_old_primary_that_crashed_during_a_switchover_rejoins_to_acknowledge_the_first_record() -> None:
    ended = history.run(generate(2001191))
    texts = [event.text for event in ended.events]
    assert not ended.failure and "replicating from db3 as a semi-sync replica" in texts, ended.describe()
    assert not any("writes_stalled" in text or "schema_damaged" in text for text in texts), ended.describe()


def test_site_does_not_take_a_running_failover_for_a_damaged_schema() -> None:
    ended = history.run(generate(1232))
    outcomes = [event.text for event in ended.events if event.who == "operator" and event.text.startswith("site: ")]
    assert not ended.failure and outcomes[0] == "site: done", ended.describe()


def test_removed_replica_is_needed_again_while_the_other_is_locked_out() -> None:
    scenario = generate(43741)
    faults = tuple(scenario.faults[index] for index in (0, 1, 2, 4))
    ended = history.run(dataclasses.replace(scenario, faults=faults))
    assert not ended.failure, ended.describe()
    assert any(event.text == "writes record 2.3: k=1 of db4, db5" for event in ended.events), ended.describe()


def test_thread_that_another_test_left_running_does_not_enter_virtual_time() -> None:
    done = threading.Event()

    def left_running() -> None:
        while not done.is_set():
            observe.time.sleep(0.001)
            observe.in_parallel({"nothing": lambda: None}, within=1)

    scenario = written(FIVE_IN_THREE_CITIES, 2, Fault("crash", lasts=3))
    alone = history.run(scenario)
    thread = threading.Thread(target=left_running, daemon=True)
    thread.start()
    try:
        assert history.run(scenario).describe(full=True) == alone.describe(full=True)
    finally:
        done.set()
        thread.join()
