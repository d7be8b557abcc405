"""The cases, in order. Each starts with the cluster as the previous one left it."""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Mapping
from unittest import mock

from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.plan import EMERGENCY
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import EMPTY, GtidSet, union
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import ServerState
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology import lineage

from drills.core.checks import Check, check
from drills.read_replicas import judge
from drills.read_replicas.stage import DELAY, Stage, eventually, site
from harness import access
from harness.hosts import KILLED
from harness.manager import CONTROL_HOST, manager_paused

HEALTHY_WITHIN = 180.0
HELD, CUT, ISOLATED = "applier_held", "cut", "isolate_all"

Case = Callable[[Stage], list[Check]]


def _follows(stage: Stage, name: str, primary: str) -> Check:
    source, delay = stage.state(primary), DELAY if name == stage.delayed else 0
    return eventually(lambda: judge.follows(stage.state(name), source, delay), lambda found: found["holds"])


def _both_follow(stage: Stage, primary: str) -> list[Check]:
    return [_follows(stage, name, primary) for name in (stage.reader, stage.delayed)]


def _readers(stage: Stage, expected: list[str], when: str) -> Check:
    return judge.readers(eventually(stage.readers, lambda reached: reached == set(expected)), expected, when)


def _whole(stage: Stage) -> Check:
    seconds = stage.wait_until_healthy(HEALTHY_WITHIN)
    stage.manager.ready(stage.primary)
    return check("whole", [], f"after {seconds:.0f} s")


def roles(stage: Stage) -> list[Check]:
    """Turn two semi-sync replicas into a read replica and a delayed replica with the playbook ``site``."""
    with stage.roles_in_the_inventory():
        site(mysql_ha_wait_for_replica_count=1)
    checks = [_whole(stage), *_both_follow(stage, stage.primary)]
    return [*checks, _readers(stage, [*stage.acknowledgers, stage.reader], "healthy")]


def lag(stage: Stage) -> list[Check]:
    """Check that the reader endpoint skips a lagging replica and falls back to the primary."""
    primary, others = stage.primary, stage.acknowledgers
    stage.inject(HELD, stage.reader)
    checks = [_readers(stage, others, f"{stage.reader} lags")]
    stage.inject(HELD, *others)
    checks.append(_readers(stage, [primary], "every replica lags"))
    stage.heal(HELD, stage.reader, *others)
    return [*checks, _readers(stage, [*others, stage.reader], "caught up")]


def switchover(stage: Stage) -> list[Check]:
    """Check that both are re-pointed by a switchover, and that the delayed replica cannot be its target."""
    before, old = stage.state(stage.delayed), stage.primary
    refused = stage.manager.ask("switchover", stage.cluster.access.cluster, "--to", stage.delayed, "--by", "a drill")
    wrong = [] if refused.get("code") == "not_an_acknowledger" and stage.primary == old else [json.dumps(refused)]
    checks = [check("not_promoted", wrong, "a switchover to it is refused")]
    done = stage.manager.switchover()
    if done.get("outcome") != "promoted":
        return [*checks, check("round", [f"the switchover failed: {json.dumps(done)}"], "")]
    checks += [_whole(stage), *_both_follow(stage, stage.primary), judge.kept(before, stage.state(stage.delayed))]
    shown = stage.manager.status()["members"][stage.delayed]
    calm = shown["replication_delay_s"] == DELAY and not shown["lag_s"] and shown["applies_nothing_s"] is None
    return [*checks, check("no_alarm", [] if calm else [json.dumps(shown)], f"delayed by {DELAY} s, no lag beyond")]


def failover(stage: Stage) -> list[Check]:
    """Check that a failover re-points the delayed replica, and that the unreachable read replica re-points itself."""
    old, before = stage.cluster.primary(), stage.state(stage.delayed)
    stage.inject(ISOLATED, stage.reader)
    # Under load either could be ahead by chance: that is the next case.
    stage.cluster.hosts.inject(old.name, CUT, {"peer": stage.delayed})
    stage.over()
    stage.wait_for_writes(30.0)
    stage.inject(KILLED, old.name)
    new = stage.failed_over(old)
    last = next(entry for entry in stage.manager.history() if entry["trigger"] == "automatic")
    outcome = stage.manager.report(last).read_replicas
    expected = {stage.reader: "unreachable", stage.delayed: "follows"}
    checks = [check("follows", [] if outcome == expected else [f"the report says {outcome}"], f"reported: {outcome}")]
    stage.heal(ISOLATED, stage.reader)
    checks += [*_both_follow(stage, new), judge.kept(before, stage.state(stage.delayed))]
    stage.heal(CUT, old.name)
    stage.heal(KILLED, old.name)
    return [*checks, _whole(stage), _readers(stage, [*stage.acknowledgers, stage.reader], "after the failover")]


