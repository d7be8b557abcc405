# SPDX-License-Identifier: GPL-3.0-or-later
"""The next step in single states. ``simulation/test_advice.py`` shows that following it works."""

from __future__ import annotations

import dataclasses

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.advice import steps
from ansible_collections.lossless.mysql_ha.plugins.module_utils.advice.incident import Context, Incident, Stall
from ansible_collections.lossless.mysql_ha.plugins.module_utils.advice.plan import advise
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication.situation import ServerFacts, Situation
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import OFF, ON, Applier, HostReport
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology.withdrawal import Withdrawal
from ansible_collections.lossless.mysql_ha.tests.unit.topology.situations import (
    gtids,
    healthy,
    primary,
    receiver,
    replaced,
    replica,
    term,
    uuid,
)

T = term(3, 1)
FACTS = ServerFacts(
    own_schema=True,
    replication_accounts={f"lossless_repl_{number}": False for number in (1, 2, 3)},
    dump_users=("lossless_repl_2", "lossless_repl_3"),
)


def db(number, state=ON, **changes):
    return replica(T, number, receiver=receiver(user=f"lossless_repl_{number}", state=state), **changes)


def advice(*states, facts=FACTS, stall=None, **more):
    seen = replaced(healthy(T), db(2), db(3), *states)
    return advise(Incident(Context("lab", stall=stall), Situation(seen, dict.fromkeys(seen.states, facts)), **more))


def command(found):
    return found.steps[0].command.removeprefix("ansible-playbook -i inventory lossless.mysql_ha.")


def test_healthy_cluster_needs_nothing():
    assert advice().steps == ()


def test_stopped_replica_is_converged():
    assert command(advice(db(3, OFF))) == "site --limit mysql_control"


@pytest.mark.parametrize("changes", [{"source_enabled": False}, {"timeout_ms": 1000}])
def test_weakened_semi_sync_is_converged(changes):
    weakened = primary(T, semi_sync=dataclasses.replace(primary(T).semi_sync, **changes))
    assert command(advice(weakened)) == "site --limit mysql_control"


def test_damaged_schema_is_converged_after_the_import():
    found = advice(schema_damage=("a dump",))
    assert command(found) == "site --limit mysql_control" and "Let a running import finish" in found.text


def test_errant_replica_is_rejoined():
    assert command(advice(db(3, OFF, executed=gtids("1:1-100,3:1")))) == "rejoin -e mysql_ha_returning=db3"


def test_failed_appliers_need_consent_and_show_no_row():
    error = (
        "Worker 1 failed executing transaction 'a:7' at source log binlog.000002, end_log_pos 450; Could not execute"
        " Write_rows event on table shop.orders; Duplicate entry 'secret' for key 'orders.PRIMARY', Error_code: 1062;"
    )
    failed = (db(number, applier=Applier(OFF, error_number=1062, error=error)) for number in (2, 3))
    found = advice(*failed, facts=dataclasses.replace(FACTS, applier_error=error))
    assert command(found) == "rebuild -e mysql_ha_rebuild=db2,db3" and not found.steps[0].is_automatic
    assert "secret" not in found.text


def test_withdrawn_proof_of_a_lost_server_needs_consent():
    lost = Withdrawal("db9", uuid(9), 1, f"{uuid(9)}:7-9", "/archive/a", "2 were acknowledged")
    found = advice(facts=dataclasses.replace(FACTS, withdrawals=(lost,)))
    assert command(found) == f"rejoin -e mysql_ha_returning=db9 -e mysql_ha_given_up={lost.gtids}"
    assert not found.steps[0].is_automatic


def test_host_is_waited_for_only_while_it_says_that_it_is_rejoining():
    found = advice(db(3, OFF, host_report=HostReport(rejoining="reading", rejoining_for=5)))
    assert found.steps[0].action == steps.WAIT and found.activity["db3"].startswith("has been rejoining for 5")
    found = advice(db(3, OFF, host_report=HostReport(gave_up="no peer")))
    assert found.steps[0].action == steps.CONVERGE
    assert found.activity == {"db3": "has stopped rejoining by itself: no peer"}


def test_clone_is_waited_for():
    found = advice(db(3, OFF), clones={"db3": "db2, 43 %"})
    assert found.text == "db3 is being cloned from db2, 43 %. Wait for that to end."


def test_stalled_primary_is_replaced():
    assert command(advice(stall=Stall("its disk hangs"))) == "failover -e mysql_ha_replace_primary=db1"


def test_primary_that_commits_but_has_no_route_is_switched_over():
    assert command(advice(stall=Stall("the write port is closed", commits=True))) == "switchover"


@pytest.mark.parametrize(
    ("stall", "action"), [(Stall("a lock", "KILL 42"), steps.FIX), (Stall("DDL", is_progressing=True), steps.WAIT)]
)
def test_stall_that_can_end_otherwise_has_the_failover_only_as_an_alternative(stall, action):
    found = advice(stall=stall)
    assert (found.steps[0].action, found.otherwise.action, found.is_outage) == (action, steps.FAILOVER, True)


def test_stopped_keeper_is_started():
    found = advice(keepers={"db1": None, "db2": (), "db3": ()})
    assert (found.steps[0].unit, found.steps[0].members) == (steps.KEEPER, ("db1",))
