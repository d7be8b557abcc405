"""Run the week. Its plots and ``week.json`` in build/drills/week/ are rewritten after every fault."""

from __future__ import annotations

import dataclasses
import shutil
import time
from collections.abc import Sequence
from contextlib import ExitStack
from pathlib import Path

from drills.core import service_mutant
from drills.core.checks import Check, check
from drills.core.drill import Options
from drills.core.rounds import Outcome, run_case, write_report
from drills.core.service_mutant import Mutant
from drills.errors import RUN_ERRORS, DrillError
from drills.paths import RESULTS
from drills.programs import drill_common
from drills.unattended.run import check_rows
from drills.week import growth, jobs, judge, old_records, plots, samples, schedule
from drills.week.record import DESCRIPTORS, Incident, Record
from drills.week.stage import Stage, wait_until_whole
from harness.archive import REPOSITORY, Archive
from harness.cluster import Cluster
from harness.manager import APPLICATION_HOST, UNIT, Manager
from harness.playbooks import Playbooks
from harness.progress import log_progress
from harness.servers import Servers
from harness.writer import Writer

NAME = "week"
DESCRIPTION = "A week in two hours: a fault a minute needs no operator, and nothing grows"
DIRECTORY = RESULTS / NAME
MINUTES, FULL_MINUTES = 30.0, 120
MUTANTS = {
    "leaks_descriptors": Mutant(
        NAME,
        DESCRIPTORS,
        UNIT,
        "manager/watch.py",
        "self._backups.tick(config)",
        "self._backups.tick(config)\n        if int(ended.asked_at) % 5 == 0:\n            os.dup(2)",
    ),
    "never_registers": Mutant(NAME, "operator", UNIT, "manager/auto_repair.py", "found.append(name)", "pass"),
}
_LOAD = {"connections": 3, "fresh_connections": 1, "pause_ms": 60, "read_timeout": 3.0}
_LEAST_REST = old_records.COOLDOWN + 1.0
"""Seconds between a recovery and the next fault. In a real week they are over an hour apart, far beyond a cooldown."""


def run(cluster: Cluster, options: Options) -> int:
    """Run the drill and return the exit status: 0 if all checks pass."""
    hosts, manager, began_at = cluster.hosts, Manager(cluster), time.time()
    shutil.rmtree(DIRECTORY, ignore_errors=True)
    DIRECTORY.mkdir(parents=True)
    version, record = cluster.primary().version, Record(options.seed, options.minutes)
    log_progress(f"{NAME}: {options.minutes:g} minutes; seed {options.seed}; results in {DIRECTORY}")
    prefix = ("nice", "-n", "-5", *hosts.network_of(APPLICATION_HOST))
    writer = Writer(cluster.access, DIRECTORY, prefix=prefix, load=_LOAD)
    with ExitStack() as deployed:
        archive = _set_up(cluster, manager, options.mutant, deployed)
        with writer:
            week = _Week(cluster, Stage(cluster, manager, writer, DIRECTORY), archive, record)
            steps = schedule.draw(options.seed, options.minutes, options.cases)
            rounds = [run_case(NAME, lambda: week.run(steps), judge.TITLES, DESCRIPTION)]
        rounds.append(check_rows(cluster, writer))
        save(DIRECTORY, record, [each for one in rounds for each in one["checks"]])
    about = {"scenario": NAME, "description": DESCRIPTION, "all_cases": [], "mutant": options.mutant}
    settings = {"seed": options.seed, "minutes": options.minutes, "plots": str(DIRECTORY), **_count(record)}
    return write_report(rounds, judge.TITLES, server_version=version, began_at=began_at, settings=settings, **about)


def _set_up(cluster: Cluster, manager: Manager, mutant: str, deployed: ExitStack) -> Archive:
    """Do everything that restarts a service."""
    hosts = cluster.hosts
    manager.ready(cluster.primary().name)
    entry, journal = old_records.record_switchover(hosts, manager)
    wait_until_whole(cluster, manager)
    archive = deployed.enter_context(jobs.short_backup_schedules(hosts, Playbooks(DIRECTORY)))
    deployed.enter_context(jobs.short_renewal_schedule(hosts, [each.name for each in cluster.access.members]))
    if mutant:
        deployed.enter_context(service_mutant.installed(cluster, MUTANTS[mutant]))
    log_progress(f"writing {old_records.COUNT} old journals and history entries")
    deployed.enter_context(old_records.installed(hosts, entry, journal))
    wait_until_whole(cluster, manager)
    if not any(str(each["journal"]).startswith(old_records.DIRECTORY) for each in manager.history()):
        raise DrillError(f"the manager has not read the old history in {old_records.DIRECTORY}")
    return archive


