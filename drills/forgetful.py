"""The primary dies while one replica alone has its last commits, and that replica then restarts or forgets them."""

from __future__ import annotations

import contextlib
import dataclasses
import functools
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any

from drills.core import service_mutant
from drills.core.checks import Check, check
from drills.core.rounds import run_case, write_report
from drills.unattended.stage import GONE, wait_until_healthy
from harness import manager
from harness.cluster import Cluster
from harness.hosts import KILLED, Hosts
from harness.manager import CONTROL_HOST, Manager
from lab.process import wait_until

NAME = "forgetful_replica"
DESCRIPTION = "The only replica with the last commits restarts or forgets them: a true proof, or no promotion"
TITLES = {
    "outcome": "An intact replica counts in the failover, and one that has forgotten does not",
    "rows": "Every acknowledged row is on the primary",
    "whole": "The cluster is healthy again without an operator, and could fail over",
    "round": "The round ran to completion",
}
MUTANTS = {
    # The claim kept is granted from settings alone.
    "trusts_settings": service_mutant.Mutant(
        NAME, "rows", manager.UNIT, "topology/proof.py", "if observed and not _unsafe(", "if not _unsafe("
    )
}
DISCARDED, MISSING = "transactions_discarded", "committed_transactions_missing"
_TABLE = "lossless_drill.forgetful"
_ROWS = "1 2 3 4 5"
_CHECKPOINT = "/var/lib/lossless-mysql-ha/received/checkpoint.json"
_WITHIN = 180


@dataclasses.dataclass(frozen=True)
class Scene:
    """``ahead`` has rows 3 to 5 in ``relay_log``, behind ``offset``. ``checkpoint``: its keeper's, from before."""

    hosts: Hosts
    ahead: str
    behind: Sequence[str]
    relay_log: str
    offset: int
    checkpoint: str

    def reboot(self, *names: str) -> None:
        for name in names:
            self.hosts.inject(name, GONE)
        for name in names:
            self.hosts.heal(name, GONE)

    def crash_and_edit(self, script: str) -> None:
        """Kill mysqld, run a script with the relay log as $0, the offset as $1 and the checkpoint as $2, and start."""
        self.hosts.kill(self.ahead)
        self.hosts.run(self.ahead, "sh", "-ec", script, self.relay_log, str(self.offset), self.checkpoint)
        self.hosts.heal(self.ahead, KILLED)


@dataclasses.dataclass(frozen=True)
class Case:
    """``refusal``: the expected code, or empty for a proven failover. ``xa``: rows 1 and 2 use one XA identifier.

    ``watched``: the manager sees the last commits. Otherwise only the replica's own evidence can prevent the loss.
    """

    fault: Callable[[Scene], object]
    refusal: str = ""
    xa: bool = False
    watched: bool = False


def _statements(text: str) -> Callable[[Scene], object]:
    return lambda scene: scene.hosts.sql(scene.ahead, f"STOP REPLICA; {text}; START REPLICA")


def _edit(script: str) -> Callable[[Scene], object]:
    return lambda scene: scene.crash_and_edit(script)


_CUT = 'truncate -s "$1" "$0"'
CASES: Mapping[str, Case] = {
    "reset_replica": Case(_statements("RESET REPLICA"), DISCARDED),
    "reboot": Case(lambda scene: scene.reboot(scene.ahead)),
    "change_source": Case(_statements("CHANGE REPLICATION SOURCE TO SOURCE_CONNECT_RETRY = 1"), DISCARDED),
    "reused_xid": Case(lambda scene: scene.reboot(scene.ahead), xa=True),
    "damaged": Case(_edit('printf damage | dd of="$0" bs=1 seek=$(($1 + 30)) conv=notrunc'), DISCARDED),
    "all_reboot": Case(lambda scene: scene.reboot(scene.ahead, *scene.behind)),
    "truncated": Case(_edit(_CUT), DISCARDED),
    "snapshot": Case(
        _edit(f'{_CUT}; printf %s "$2" >{_CHECKPOINT}; systemctl restart lossless-mysql-ha-keeper'),
        MISSING,
        watched=True,
    ),
}


def _wait(holds: Callable[[], bool], what: str) -> None:
    wait_until(holds, deadline=_WITHIN, what=what, hint="see mysql-ha status", every=0.5)