def _crash_with_both_ahead(stage: Stage) -> ServerState:
    """Crash the primary after its last commits reached only the read replicas. The manager must be paused."""
    old, acknowledgers = stage.cluster.primary(), stage.acknowledgers

    def both_are_ahead() -> bool:
        states = stage.cluster.observe()[0].states
        acknowledged = union(states[name].received for name in acknowledgers)
        return all(states[name].received - acknowledged for name in (stage.reader, stage.delayed))

    for name in acknowledgers:
        stage.cluster.hosts.inject(old.name, CUT, {"peer": name})
    eventually(both_are_ahead, bool, 10.0)
    stage.inject(KILLED, old.name)
    stage.heal(CUT, old.name)
    return old


def _set_aside(stage: Stage, old: ServerState, new: str) -> tuple[list[Check], dict[str, GtidSet]]:
    states = {name: stage.state(name) for name in (stage.reader, stage.delayed)}
    inherited = stage.state(new).executed
    errant = {name: (state.received - inherited).of([old.server_uuid]) for name, state in states.items()}
    checks = [judge.stopped(state, errant[name]) for name, state in states.items()]
    fit = [m.name for m in stage.cluster.access.members if m.name not in (old.name, new, *states)]
    return [*checks, _readers(stage, fit, "both are ahead")], errant


def _rejoin(stage: Stage, name: str, errant: GtidSet) -> Check:
    with stage.roles_in_the_inventory():
        output = access.play("lossless.mysql_ha.rejoin", mysql_ha_returning=name)
    directories = set(re.findall(r"/var/lib/lossless-mysql-ha/archive/[\w.-]+", output))
    manifests = [json.loads(stage.run(name, "cat", f"{directory}/manifest.json")) for directory in directories]
    return judge.archived(stage.state(name), errant, union(GtidSet.parse(each["found"]) for each in manifests))


def ahead(stage: Stage) -> list[Check]:
    """Rejoin both after they were ahead of the new primary: the read replica is cloned, the delayed one is not."""
    with manager_paused(stage.cluster):
        old = _crash_with_both_ahead(stage)
    new = stage.failed_over(old)
    checks, errant = _set_aside(stage, old, new)
    stage.heal(KILLED, old.name)
    commands = [f"lossless.mysql_ha.rejoin -e mysql_ha_returning={name}" for name in errant]

    def unnamed() -> list[str]:
        status = " ".join(stage.cluster.hosts.run(CONTROL_HOST, "mysql-ha", "status", check=False).split())
        return [f"not shown: {command}" for command in commands if command not in status]

    checks.append(check("named", eventually(unnamed, lambda missing: not missing), "; ".join(commands)))
    before = stage.state(stage.delayed)
    checks += [_rejoin(stage, name, gtids) for name, gtids in errant.items()]
    checks += [*_both_follow(stage, new), _whole(stage)]
    wanted = before.received - errant[stage.delayed]
    after = eventually(lambda: stage.state(stage.delayed), lambda state: wanted <= state.received)
    wrong = [] if after.executed == before.executed and wanted <= after.received else ["its data or backlog changed"]
    checks.append(check("kept", wrong, "it was not cloned, and has received its backlog again"))
    return [*checks, _readers(stage, [*stage.acknowledgers, stage.reader], "after the rejoin")]


def ahead_unchecked(stage: Stage) -> list[Check]:
    """Mutant: the failover re-points read replicas without comparing what they have."""
    with manager_paused(stage.cluster):
        old = _crash_with_both_ahead(stage)
        with mock.patch.object(lineage, "ahead", lambda *_arguments: EMPTY):
            stage.cluster.fail_over(EMERGENCY)
        return _set_aside(stage, old, stage.failed_over(old))[0]


CASES: Mapping[str, Case] = {"roles": roles, "lag": lag, "switchover": switchover, "failover": failover, "ahead": ahead}
MUTANTS: Mapping[str, Mapping[str, Case]] = {"ahead_unchecked": {"roles": roles, "ahead": ahead_unchecked}}