class _Week:
    """The timed part of a run."""

    def __init__(self, cluster: Cluster, stage: Stage, archive: Archive, record: Record) -> None:
        self._cluster, self._stage, self._archive, self._record = cluster, stage, archive, record
        self._servers = Servers(cluster.hosts, [each.name for each in cluster.access.members])
        self._jobs = jobs.ServerJobs(cluster.hosts, self._servers.names, record)
        self._earlier_gaps = archive.gaps()
        self._began, self._began_at = time.monotonic(), time.time()

    @property
    def _now(self) -> float:
        return time.monotonic() - self._began

    def run(self, steps: Sequence[schedule.Step]) -> Outcome:
        record = self._record
        try:
            with samples.sampling(self._add_sample):
                self._play(steps)
        except RUN_ERRORS as error:
            record.errors.append(f"ended after {self._now:.0f} s: {type(error).__name__}: {error}")
        finally:
            self._save()
        return [*judge.judge_week(record, growth.collect_series(record)), self._check_archive()], _count(record)

    def _play(self, steps: Sequence[schedule.Step]) -> None:
        record, end = self._record, self._record.minutes * 60
        self._stage.wait_for_writes("at the start")
        # A slow recovery delays the next steps, which then catch up.
        for number, step in enumerate(steps, 1):
            if self._now > end:
                break
            time.sleep(max(step.at - self._now, _LEAST_REST))
            incident = Incident(step.kind, round(self._now, 1))
            record.incidents.append(incident)
            log_progress(f"fault {number} of {len(steps)}, at {incident.at:.0f} s: {step.kind}")
            self._stage.play(step, incident, number)
            if incident.outage is not None:
                log_progress(f"  {incident.host}: outage {incident.outage} s, whole after {incident.whole_after} s")
            self._jobs.run(self._now)
            self._save()
        time.sleep(max(end - self._now, 0.0))

    def _add_sample(self) -> None:
        self._record.samples.append(samples.take(self._cluster, self._now, len(self._record.incidents)))

    def _save(self) -> None:
        record = self._record
        try:
            repository = samples.path_on(self._cluster.hosts, self._archive.name, REPOSITORY)
            found, failures = jobs.read_backup_jobs(repository, self._began_at)
        except (*RUN_ERRORS, OSError, ValueError) as error:
            message = f"cannot read the backup repository: {error}"
            record.errors += [message] * (message not in record.errors)
        else:
            record.jobs.update(found)
            record.job_failures += [each for each in failures if each not in record.job_failures]
        record.elapsed = round(self._now, 1)
        save(DIRECTORY, record)

    def _check_archive(self) -> Check:
        try:
            self._archive.catch_up(self._servers)
            wrong = [f"a gap before {each}" for each in self._archive.gaps() if each not in self._earlier_gaps]
        except RUN_ERRORS as error:
            wrong = [str(error)]
        return check("archive", wrong, "it is up to date, without a gap")


def _count(record: Record) -> dict[str, int]:
    return {"faults": len(record.incidents), "interventions": sum(bool(each.operator) for each in record.incidents)}


def save(directory: Path, record: Record, final: Sequence[Check] = ()) -> None:
    """Write the plots and ``week.json``. Without the ``final`` checks, those of the run so far are written."""
    record = dataclasses.replace(record, samples=list(record.samples))  # another thread appends
    series = growth.collect_series(record)
    for topic in judge.GROWTH:
        image = plots.render(topic.capitalize(), [each for each in series if each.topic == topic], record)
        drill_common.write_file(str(directory / f"{topic}.svg"), image)
    verdict = "unfinished" if not final else "pass" if all(each["holds"] for each in final) else "fail"
    found = {"verdict": verdict, **_count(record), "checks": list(final) or judge.judge_week(record, series)}
    drill_common.write_json(str(directory / "week.json"), {**found, **dataclasses.asdict(record)})
