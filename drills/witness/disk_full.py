"""The disks of the witnesses fill up, first one and then all, and are freed again."""

from __future__ import annotations

import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager

from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import CONNECTING, WITNESS_FULL

from drills.core.checks import Check, check
from drills.read_replicas.stage import eventually
from drills.unattended import judge
from drills.witness.cases import HEALTHY_WITHIN, PAUSE_BOUND
from drills.witness.stage import Stage
from harness.manager import CONTROL_HOST, manager_paused
from harness.witnesses import DIRECTORY, WITNESS_HOST

_COPY, _FILLER = f"{DIRECTORY}.copy", f"{DIRECTORY}/filler"
_IN_FLIGHT = 1.0
"""Seconds in which a commit that a witness had acknowledged before may still return."""
_OBSERVE_FOR = 6.0
"""Seconds in which something must not happen: a commit, or a repair by the manager."""


def disk_full(stage: Stage) -> list[Check]:
    first, *others = stage.witness_hosts
    with ExitStack() as disks:
        for name in stage.witness_hosts:
            disks.enter_context(_small_disk(stage, name))
        began = time.time()
        checks = [_fill(stage, first), judge.pause(stage.longest_pause(began), PAUSE_BOUND), _reported(stage, first)]
        with ExitStack() as faults:
            if first == WITNESS_HOST:
                # The replicas acknowledge too. The manager would answer their partition with a failover.
                faults.enter_context(manager_paused(stage.cluster))
                faults.enter_context(stage.replicas_cut_off())
            checks += [_fill(stage, name) for name in others]
            since = time.time()
            time.sleep(_OBSERVE_FOR)
            acknowledged = stage.writer.acknowledged(stage.first.server_uuid, since)
            passed = sum(
                line["started_wall"] > since or line["ended_wall"] > since + _IN_FLIGHT for line in acknowledged
            )
            checks.append(check("blocked", [f"{passed} commits"] * bool(passed), f"for {_OBSERVE_FOR:g} s"))
            for name in stage.witness_hosts:
                stage.run(name, "rm", _FILLER)
            stage.over()
            checks.append(judge.writes(stage.wait_for_writes(HEALTHY_WITHIN)))
    return [*checks, judge.whole(stage.wait_until_healthy(HEALTHY_WITHIN))]


def _fill(stage: Stage, name: str) -> Check:
    """Fill the disk, and wait until the witness has used up the space that its last file had reserved."""

    def error() -> tuple[int, str]:
        stage.run(name, "sh", "-c", f"cat /dev/zero >> {_FILLER} || true")
        receiver = stage.witness(stage.cluster.observe()[0], name).receiver
        return (receiver.error_number, receiver.error) if receiver else (0, "")

    number, message = eventually(error, lambda found: found[0] == WITNESS_FULL)
    return check("full", [], f"{name}: {message}", seen=number == WITNESS_FULL)


def _reported(stage: Stage, name: str) -> Check:
    """Check that ``mysql-ha status`` gives the cause, and that the manager lets the witness keep trying."""

    def lines() -> list[str]:
        status = " ".join(stage.cluster.hosts.run(CONTROL_HOST, "mysql-ha", "status", check=False).split())
        return [each for each in status.split(". ") if name in each and "No space left" in each]

    found = eventually(lines, bool, 30.0)
    time.sleep(_OBSERVE_FOR)
    receiver = stage.witness(stage.cluster.observe()[0], name).receiver
    wrong = [] if receiver and receiver.state == CONNECTING else ["it was stopped, and cannot resume by itself"]
    return check("reported", wrong, "with the cause", seen=bool(found))


@contextmanager
def _small_disk(stage: Stage, name: str) -> Iterator[None]:
    """Move the witness's files to a file system of their own, and back afterwards."""

    def move(change: str) -> None:
        script = f"cp -a {DIRECTORY} {_COPY}; find {DIRECTORY} -mindepth 1 -delete; {change}"
        with stage.witness_down(name):
            stage.run(name, "sh", "-ec", f"{script}; cp -a {_COPY}/. {DIRECTORY}; rm -r {_COPY}")

    move(f"mount -t tmpfs -o size=64m tmpfs {DIRECTORY}")
    try:
        yield
    finally:
        stage.run(name, "rm", "-f", _FILLER)
        move(f"umount {DIRECTORY}")
