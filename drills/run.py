"""One run of one scenario: load, faults, outcome, rejoin, verdict. All observations are kept."""

from __future__ import annotations

import contextlib
import dataclasses
import json
import shutil
import time
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any

from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import ServerState

from drills import judge, write_port
from drills.drivers import Done, Driver
from drills.errors import DrillError
from drills.judge import Finding, Seen
from drills.large import MEGABYTES, TABLE, LargeTransactions
from drills.plan import Plan
from drills.programs import checker, drill_common, findings, page, single
from drills.recovery import Returned, bring_back, clone
from drills.steps import (
    APPLICATION,
    ELECTED,
    FAIL_OVER,
    HAPROXY,
    NEW,
    PRIMARY,
    WRITE_PORT,
    Acknowledged,
    Act,
    AllBackendsUp,
    Answers,
    Blocked,
    Exited,
    Expect,
    Fenced,
    Follow,
    Heal,
    Inject,
    Large,
    Pause,
    PortClosed,
    Step,
    Told,
)
from harness.cluster import Cluster
from harness.errors import HarnessError
from harness.haproxy import HAProxy
from harness.hosts import KILLED
from harness.machine import Watch
from harness.program import Program
from harness.progress import log_progress
from harness.sysbench import full_load, wait_applied
from harness.writer import Writer
from lab import faults
from lab.errors import LabError

LEAST_BEFORE = 200
LONG_TIMEOUT = {"read_timeout": 600.0}
"""For the small clients during a large transaction or a shutdown: their own timeout must not end a session."""
LOAD = {"connections": 6, "fresh_connections": 2, "pause_ms": 15, "read_timeout": 3.0}
ADDRESS_BOUND_MS = 3500
"""Longest time with two VIP holders: the lease, plus two seconds if only the kernel expires it (roles/vip)."""
FENCE, CLIENTS, FILTER = KILLED, "local_clients", "replication_filter"
_POLL_INTERVAL = 0.1
RUN_ERRORS = (HarnessError, DrillError, HaError, LabError)
Mutant = Callable[[Cluster, str], contextlib.AbstractContextManager[None]]
"""Injects a defect into the cluster with this primary while the writer runs."""


