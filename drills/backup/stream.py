"""Drills of the binlog archiver: interrupted connections, and binlogs purged on the source.

In the first, a proxy breaks the connection at random byte offsets and finally stops forwarding, and the archiver is
killed in between, under load. The archive must still match the source. In the second, the source purges binlogs that
were not received yet, and the gap must be reported.
"""

from __future__ import annotations

import functools
import hashlib
import random
import signal
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.repository import Repository
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.stream.verify import verify
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import GtidSet

from drills.backup import judge
from drills.backup.drill_options import DrillOptions, Outcome
from drills.core.checks import Check
from harness import access
from harness.cluster import Cluster
from harness.streaming import SERVICE, Service, breaking_proxy
from lab.process import wait_until

USER = "lossless_drill_stream"
_KILLED_EVERY = 40
_A_CUT = 3.0
"""Time limit in seconds per interruption, including recovery. It takes about one second on an idle machine."""
_STUCK = 10.0
"""Seconds without an archived transaction after which the archiver counts as stuck."""
_WITHIN = 120.0
_IN_USE = 22
"""Length of the header that holds the in-use flag. It is skipped when the last file is compared."""


def until(holds: Callable[[], bool], seconds: float) -> bool:
    ends = time.monotonic() + seconds
    while not (found := holds()) and time.monotonic() < ends:
        time.sleep(0.1)
    return found


class Stage:
    """A binlog archiver for this cluster that writes to a local directory, and its source's files."""

    def __init__(self, cluster: Cluster, place: Path, cuts: int, seed: int, mutant: str) -> None:
        self.cluster = cluster
        self.primary = cluster.primary()
        self.member = next(each for each in cluster.access.members if each.name == self.primary.name)
        password = access.account(self.primary.name, USER, "stream", place)
        self.way = breaking_proxy(self.member.host, self.member.replication_port, seed, cuts)
        self.broken = self.way.__enter__()
        at = [(self.primary.name, "127.0.0.1", self.broken.port)]
        program = ("drills.backup.broken", mutant) if mutant else (SERVICE,)
        self.service = Service(place, at, USER, password, program)

    def close(self) -> None:
        self.service.end(signal.SIGKILL)
        self.way.__exit__(None, None, None)

    def sql(self, statement: str) -> dict[str, Any]:
        with self.cluster.session(self.primary.name) as session:
            return dict(session.one(statement, within=60.0))

    def executed(self) -> GtidSet:
        return GtidSet.parse(str(self.sql("SELECT @@GLOBAL.gtid_executed AS gtids")["gtids"]))

    def caught_up(self) -> str:
        """Wait until everything executed so far is archived. Return the GTIDs still missing, or an empty string."""
        wanted = self.executed()
        until(lambda: wanted <= self.service.durable, _WITHIN)
        return str(wanted - self.service.durable)

    def digests(self) -> tuple[dict[str, str], dict[str, str]]:
        """Return the digests of the newest epoch's files, in the archive and on the source."""
        base = str(self.sql("SELECT @@GLOBAL.log_bin_basename AS path")["path"]).rpartition("/")[0]
        epoch = self.service.entries("epoch")[-1]["name"]
        ours, theirs = {}, {}
        for path in sorted((self.service.directory / "stream" / epoch).iterdir()):
            name = path.name.removesuffix(".part")
            data = path.read_bytes()
            skipped = _IN_USE if path.name != name else 0
            ours[name] = hashlib.sha256(data[skipped:]).hexdigest()
            cut = f"head -c {len(data)} '{base}/{name}' | tail -c +{skipped + 1} | sha256sum"
            theirs[name] = self.cluster.hosts.run(self.primary.name, "sh", "-c", cut).split()[0]
        return ours, theirs


def _cut(stage: Stage, cuts: int, ends: float) -> None:
    """Wait for ``cuts`` interruptions. Let through an event too large to pass between two: it would use them all."""
    left = max(stage.broken.left - cuts, 0)
    while stage.broken.left > left and time.monotonic() < ends:
        moved = functools.partial(_moved, stage, stage.service.durable)
        if not until(moved, _STUCK):
            stage.broken.spares = True
            until(moved, _WITHIN)
            stage.broken.spares = False


def _moved(stage: Stage, since: GtidSet) -> bool:
    return stage.service.durable != since


def torn(stage: Stage, cuts: int, chance: random.Random) -> list[Check]:
    lost, killed = [], 0
    service = stage.service
    # Earlier writes are not part of this drill.
    stage.sql("FLUSH BINARY LOGS")
    service.start()
    ends = time.monotonic() + 60.0 + cuts * _A_CUT
    while stage.broken.left > 0 and time.monotonic() < ends:
        _cut(stage, _KILLED_EVERY, min(ends, time.monotonic() + 60.0))
        time.sleep(chance.uniform(0.0, 0.5))
        reported = service.durable
        service.end(signal.SIGKILL)
        killed += 1
        verification = verify(Repository.open(str(service.directory)))
        service.start()
        until(lambda: service.status().get("at", 0) > time.time() - 2, 30.0)
        missing = reported - service.durable
        lost += [str(missing)] if missing else []
        lost += [each.why for each in verification.problems]
    missing_before = stage.caught_up()
    stage.broken.die()
    # Data in flight still arrives; later commits need a new connection.
    before = stage.executed()
    wait_until(lambda: stage.executed() != before, deadline=_WITHIN, what="a commit", hint="see the writer's log")
    return [
        judge.broke(cuts, cuts - max(stage.broken.left, 0), f"interruptions and {killed} kills"),
        judge.durable_survived(lost, killed),
        judge.complete(missing_before or stage.caught_up()),
    ]


def gap(stage: Stage, _cuts: int, _chance: random.Random) -> list[Check]:
    service = stage.service
    service.start()
    first = stage.caught_up()
    service.end()
    for _time in range(2):
        time.sleep(1.0)
        stage.sql("FLUSH BINARY LOGS")
    newest = stage.sql("SHOW BINARY LOG STATUS" if stage.primary.version >= "8.2" else "SHOW MASTER STATUS")["File"]
    stage.cluster.hosts.sql(stage.primary.name, f"PURGE BINARY LOGS TO '{newest}'")
    service.start()
    missing = stage.caught_up()
    reasons = [str(each["reason"]) for each in service.entries("epoch")]
    return [judge.complete(first or missing), judge.noticed(reasons, "gap")]


def over(cluster: Cluster, options: DrillOptions, cuts: int, rounds: Callable[..., list[Check]]) -> Outcome:
    """Run ``torn`` or ``gap``, then verify the archive."""
    stage = Stage(cluster, options.place, cuts, options.seed, options.mutant)
    try:
        checks = rounds(stage, cuts, random.Random(options.seed))
        stage.service.end()
        checks.append(judge.identical(*stage.digests()))
        checks.append(judge.verified(verify(Repository.open(str(stage.service.directory))).problems))
        return checks, {"files": len(list(stage.service.files()))}
    finally:
        stage.close()