def _set_scene(hosts: Hosts, primary: str, replicas: Sequence[str], case: Case) -> Scene:
    ahead, *behind = replicas
    hosts.sql(primary, f"CREATE DATABASE IF NOT EXISTS {_TABLE.partition('.')[0]}; DROP TABLE IF EXISTS {_TABLE}")
    hosts.sql(primary, f"CREATE TABLE {_TABLE} (id INT PRIMARY KEY)")
    hosts.sql(ahead, "STOP REPLICA SQL_THREAD")
    inserts = [f"INSERT INTO {_TABLE} VALUES ({row});" for row in _ROWS.split()]
    frame = "XA START 'a'; {} XA END 'a'; XA PREPARE 'a'; XA COMMIT 'a';" if case.xa else "{}"
    hosts.sql(primary, "".join(map(frame.format, inserts[:2])))
    for name in behind:
        hosts.inject(name, "cut", {"peer": primary})
    checkpoint = hosts.run(ahead, "cat", _CHECKPOINT)
    newest = 'cd "$0" && stat -c "%n %s" "$(realpath "$(tail -n 1 "$1")")"'
    paths = hosts.sql(ahead, "SELECT @@datadir, @@relay_log_index").split()
    relay_log, size = hosts.run(ahead, "sh", "-c", newest, *paths).split()
    hosts.sql(primary, "".join(inserts[2:]))
    return Scene(hosts, ahead, behind, relay_log, int(size), checkpoint)


def _lose_primary(cluster: Cluster, primary: str, case: Case) -> None:
    """Leave the last commits on one replica, lose the primary, and inject the fault, before any manager can act."""
    hosts = cluster.hosts
    with (manager.manager_paused if case.watched else _manager_stopped)(cluster):
        scene = _set_scene(hosts, primary, [m.name for m in cluster.access.members if m.name != primary], case)
        if case.watched:
            # The first answer may be to a poll that began before the last commit.
            _await_poll(Manager(cluster), primary)
            _await_poll(Manager(cluster), primary)
        hosts.inject(primary, GONE)
        case.fault(scene)
        for name in scene.behind:
            hosts.heal(name, "cut")
        _wait(lambda: _keepers_report(cluster), "the replicas' start")


def _await_poll(watching: Manager, name: str) -> None:
    since = time.time()
    _wait(lambda: watching.status()["members"][name]["answered_at"] > since, f"the manager polling {name}")


@contextlib.contextmanager
def _manager_stopped(cluster: Cluster) -> Iterator[None]:
    cluster.hosts.run(CONTROL_HOST, "systemctl", "stop", manager.UNIT)
    try:
        yield
    finally:
        cluster.hosts.run(CONTROL_HOST, "systemctl", "start", manager.UNIT)
        _wait(lambda: "clusters" in Manager(cluster).ask("status"), "the manager's start")


def _keepers_report(cluster: Cluster) -> bool:
    states = cluster.observe()[0].states.values()
    return sum(state.checkpoint is not None for state in states) == len(cluster.access.members) - 1


def _await_outcome(watching: Manager, known: Sequence[str], case: Case) -> dict[str, Any]:
    """Return the manager's first attempt that promoted a server, or that the proof refused."""

    def decisive() -> list[dict[str, Any]]:
        codes = {DISCARDED, MISSING, "semi_sync_unobserved"}
        return [each for each in watching.since(known) if each["outcome"] == "promoted" or codes & set(each["codes"])]

    _wait(lambda: bool(decisive()), f"the failover ending in {case.refusal or 'a promotion'}")
    return decisive()[0]


def _run_round(cluster: Cluster, case: Case) -> tuple[list[Check], dict[str, Any]]:
    cluster.repair()
    watching, primary = Manager(cluster), cluster.primary().name
    watching.ready(primary)
    known = [each["id"] for each in watching.history()]
    try:
        _lose_primary(cluster, primary, case)
        entry = _await_outcome(watching, known, case)
    finally:
        cluster.hosts.heal(primary, GONE)
    said = f"{entry['outcome']}: {entry['zero_loss'] or '; '.join(entry['refusal'])}"
    expected = case.refusal in entry["codes"] if case.refusal else entry["zero_loss"] == "proven"
    read = f"SELECT id FROM {_TABLE} ORDER BY id"
    if not entry["new_primary"]:
        wait_until_healthy(cluster, _WITHIN)
    rows = " ".join(cluster.hosts.sql(entry["new_primary"] or primary, read).split())
    checks = [
        check("outcome", [] if expected else [said], said),
        check("rows", [] if rows == _ROWS else [f"it has {rows} of {_ROWS}"], rows),
    ]
    if rows == _ROWS:
        wait_until_healthy(cluster, _WITHIN)
        _wait(lambda: not any(s.forgotten for s in cluster.observe()[0].states.values()), "every member counting")
        checks.append(check("whole", [], "every member counts again"))
    return checks, {"codes": entry["codes"]}


def run(cluster: Cluster, names: Sequence[str], mutant: str) -> int:
    """Run the drill and return the exit status: 0 if all checks pass.

    :raises HarnessError: no manager is deployed.
    """
    manager.expect_deployed(cluster)
    version, began_at = cluster.primary().version, time.time()
    asked = names or list(CASES)[: 1 if mutant else None]
    with service_mutant.installed(cluster, MUTANTS[mutant]) if mutant else contextlib.nullcontext():
        rounds = [run_case(name, functools.partial(_run_round, cluster, CASES[name]), TITLES) for name in asked]
    about = {"scenario": NAME, "description": DESCRIPTION, "all_cases": list(CASES), "mutant": mutant}
    return write_report(rounds, TITLES, server_version=version, began_at=began_at, **about)