class Run:
    """One run: call ``Run(...).go()`` once. ``directory`` is recreated."""

    def __init__(
        self,
        cluster: Cluster,
        driver: Driver,
        plan: Plan,
        directory: Path,
        megabytes: int = MEGABYTES,
        *,
        mutant: Mutant | None = None,
        workload: str = "",
    ) -> None:
        self._cluster = cluster
        self._driver = driver
        self._plan = plan
        self._directory = directory
        self._megabytes = megabytes
        self._injected: list[tuple[str, str]] = []
        self._seen: list[Seen] = []
        self._findings: list[Any] = []
        self._report: Mapping[str, Any] = {}
        self._reasons: tuple[Mapping[str, Any], ...] = ()
        self._fault_at: float | None = None
        self._new = ""
        self._elected = ""
        self._clients_on = ""
        self._mutant = mutant
        self._workload = workload
        self._changes = contextlib.ExitStack()
        self._closures: list[write_port.Closure] = []

    # --- the run -----------------------------------------------------------------------------------------------------
    def go(self) -> dict[str, Any]:
        """Run the scenario and return its ``result``. A run that could not be completed is a violation too."""
        shutil.rmtree(self._directory, ignore_errors=True)
        self._directory.mkdir(parents=True)
        (self._directory / "plan.json").write_text(json.dumps(self._plan.document(), indent=2) + "\n")
        began = time.monotonic()
        with Watch() as watch:
            try:
                report = self._whole()
            except RUN_ERRORS as error:
                report = {
                    "verdict": "fail",
                    "reasons": [f"the run could not be completed: {type(error).__name__}: {error}"],
                }
        (self._directory / "report.json").write_text(json.dumps(report, indent=2, default=str) + "\n")
        if "timeline" in report:
            (self._directory / "report.html").write_text(page.render(report))
        found = result(self._plan, self._seen, report)
        found["seconds"] = round(time.monotonic() - began, 1)
        found["condition"] = watch.condition.as_dict()
        found["directory"] = str(self._directory)
        return found

    def _whole(self) -> dict[str, Any]:
        began = time.time()
        old = self._cluster.primary()
        replicas = [member.name for member in self._cluster.access.members if member.name != old.name]
        self._old = old
        self._uuids = {name: state.server_uuid for name, state in self._cluster.observe()[0].states.items()}
        self._parts = self._plan.parts(old.name, replicas)
        prefix = self._cluster.hosts.network_of(self._parts[APPLICATION])
        observer = self._observer(prefix)
        timeouts = LONG_TIMEOUT if any(isinstance(step, (Large, Exited)) for step in self._plan.steps) else {}
        load = {**LOAD, **timeouts}
        reach = self._cluster.access
        # The VIP bypasses the write port.
        endpoint = reach.haproxy_writer if {HAPROXY, WRITE_PORT} & set(self._plan.scenario.requires) else None
        writer = Writer(reach, self._directory, prefix=("nice", "-n", "-5", *prefix), load=load, endpoint=endpoint)
        self._large = LargeTransactions(self._cluster.access, self._directory, prefix, self._megabytes)
        self._writer = writer
        trouble: Exception | None = None
        if any(isinstance(step, Inject) and step.fault == CLIENTS for step in self._plan.steps):
            self._table_of_local_clients()
        observer.start()
        try:
            with self._changes:
                if self._mutant is not None:
                    self._changes.enter_context(self._mutant(self._cluster, old.name))
                if self._workload:
                    prepared = full_load(self._cluster.hosts, old.name, writer.endpoint, [self._workload])
                    full = self._changes.enter_context(prepared)
                    wait_applied(reach, old.name)
                    self._changes.enter_context(full.running(writer.endpoint, self._workload))
                with writer:
                    try:
                        writer.wait(old.server_uuid, LEAST_BEFORE, 60)
                        time.sleep(self._plan.settle)
                        self._steps()
                    except RUN_ERRORS as error:
                        trouble = error
            self._fence()
            self._heal_all()
            returned = clone(self._cluster, self._lacking(), began, bring_back(self._cluster, began))
        finally:
            # Heal all faults, also after an interrupt.
            self._heal_all()
            observer.stop()
            self._large.stop()
            self._driver.close()
        if trouble is not None:
            self._findings.append(Finding("steps_done", False, f"{type(trouble).__name__}: {trouble}"))
        return self._judged(returned, observer)

    def _observer(self, prefix: tuple[str, ...]) -> Program:
        reach = self._cluster.access
        config = {
            "hosts": [
                {
                    "name": member.name,
                    "address": member.host,
                    "port": member.replication_port,
                    "write_port": reach.write_ports.get(member.name, 0),
                }
                for member in reach.members
            ],
            "addresses": [reach.address] if reach.address else [],
            "interface": "eth0",
            "user": reach.writer.user,
            "password": reach.writer.password,
            "tls_ca": reach.ca,
        }
        return Program("observer", self._directory, config, output="output", prefix=("nice", "-n", "-10", *prefix))

    # --- the steps ---------------------------------------------------------------------------------------------------
    def _steps(self) -> None:
        first = next((step for step in self._plan.steps if isinstance(step, Act)), None)
        if first is not None:
            self._driver.ready(first)
        for step in self._plan.steps:
            self._do(step)

    def _do(self, step: Step) -> None:
        if isinstance(step, Inject):
            self._inject(step)
        elif isinstance(step, Heal):
            self._heal(step.fault, self._host(step.on))
        elif isinstance(step, Pause):
            time.sleep(step.low)
        elif isinstance(step, Act):
            if not (step.again and self._report):
                self._driver.begin(dataclasses.replace(step, to=self._host(step.to)) if step.to else step)
        elif isinstance(step, Expect):
            self._expect(step)
        elif isinstance(step, Blocked):
            self._until(lambda: time.time() - self._writer.last_acknowledgement() > step.seconds, 10.0, "commits block")
        elif isinstance(step, Acknowledged):
            self._acknowledged(step)
        elif isinstance(step, Large):
            self._findings += self._large.go(step, self._writer.program.lines_file)
        elif isinstance(step, Told):
            self._await_status(step)
        elif isinstance(step, Answers):
            name = self._host(step.on)
            self._until(lambda: self._state(name) is not None, step.within, f"{name} answers")
        elif isinstance(step, Follow):
            with self._cluster.session(self._host(step.on)) as session:
                session.execute("START REPLICA", within=10.0)
        elif isinstance(step, Fenced):
            self._fenced(step)
        else:
            self._do_routing(step)

    def _do_routing(self, step: PortClosed | AllBackendsUp | Exited) -> None:
        if isinstance(step, AllBackendsUp):
            self._changes.enter_context(HAProxy(self._cluster).all_up())
            return
        name = self._host(step.on)
        if isinstance(step, PortClosed):
            self._closures.append(write_port.watch(self._cluster, name, step))
        else:
            self._until(lambda: not self._cluster.hosts.mysqld_runs(name), step.within, f"mysqld on {name} ends")

    def _host(self, part: str) -> str:
        if part == NEW:
            if not self._new:
                raise DrillError("no server was promoted, so there is no new primary")
            return self._new
        if part == ELECTED:
            return self._elected_host()
        return self._parts[part]

    def _elected_host(self) -> str:
        """Return the elected server: the one, other than the old primary, that no longer has a replication source."""
        if not self._elected:
            observation, _diagnosis = self._cluster.observe()
            alone = [
                name
                for name, state in observation.states.items()
                if name != self._old.name and not (state.receiver and state.receiver.source_host)
            ]
            if len(alone) != 1:
                raise DrillError(
                    f"cannot identify the elected server; servers without a source: {', '.join(alone) or 'none'}"
                )
            self._elected = alone[0]
        return self._elected

    def _inject(self, step: Inject) -> None:
        host = self._host(step.on)
        options = dict(step.options)
        if "peer" in options:
            options["peer"] = self._host(options["peer"])
        if self._fault_at is None:
            self._fault_at = time.time()
        self._injected.append((step.fault, host))
        if step.fault == CLIENTS:
            self._clients_on = host
        self._cluster.hosts.inject(host, step.fault, options)

    def _heal(self, fault: str, host: str) -> None:
        self._cluster.hosts.heal(host, fault)
        if (fault, host) in self._injected:
            self._injected.remove((fault, host))

    def _expect(self, step: Expect) -> None:
        wanted = step.of(self._driver.name)
        if self._report and wanted == FAIL_OVER:
            # An earlier attempt, whose outcome was open, has already failed over.
            self._seen.append(Seen(wanted, FAIL_OVER, 0, ("by the previous attempt",)))
            return
        done = self._driver.end(step.within, wanted)
        self._seen.append(Seen(wanted, done.outcome, done.promotions, done.messages))
        self._note(done)

    def _note(self, done: Done) -> None:
        if done.outcome == FAIL_OVER:
            self._report = done.report
            self._new = str(done.report["new_primary"])
        elif done.reasons:
            self._reasons = done.reasons

    def _acknowledged(self, step: Acknowledged) -> None:
        if step.by == NEW and not self._new:
            return  # the expectation already reports the missing promotion
        old = step.by == PRIMARY or not self._new
        uuid = self._old.server_uuid if old else str(self._report["new_primary_uuid"])
        name = f"acknowledges_again_{step.by}"
        try:
            self._writer.wait(uuid, step.count, step.within, after=time.time())
            self._findings.append(Finding(name, True, f"{uuid} acknowledged {step.count} more"))
        except HarnessError as error:
            self._findings.append(Finding(name, False, str(error)))

    def _await_status(self, step: Told) -> None:
        status = ""

        def shown() -> bool:
            nonlocal status
            status = self._driver.status()
            return step.word in status

        with contextlib.suppress(DrillError):
            self._until(shown, step.within, step.word)
        self._findings.append(Finding("status_names_it", step.word in status, status))

    def _fenced(self, step: Fenced) -> None:
        name = self._host(step.on)

        def fenced() -> bool:
            state = self._state(name)
            return state is None or state.fenced or not state.writable

        try:
            self._until(fenced, step.within, f"{name} is no longer writable")
            self._findings.append(Finding("woken_primary_fenced", True, f"{name} is not writable"))
        except DrillError as error:
            self._findings.append(Finding("woken_primary_fenced", False, str(error)))

    def _state(self, name: str) -> ServerState | None:
        observation, _diagnosis = self._cluster.observe()
        return observation.states.get(name)

    def _until(self, condition: Any, within: float, what: str) -> None:
        ends = time.monotonic() + within
        while not condition():
            if time.monotonic() > ends:
                raise DrillError(f"{what}: not within {within:g} s")
            time.sleep(_POLL_INTERVAL)

    # --- rejoin ------------------------------------------------------------------------------------------------------
    def _fence(self) -> None:
        """Kill the old primary before anything reconnects: with waiting commits it cannot be made read-only by SQL."""
        hosts, old = self._cluster.hosts, self._old.name
        if self._report and hosts.runs(old) and (FENCE, old) not in self._injected and hosts.mysqld_runs(old):
            self._injected.append((FENCE, old))
            hosts.inject(old, FENCE)

    def _heal_all(self) -> None:
        """Heal all remaining faults in reverse order, even if an earlier step failed."""
        for fault, host in reversed(self._injected):
            self._cluster.hosts.heal(host, fault)
        self._injected.clear()

    def _lacking(self) -> list[str]:
        """Return the replicas that filtered out changes, which healing the fault does not restore."""
        steps = [step for step in self._plan.steps if isinstance(step, Inject)]
        return sorted({self._host(step.on) for step in steps if step.fault == FILTER})

    # --- the verdict -------------------------------------------------------------------------------------------------
    def _judged(self, returned: Returned, observer: Program) -> dict[str, Any]:
        promoted = bool(self._report)
        document = {
            "scenario": self._plan.scenario.name,
            "description": self._plan.scenario.description,
            "expectation": judge.expectation_of(promoted),
            "server_version": self._old.version,
            "fault": {"description": self._plan.scenario.name, "at": self._fault_at},
            "failover": {**self._report, "refused": False} if promoted else judge.refused(self._reasons),
            "rejoin": returned.of(self._old.name),
            "address_lease_ms": ADDRESS_BOUND_MS,
            "endpoint": {
                "kind": "haproxy" if self._writer.endpoint == self._cluster.access.haproxy_writer else "vip",
                "addresses": [f"{self._writer.endpoint.address}:{self._writer.endpoint.port}"],
            },
        }
        samples = single.read_samples(drill_common.read_json_lines(str(observer.lines_file)))
        waits = any(isinstance(step, Fenced) for step in self._plan.steps)
        limits = findings.Limits(
            judge.LIMITS.acknowledgements,
            judge.LIMITS.samples,
            judge.LIMITS.largest_hole_ms,
            judge.overlap_allowed(self._driver.name, waits, self._plan.out_of_reach),
        )
        drill = findings.Drill(document, self._checked(returned), samples, limits)
        extra = [
            judge.outcomes_as_expected(self._seen, self._plan.expected),
            judge.promoted_once(self._seen),
            judge.primary_was_seen(samples, self._old.name, self._fault_at),
            judge.errant_archived(returned.errant, returned.archives),
            judge.unacknowledged_returned(
                self._plan.scenario.expects_unacknowledged, promoted, returned.errant, self._old.name
            ),
            judge.local_clients_lose_nothing(*self._local_clients(returned.primary)),
            judge.large_whole_or_absent(self._large.outcomes(), self._large_rows(returned.primary)),
            *(
                write_port.judged(one, samples, self._writer.acknowledged(self._uuids[one.host]))
                for one in self._closures
            ),
            *self._findings,
        ]
        return judge.verdict(drill, extra)

    def _table_of_local_clients(self) -> None:
        schema = faults.CLIENTS_TABLE.partition(".")[0]
        create = f"CREATE TABLE IF NOT EXISTS {faults.CLIENTS_TABLE} (id BIGINT PRIMARY KEY)"
        self._cluster.hosts.run(self._old.name, "mysql", "-e", f"CREATE DATABASE IF NOT EXISTS {schema}; {create}")

    def _local_clients(self, primary: str) -> tuple[list[int] | None, list[int]]:
        """Return the ids acknowledged to the local clients, and the ids on the primary."""
        if not self._clients_on:
            return None, []
        hosts = self._cluster.hosts
        notes = hosts.run(self._clients_on, "sh", "-c", f"cat {faults.CLIENTS_NOTES} 2>/dev/null || true")
        rows = hosts.run(primary, "mysql", "-N", "-B", "-e", f"SELECT id FROM {faults.CLIENTS_TABLE}")
        return [int(line) for line in notes.split()], [int(line) for line in rows.split()]

    def _large_rows(self, primary: str) -> dict[str, int]:
        """Return the number of rows present for each large transaction."""
        if not self._large.outcomes():
            return {}
        query = f"SELECT batch, COUNT(*) FROM {TABLE} GROUP BY batch"
        lines = self._cluster.hosts.run(primary, "mysql", "-N", "-B", "-e", query).splitlines()
        return {batch: int(count) for batch, count in (line.split() for line in lines)}

    def _checked(self, returned: Returned) -> dict[str, Any]:
        reach = self._cluster.access
        document = {
            "writer_log": str(self._writer.program.lines_file),
            "output": str(self._directory / "checked.json"),
            "user": reach.writer.user,
            "password": reach.writer.password,
            "tls_ca": reach.ca,
            "old_primary_uuid": self._old.server_uuid,
            "new_primary_uuid": self._report.get("new_primary_uuid"),
            "fault_at": self._fault_at,
            "promoted_at": self._report.get("promoted_at"),
            "servers": [
                {
                    "name": m.name,
                    "address": m.host,
                    "port": m.replication_port,
                    "role": "primary" if m.name == returned.primary else "replica",
                }
                for m in reach.members
            ],
        }
        try:
            found: dict[str, Any] = checker.check(document)
        except (checker.CheckError, OSError) as error:
            raise DrillError(f"the rows could not be checked: {error}") from error
        (self._directory / "checked.json").write_text(json.dumps(found, indent=1))
        return found


