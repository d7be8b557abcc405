"""All data directories are wiped under load, and ``restore_cluster`` rebuilds the cluster from the repository."""

from __future__ import annotations

import math
import time
from collections.abc import Callable, Iterator, Mapping

from drills.core.checks import Check, check
from drills.disaster import judge
from drills.disaster.application import Load
from drills.disaster.judge import Kept
from drills.disaster.stage import RESTORE, Stage
from harness.progress import log_progress

_STATUS_SECONDS = 3.0
"""The archiver has flushed what it received, and updated its status file, within this time."""


def wiped(stage: Stage) -> Iterator[Check]:
    return _total_loss(stage, kills=False)


def killed(stage: Stage) -> Iterator[Check]:
    return _total_loss(stage, kills=True)


def _total_loss(stage: Stage, *, kills: bool) -> Iterator[Check]:
    servers = stage.servers
    with stage.load() as load:
        backup, old = stage.prepare(load), servers.uuids()
        stage.moment(load)
        log_progress("wiping all data directories")
        servers.wipe()
        time.sleep(_STATUS_SECONDS)
        status, before = stage.archive.status(), load.writes()
        archived_until = status["durable_at"] / 1e6
        if kills:
            yield _kill_repeatedly(stage, load, old)
        elif not stage.mutant:
            yield _check_mode(stage, archived_until)
        report = stage.restore().report
        yield judge.reported(report, stage.name, stage.archive.full_backups())
        yield stage.serves(load, old)

        new = servers.uuids()
        # A write that was acknowledged before the last archived transaction committed precedes it in the binlog.
        earlier = dict.fromkeys(old.values(), Kept(through=archived_until))
        kept = earlier | judge.history(new.values())
        yield stage.has_rows("archived", load, kept)
        lacking = [f"{name} lacks {gtids}" for name in new if (gtids := servers.missing(name, status["durable"]))]
        yield check("archived", lacking, status["durable"])
        yield judge.rpo(report.get("restore", {}), before, stage.ids(servers.primary(), before))
        if kills:
            stage.restore()
            yield check("repeated", judge.changes(new, servers.uuids()), "the server UUIDs are the same")
            yield stage.has_rows("repeated", load, kept)
        yield from stage.restored(servers, old)

        yield from stage.fail_over(load, kept)
        until = stage.moment(load)
        yield stage.archives(servers)
        yield stage.copy_has_rows(
            "across",
            load,
            earlier | judge.history(new.values(), until),
            mysql_ha_restore_backup=backup,
            mysql_ha_restore_until=judge.format_time(until),
        )


def _check_mode(stage: Stage, target: float) -> Check:
    configuration, repository = stage.configuration(), stage.archive.files()
    done = stage.playbooks.attempt(RESTORE, "--check")
    changes = [
        *judge.changes(configuration, stage.configuration()),
        *judge.repository_changes(repository, stage.archive.files()),
        *(f"{name} has data" for name in stage.servers.with_data()),
    ]
    return judge.foretold(done.status, done.output, stage.archive.full_backups(), target, changes)


def _kill_repeatedly(stage: Stage, load: Load, old: Mapping[str, str]) -> Check:
    """Kill one run early, one while it builds the servers, and one after the cluster has acknowledged a write."""
    moments: Mapping[str, tuple[Callable[[], object], float]] = {
        "the start": (lambda: True, stage.chance.uniform(10.0, 60.0)),
        "the first data directory": (stage.servers.with_data, stage.chance.uniform(0.0, 30.0)),
        "the first write": (lambda: load.acknowledged(0.0, without=old.values()), stage.chance.uniform(0.0, 2.0)),
    }
    planned, missed = [], []
    for event, (happened, delay) in moments.items():
        planned.append(f"{delay:.1f} s after {event}")
        log_progress(f"this run is killed {planned[-1]}")
        done = stage.playbooks.attempt(RESTORE, kill_when=_after(happened, delay))
        if not done.killed:
            missed.append(f"exit status {done.status} before the kill {planned[-1]}; see {done.log}")
    return check("killed", missed, ", ".join(planned))


def _after(happened: Callable[[], object], delay: float) -> Callable[[], bool]:
    """Return a condition that holds from ``delay`` seconds after the event is first observed."""
    due = math.inf

    def reached() -> bool:
        nonlocal due
        if due == math.inf and happened():
            due = time.monotonic() + delay
        return time.monotonic() >= due

    return reached
