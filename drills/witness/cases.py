"""The cases in which the primary or a witness fails. The manager acts alone."""

from __future__ import annotations

import time

from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import EMPTY
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology.proof import PROVEN

from drills.core.checks import Check, check
from drills.read_replicas.stage import eventually
from drills.unattended import judge
from drills.witness.stage import Stage
from harness.hosts import KILLED
from harness.manager import PROMOTED
from harness.witnesses import DIRECTORY

TITLES = {
    **judge.TITLES,
    "only": "Only a witness had some acknowledged transactions",
    "proven": "The failover proves that nothing is lost",
    "fetched": "The new primary fetched from a witness",
    "reported": "The manager reports the witness",
    "waits": "No server is promoted while a witness is down that may be alone to have a transaction",
    "stranger": "A witness that lost its files is not counted until it is registered again",
    "durable": "After each power cut the witness has every acknowledged transaction",
    "readable": "mysqlbinlog reads the witness's files",
    "full": "A witness whose disk is full says so",
    "blocked": "No commit is acknowledged while every witness that could is full",
    "round": "The case ran to completion",
}
HEALTHY_WITHIN = 120.0
PAUSE_BOUND = 2.0
REFUSES_FOR = 10.0
"""Seconds: several times what a failover takes."""


def only_has_it(stage: Stage) -> list[Check]:
    """The replicas' servers receive nothing, witnesses acknowledge, and then the primary dies."""
    with stage.replicas_cut_off():
        stage.write(300)
        observation, _diagnosis = stage.cluster.observe()
        only = observation.states[stage.first.name].executed
        for name in stage.databases:
            only -= observation.states[name].stored
        known = [entry["id"] for entry in stage.manager.history()]
        stage.inject(KILLED, stage.first.name)
        stage.over()
        checks = [check("only", [], f"{len(only)} transactions", seen=only != EMPTY), *_failover(stage, known, True)]
    return [*checks, _whole_again(stage)]


def lost(stage: Stage) -> list[Check]:
    """A witness dies; the primary dies too; the witness returns. Later a witness returns without its files."""
    name, began = stage.witness_hosts[0], time.time()
    with stage.witness_down(name):
        stage.write(300)
        checks = [judge.pause(stage.longest_pause(began), PAUSE_BOUND), _reported(stage, name)]
        known = [entry["id"] for entry in stage.manager.history()]
        stage.inject(KILLED, stage.first.name)
        time.sleep(REFUSES_FOR)
        writable = [each for each, state in stage.cluster.observe()[0].states.items() if state.writable]
        checks.append(check("waits", [f"{each} is writable" for each in writable], f"for {REFUSES_FOR:g} s"))
    stage.over()
    checks += [*_failover(stage, known, False), _whole_again(stage)]

    name = name if name != stage.primary else stage.replicas[0]
    before = stage.witness(stage.cluster.observe()[0], name).server_uuid
    with stage.witness_down(name):
        stage.run(name, "find", DIRECTORY, "-mindepth", "1", "-delete")
    after = stage.witness(stage.cluster.observe()[0], name).server_uuid
    stage.playbooks.run("site")
    stage.wait_until_healthy(HEALTHY_WITHIN)
    term = stage.cluster.primary().term
    registered = {uuid for m in (term.acknowledgers if term else ()) for uuid in (m.server_uuid, m.sidecar_uuid)}
    wrong = ["it kept its identity"] * (before == after) + ["site did not register it"] * (after not in registered)
    return [*checks, check("stranger", wrong, f"{before} became {after}, which site registered")]


def _failover(stage: Stage, known: list[str], fetches: bool) -> list[Check]:
    stage.wait_for_failover(stage.first.server_uuid)
    checks = [judge.writes(stage.wait_for_writes(HEALTHY_WITHIN))]
    report = stage.manager.report([each for each in stage.manager.since(known) if each["outcome"] == PROMOTED][-1])
    checks.append(check("proven", [report.zero_loss] * (report.zero_loss != PROVEN), f"on {report.new_primary}"))
    notes = [note for note in report.notes if " fetched " in note]
    return checks + [check("fetched", [], "; ".join(notes), seen=bool(notes))] * fetches


def _reported(stage: Stage, name: str) -> Check:
    def reasons() -> list[str]:
        failover = stage.manager.status()["failover"]
        return [reason for reason in (*failover["obstacles"], *failover["risks"]) if name in reason]

    found = eventually(reasons, bool, 20.0)
    return check("reported", [], "; ".join(found), seen=bool(found))


def _whole_again(stage: Stage) -> Check:
    stage.heal(KILLED, stage.first.name)
    return judge.whole(stage.wait_until_healthy(HEALTHY_WITHIN))