def result(plan: Plan, seen: list[Seen], report: Mapping[str, Any]) -> dict[str, Any]:
    """Return the summary of one run that the matrix keeps."""
    return {
        "scenario": plan.scenario.name,
        "seed": plan.seed,
        "driver": plan.driver,
        "expected": list(plan.expected),
        "outcome": [one.outcome for one in seen],
        "said": [text for one in seen for text in one.messages],
        "acknowledged": report.get("acknowledged"),
        "unknown": report.get("unknown"),
        "lost": report.get("lost"),
        "outage_ms": report.get("write_outage_ms"),
        "zero_loss": report.get("zero_loss"),
        "phases": report.get("phases") or [],
        "invariants": report.get("invariants") or [],
        "violations": report["reasons"],
    }


def log_result(found: Mapping[str, Any], again: str) -> None:
    """Log a one-line result; for a violation, also the reasons and the command that replays the run."""
    outage = "-" if found["outage_ms"] is None else f"{found['outage_ms']:.0f} ms"
    verdict = "VIOLATION" if found["violations"] else "pass"
    log_progress(
        f"{found['scenario']}: {verdict}; {', then '.join(found['outcome']) or 'no outcome'}; lost {found['lost']} of "
        f"{found['acknowledged']}; outage {outage}; {found['seconds']} s; seed {found['seed']}"
    )
    if found["violations"]:
        for reason in found["violations"]:
            log_progress(f"    {reason}")
        log_progress(f"    evidence in {found['directory']}; to replay: {again} DRIVER={found['driver']}")
