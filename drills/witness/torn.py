"""Power cuts on the only member that acknowledges: kill -9, then the loss of a random part of the unsynced bytes."""

from __future__ import annotations

import random
import time
from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path

from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import GtidSet
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import witness
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.executed import executed
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Session
from ansible_collections.lossless.mysql_ha.plugins.module_utils.witness import orders

from drills.core.checks import Check, check
from drills.unattended import judge
from drills.witness import slow_disk
from drills.witness.cases import HEALTHY_WITHIN
from drills.witness.stage import Stage
from harness.manager import manager_paused
from harness.witnesses import DIRECTORY, WITNESS_HOST, wrapped

MUTANTS = (slow_disk.ACKNOWLEDGES_FIRST,)
WITHIN = 10.0
_RECORD = f"{DIRECTORY}/synced"
_IN_FLIGHT = 0.2
"""Seconds in which the primary has committed what was acknowledged before the kill."""


def torn(stage: Stage) -> list[Check]:
    rng, cuts, discarded = random.Random(stage.options.seed), 0, 0
    wrong: list[str] = []
    readable: list[Check] = []
    with manager_paused(stage.cluster), _slow_disk(stage), stage.replicas_cut_off():
        while cuts < stage.options.rounds and not wrong:
            stage.write(20)
            time.sleep(rng.uniform(0, 0.2))
            with stage.witness_down(WITNESS_HOST):
                time.sleep(_IN_FLIGHT)
                with stage.cluster.session(stage.first.name) as primary:
                    acknowledged = GtidSet.parse(executed(primary, within=WITHIN))
                cuts, discarded = cuts + 1, discarded + _discard_unsynced(stage, rng)
                # Frozen, it cannot fetch again what it has lost.
                stage.run(WITNESS_HOST, "rm", f"{DIRECTORY}/{orders.RUNNING}")
            with _witness(stage) as session:
                missing = acknowledged - witness.read_state(session, within=WITHIN).received
                wrong = [f"cut {cuts} lost {missing}"] if missing else []
                readable = [_readable(stage)] if cuts == stage.options.rounds else []
                witness.execute(session, witness.START, within=WITHIN)
    durable = check("durable", wrong, f"{cuts} cuts discarded {discarded} unsynced bytes", seen=discarded > 0)
    return [durable, *readable, judge.whole(stage.wait_until_healthy(HEALTHY_WITHIN))]


def _discard_unsynced(stage: Stage, rng: random.Random) -> int:
    """Cut the last file at a random offset after its last sync, or overwrite it from there. Return the bytes lost."""
    inode, synced, written = map(int, stage.run(WITNESS_HOST, "cat", _RECORD).split())
    path, size = stage.run(WITNESS_HOST, "find", DIRECTORY, "-inum", str(inode), "-printf", "%p %s").split()
    keep = rng.choice((synced, rng.randint(synced, max(written, synced))))
    stage.run(WITNESS_HOST, "truncate", "--size", f"<{keep}", path)
    if rng.random() < 0.5:
        # Some file systems keep the size and lose the data.
        stage.run(WITNESS_HOST, "truncate", "--size", size, path)
    return max(min(written, int(size)) - keep, 0)


def _readable(stage: Stage) -> Check:
    script = f"set -o pipefail; mysqlbinlog --verify-binlog-checksum {DIRECTORY}/witness.* | grep -c '^COMMIT'"
    return check("readable", [], f"{stage.run(WITNESS_HOST, 'bash', '-c', script)} commits, with valid checksums")


@contextmanager
def _witness(stage: Stage) -> Iterator[Session]:
    assert stage.first.term
    (member,) = stage.first.term.witnesses
    login = stage.cluster.access.admin
    with closing(Session.connect(member.name, member.host, member.port, login, within=WITHIN)) as session:
        yield session


@contextmanager
def _slow_disk(stage: Stage) -> Iterator[None]:
    script = Path(slow_disk.__file__).read_text()
    try:
        with wrapped(stage.cluster.hosts, [WITNESS_HOST], script, _RECORD, stage.options.mutant):
            yield
    finally:
        stage.run(WITNESS_HOST, "rm", "-f", _RECORD)
