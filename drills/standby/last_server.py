"""The cases of ``last_server``."""

from __future__ import annotations

import re
import time
from collections.abc import Iterator
from functools import partial

from drills.core import manual
from drills.core.checks import Check
from drills.standby.stage import LOAD, OPERATOR, Stage, commits_since, eventually, expect
from harness.manager import APPLICATION_HOST, CONTROL_HOST, Manager
from harness.writer import Writer

_SECTION = "Only one server is left"
_PROMOTED_AT = (
    "SELECT UNIX_TIMESTAMP(MIN(written_at)) FROM lossless_ha.term WHERE term = (SELECT MAX(term) FROM lossless_ha.term)"
)
_FOLLOWS_WITHIN = 3.0


def _run_alone(stage: Stage, survivor: str, writer: Writer) -> Iterator[Check]:
    command = manual.playbook(_SECTION, server=survivor, name=OPERATOR)
    refused = stage.playbooks.attempt(*command)
    yield expect("refused", refused.status and "primary_alive" in refused.output, f"see {refused.log.name}")
    primary = stage.servers.primary()
    for name in sorted(set(stage.servers.names) - {survivor}, key=lambda name: name == primary):
        stage.hosts.inject(name, "host_gone")
    done = stage.playbooks.run(*command)
    seconds, record = commits_since(writer, done.began)[0]["ended_wall"] - done.began, stage.record(survivor)
    yield expect("promoted", record == (0, "unproven"), f"k and proof {record}; writes after {seconds:.1f} s")
    yield expect("repeated", not stage.playbooks.run(*command).report["failover"]["changed"], "a second run")
    status = stage.hosts.run(CONTROL_HOST, "mysql-ha", "status", check=False)
    (stage.directory / "status.txt").write_text(status)
    yield expect("critical", "CRITICAL" in status and "RPO 0 is suspended" in status, "see status.txt")


def _begin(stage: Stage) -> tuple[str, list[str], Writer]:
    primary = stage.servers.primary()
    Manager(stage.cluster).ready(primary)
    writer = stage.start(partial(Writer, stage.cluster.access, load=LOAD))
    return primary, [name for name in stage.servers.names if name != primary], writer


def primary_survives(stage: Stage) -> Iterator[Check]:
    primary, replicas, writer = _begin(stage)
    yield from _run_alone(stage, primary, writer)
    stage.hosts.run(primary, "systemctl", "restart", "mysql")
    yield expect("restarted", commits_since(writer, time.time()), "without an operator")
    stage.hosts.heal(replicas[0], "host_gone")
    yield eventually("semi_sync", lambda: [] if stage.record(primary)[0] else ["k is 0"], 60)
    stage.hosts.heal(None, "host_gone")
    yield eventually("whole", partial(stage.not_whole, stage.servers.names))
    Manager(stage.cluster).ready(primary)
    stage.hosts.inject(primary, "host_gone")
    commits_since(writer, time.time())
    successor = stage.primary_among(replicas)
    yield expect("failover", stage.record(successor) == (1, "proven"), f"to {successor}")
    yield stage.check_rows(successor)


def replica_survives(stage: Stage) -> Iterator[Check]:
    """It lacks acknowledged rows. The others return, and at first reach only each other."""
    old, (survivor, *others), writer = _begin(stage)
    stage.hosts.inject(survivor, "replication_cut")
    yield from _run_alone(stage, survivor, writer)
    stage.hosts.heal(None, "host_gone")
    offline = partial(stage.hosts.sql, old, "SELECT @@offline_mode")
    yield eventually("fenced", lambda: [] if offline() == "1" else [f"{old} is not fenced"], 90)
    stage.hosts.heal(survivor, "replication_cut")
    yield eventually("returned", lambda: [] if offline() == "0" else [f"{old} has not restarted"])
    yield from _give_up(stage, survivor, [old, *others])


def both_sides_reachable(stage: Stage) -> Iterator[Check]:
    """The old primary keeps a replica and its lease. Only the application host reaches both sides."""
    old, (survivor, *others), by_vip = _begin(stage)
    reach, prefix = stage.cluster.access, stage.hosts.network_of(APPLICATION_HOST)
    by_proxy = stage.start(partial(Writer, reach, prefix=prefix, load=LOAD, endpoint=reach.haproxy_writer))
    old_uuid = stage.hosts.sql(old, "SELECT @@server_uuid")
    stage.hosts.inject(survivor, "replication_cut")
    for name in (old, *others):
        stage.hosts.inject(name, "cut", {"peer": CONTROL_HOST})
    stage.playbooks.run(*manual.playbook(_SECTION, server=survivor, name=OPERATOR))
    promoted_at = float(stage.hosts.sql(survivor, _PROMOTED_AT))
    for route, writer in (("HAProxy", by_proxy), ("the VIP", by_vip)):
        commits = commits_since(writer, promoted_at + _FOLLOWS_WITHIN)
        late = [line for line in commits if line["server_uuid"] == old_uuid]
        yield expect("one_route", not late, f"{len(late)} of {len(commits)} commits through {route} went to {old}")
    forced = [each["new_primary"] for each in Manager(stage.cluster).history() if each["trigger"] == "forced"]
    yield expect("promoted", forced[:1] == [survivor], "the history has the forced promotion")
    stage.hosts.heal()
    yield eventually(
        "returned",
        lambda: [] if stage.hosts.sql(old, "SELECT @@super_read_only AND NOT @@offline_mode") == "1" else [old],
        90,
    )
    yield from _give_up(stage, survivor, [old, *others])


def _give_up(stage: Stage, survivor: str, returned: list[str]) -> Iterator[Check]:
    files = []
    for name in returned:
        refusal = stage.playbooks.attempt(*manual.playbook(_SECTION, 2, server=name)).output
        gtids, archive = re.search(r"refusing to discard (\S+):", refusal), re.search(r"rows in (/[^\s,]+)", refusal)
        yield expect("kept", gtids and archive, f"on {name}")
        if gtids and archive:
            files.append((name, f"{archive[1]}/rows.jsonl"))
            stage.playbooks.run(*manual.playbook(_SECTION, 3, server=name, gtids=gtids[1]))
    yield eventually("whole", partial(stage.not_whole, stage.servers.names))
    yield stage.check_rows(survivor, stage.reported_rows(files))


CASES = {
    "primary_survives": primary_survives,
    "replica_survives": replica_survives,
    "both_sides_reachable": both_sides_reachable,
}
