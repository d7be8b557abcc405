"""Failover drivers: the manager acting automatically, or the procedure that the runner calls after the fault."""

from __future__ import annotations

import json
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Protocol

from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover import faults

from drills.errors import DrillError
from drills.steps import CONTROL, FAIL_OVER, KILLED, MANAGER, NOTHING, PLANNED, PROCEDURE, REFUSE, Act
from harness import manager as service
from harness.cluster import Cluster
from harness.errors import HarnessError
from lab.config import CHECKOUT
from lab.errors import LabError

BY = "drills"
READY_SECONDS = 60.0
FINAL_ATTEMPTS = 5
"""Attempts without a fault point, after the attempts that were killed."""
RETRIES, RETRY_AFTER = 2, 2.0
"""Retries when an expected promotion did not happen, and the seconds before each."""
_POLL_INTERVAL = 0.25
_NOT_DONE = ("running", "yielded", "superseded")
"""Outcomes of a recovery that is in progress or that another actor performs."""
_MANAGER_REPORT_WITHIN = 5.0
"""Seconds for the manager to report what it did while another actor promoted."""


@dataclass(frozen=True)
class Done:
    """The result of an expected action.

    :param outcome: fail_over, refuse, nothing or killed (``drills/steps.py``).
    :param report: the report of the promotion (``failover.report.Report``), if there was one.
    :param reasons: why it refused or did nothing, in the format of ``report_findings.sentences``.
    :param promotions: the number of promotions; more than one is a violation.
    :param messages: one message per attempt.
    """

    outcome: str
    report: Mapping[str, Any] = field(default_factory=dict)
    reasons: tuple[Mapping[str, Any], ...] = ()
    promotions: int = 0
    messages: tuple[str, ...] = ()


class Driver(Protocol):
    name: str

    def ready(self, act: Act) -> None:
        """Prepare the next ``begin``. Call this before the fault."""

    def begin(self, act: Act) -> None: ...

    def end(self, within: float, awaited: str) -> Done:
        """Wait until the action has ended, or until it is clear that none will be taken."""

    def status(self) -> str:
        """Return the cluster status that an operator would see."""

    def close(self) -> None: ...


# --- the procedure ---------------------------------------------------------------------------------------------------


class Actor:
    """A process that waits for the command to fail over (``drills/actor.py``)."""

    def __init__(self, prefix: Sequence[str], errors: Path) -> None:
        with errors.open("a") as file:
            self.process = subprocess.Popen(
                [*prefix, sys.executable, "-m", "drills.actor"],
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=file,
                text=True,
                cwd=CHECKOUT,
            )
        self.order: dict[str, Any] = {}
        if self._read_output(first=True) != "ready\n":
            raise DrillError(f"the actor process did not start; see {errors}")

    def _read_output(self, first: bool = False) -> str:
        if self.process.stdout is None:
            raise DrillError("the actor process has no output")
        return self.process.stdout.readline() if first else self.process.stdout.read()

    def go(self, act: Act, journal: Path, point: str) -> None:
        self.order = {"mode": act.mode, "primary": act.to or "auto", "journal": str(journal), "point": point}
        if self.process.stdin is None:
            raise DrillError("the actor process has no input")
        self.process.stdin.write(json.dumps(self.order) + "\n")
        self.process.stdin.close()

    def answer(self, within: float) -> dict[str, Any]:
        """Return the result. Raise DrillError if the process hangs or died for a reason other than its fault point."""
        try:
            self.process.wait(within)
        except subprocess.TimeoutExpired as error:
            self.kill()
            raise DrillError(f"the failover had not ended after {within:.0f} s; it was killed") from error
        line = self._read_output()
        if self.process.returncode == -signal.SIGKILL and self.order["point"]:
            return {"killed": self.order["point"]}
        if self.process.returncode or not line:
            raise DrillError(f"the actor process exited with status {self.process.returncode}")
        found: dict[str, Any] = json.loads(line)
        return found

    def kill(self) -> None:
        if self.process.poll() is None:
            self.process.kill()
            self.process.wait()


class Procedure:
    """The failover procedure, run in the control host's network namespace."""

    name = PROCEDURE

    def __init__(self, cluster: Cluster, directory: Path, journals: Path) -> None:
        self._cluster = cluster
        self._prefix = cluster.hosts.network_of(service.CONTROL_HOST)
        self._errors = directory / "actor.stderr"
        self._journals = journals
        self._idle: list[Actor] = []
        self._thread: threading.Thread | None = None
        self._answers: list[dict[str, Any]] = []
        self._failures: list[Exception] = []

    def ready(self, act: Act) -> None:
        while len(self._idle) < act.actors:
            self._idle.append(Actor(self._prefix, self._errors))

    def begin(self, act: Act) -> None:
        self.ready(act)
        self._answers, self._failures = [], []
        work = self._one_after_the_other if act.points else self._at_once
        self._thread = threading.Thread(target=self._guarded, args=(work, act), daemon=True)
        self._thread.start()

    def _guarded(self, work: Any, act: Act) -> None:
        try:
            work(act)
        except (DrillError, OSError, ValueError) as error:
            self._failures.append(error)

    def _at_once(self, act: Act) -> None:
        actors = [self._idle.pop() for _number in range(act.actors)]
        for number, actor in enumerate(actors):
            actor.go(act, self._journals / f"control{number + 1}", "")
        self._answers += [actor.answer(READY_SECONDS) for actor in actors]

    def _one_after_the_other(self, act: Act) -> None:
        """Kill an attempt at each fault point in turn; then retry without one until the failover succeeds."""
        for point in act.points:
            if "report" in self._attempt(act, point):
                return
        for _number in range(FINAL_ATTEMPTS if act.finish else 0):
            if "report" in self._attempt(act, ""):
                return
            time.sleep(1.0)

    def _attempt(self, act: Act, point: str) -> dict[str, Any]:
        self.ready(act)
        actor = self._idle.pop()
        actor.go(act, self._journals / "control1", point)
        spare = threading.Thread(target=self.ready, args=(act,), daemon=True)
        spare.start()
        self._answers.append(actor.answer(READY_SECONDS))
        spare.join()
        return self._answers[-1]

    def end(self, within: float, awaited: str) -> Done:
        """Wait for the result. If a promotion is expected, retry like the manager; the delay shows in the outage."""
        answers: list[dict[str, Any]] = []
        attempt = 0
        while True:
            self._joined(within)
            answers += self._answers
            done = read_answers(answers)
            if done.outcome != REFUSE or awaited != FAIL_OVER or attempt == RETRIES:
                return done
            attempt += 1
            time.sleep(RETRY_AFTER)
            self.begin(Act())

    def status(self) -> str:
        _observation, diagnosis = self._cluster.observe()
        return f"{diagnosis.verdict}: {'; '.join(diagnosis.reasons)}"

    def _joined(self, within: float) -> None:
        if self._thread is None:
            raise DrillError("no failover was started")
        self._thread.join(max(within, READY_SECONDS) + 5.0)
        if self._thread.is_alive():
            raise DrillError(f"the failover had not ended after {within:.0f} s")
        if self._failures:
            raise DrillError(str(self._failures[0]))

    def close(self) -> None:
        for actor in self._idle:
            actor.kill()
        self._idle.clear()


def read_answers(answers: Sequence[Mapping[str, Any]]) -> Done:
    """Summarize several attempts: a promotion, else the last refusal, else killed."""
    reports = [answer["report"] for answer in answers if "report" in answer]
    errors = [answer["error"] for answer in answers if "error" in answer]
    messages = tuple(_sentence(answer) for answer in answers)
    if reports:
        made = [report for report in reports if report.get("changed")]
        # An attempt that found the failover already done also has a report, but no zero-loss proof of its own.
        return Done(FAIL_OVER, (made or reports)[-1], (), len(made), messages)
    if errors:
        return Done(REFUSE, {}, _reasons(errors[-1]), 0, messages)
    return Done(KILLED if answers else NOTHING, {}, (), 0, messages)


def _sentence(answer: Mapping[str, Any]) -> str:
    if "report" in answer:
        return f"promoted {answer['report'].get('new_primary')} ({answer['report'].get('zero_loss')})"
    if "killed" in answer:
        return f"killed at {answer['killed']}"
    return f"{answer['error']['code']}: {answer['error']['message']}"


def _reasons(error: Mapping[str, Any]) -> tuple[Mapping[str, Any], ...]:
    return tuple(error["evidence"].get("reasons") or [{"code": error["code"], "message": error["message"]}])


# --- the manager -----------------------------------------------------------------------------------------------------


class Manager:
    """The manager on the control host. It acts automatically; this driver only queries what it observed and did.

    Its responses are described in ``module_utils/manager/api.py``.
    """

    name = MANAGER

    def __init__(self, cluster: Cluster, second_actor: Procedure) -> None:
        """:param second_actor: used when two actors act at once."""
        self._cluster = cluster
        self._service = service.Manager(cluster, by=BY)
        self._second_actor = second_actor
        self._two = self._has_fault_point = False
        self._read: set[str] = set()
        self._known: set[str] = set()
        self._points: tuple[str, ...] = ()
        self._switchover: threading.Thread | None = None
        self._refused: list[str] = []

    @classmethod
    def deployed(cls, cluster: Cluster) -> bool:
        """Return whether the service runs on the lab's control host."""
        try:
            return service.deployed(cluster)
        except LabError:
            return False

    def ready(self, act: Act) -> None:
        """Acknowledge earlier recoveries, so that they neither block the manager nor count as this run's result.

        The history is read before the fault, because the manager may act before ``begin``.
        """
        ended = [entry for entry in self._service.history() if entry["outcome"] != "running"]
        self._known = {entry["id"] for entry in ended}
        for entry in ended:
            if entry["acknowledged"] is None:
                self._service.acknowledge(entry)
        if act.actors > 1:
            self._second_actor.ready(Act())
        if act.points:
            self._set_fault_point(act.points[0])

    def begin(self, act: Act) -> None:
        if self._has_fault_point and not act.points:
            self._clear_fault_point()
        self._points = act.points
        self._refused = []
        self._two = act.actors > 1
        if self._two:
            self._second_actor.begin(Act())
        if act.mode == PLANNED:
            self._switchover = threading.Thread(target=self._switch, daemon=True)
            self._switchover.start()

    def _switch(self) -> None:
        try:
            response = self._service.switchover()
            if response.get("outcome") != "promoted":
                self._refused.append("; ".join(response.get("refusal") or ["refused"]))
        except HarnessError as error:
            self._refused.append(str(error))

    def _drop_in(self, text: str) -> None:
        directory = f"/run/systemd/system/{service.UNIT}.service.d"
        script = f"mkdir -p {directory} && printf '{text}' >{directory}/zz-drill.conf && systemctl daemon-reload"
        self._cluster.hosts.run(service.CONTROL_HOST, "sh", "-c", script)

    def _set_fault_point(self, point: str) -> None:
        self._has_fault_point = True
        self._drop_in(f"[Service]\\nRestart=no\\nEnvironment={faults.VARIABLE}={point}\\n")
        self._cluster.hosts.run(service.CONTROL_HOST, "systemctl", "restart", service.UNIT)

    def _clear_fault_point(self) -> None:
        self._has_fault_point = False
        self._drop_in("")
        self._cluster.hosts.run(service.CONTROL_HOST, "systemctl", "reset-failed", service.UNIT)
        self._cluster.hosts.run(service.CONTROL_HOST, "systemctl", "restart", service.UNIT)

    def end(self, within: float, awaited: str) -> Done:
        ends = time.monotonic() + within
        messages: list[str] = []
        while self._points:
            if self.deployed(self._cluster):
                if time.monotonic() > ends:
                    break
                time.sleep(_POLL_INTERVAL)
                continue
            messages.append(f"killed at {self._points[0]}")
            self._points = self._points[1:]
            if self._points:
                self._set_fault_point(self._points[0])
            elif awaited == KILLED:
                # It stays down until the next ``begin``, so that nothing continues the failover before the next fault.
                return Done(KILLED, messages=tuple(messages))
        if messages or self._points:
            self._points = ()
            self._clear_fault_point()
        if self._two:
            return self._of_two(within)
        return self._watched(ends, awaited, messages)

    def _of_two(self, within: float) -> Done:
        """Combine the second actor's result with what the manager did."""
        other = self._second_actor.end(within, FAIL_OVER)
        if other.outcome != FAIL_OVER:
            return self._watched(time.monotonic() + within, FAIL_OVER, list(other.messages))
        own = self._watched(time.monotonic() + _MANAGER_REPORT_WITHIN, NOTHING, [])
        report = other.report if other.promotions or not own.report else own.report
        return Done(FAIL_OVER, report, (), other.promotions + own.promotions, other.messages + own.messages)

    def _watched(self, ends: float, awaited: str, messages: list[str]) -> Done:
        done = self._until(ends, awaited, messages)
        self._known.update(self._read)
        return done

    def _until(self, ends: float, awaited: str, messages: list[str]) -> Done:
        new: list[dict[str, Any]] = []
        self._read = set()
        while time.monotonic() < ends:
            try:
                history = self._service.history()
            except HarnessError:  # it is restarting
                time.sleep(_POLL_INTERVAL)
                continue
            new = [e for e in history if e["id"] not in self._known and e["outcome"] not in _NOT_DONE]
            self._read = {entry["id"] for entry in new}
            promoted = [entry for entry in new if entry["outcome"] == "promoted"]
            if promoted and awaited != NOTHING:
                return Done(
                    FAIL_OVER,
                    self._service.report_as_written(promoted[0]),
                    (),
                    len(promoted),
                    tuple(messages + _describe(new)),
                )
            if awaited == REFUSE and (new or self._refused):
                break
            time.sleep(_POLL_INTERVAL)
        messages += _describe(new) + self._refused
        promoted = [entry for entry in new if entry["outcome"] == "promoted"]
        if promoted:
            return Done(FAIL_OVER, self._service.report_as_written(promoted[0]), (), len(promoted), tuple(messages))
        if new or self._refused:
            sentences = [text for entry in new for text in entry["refusal"]] + self._refused
            return Done(REFUSE, {}, tuple({"message": text} for text in sentences or messages), 0, tuple(messages))
        seen = self._service.status()
        message = f"the manager did nothing; its verdict is {seen['verdict']}: {'; '.join(seen['reasons'])}"
        return Done(NOTHING, {}, ({"message": message},), 0, (message,))

    def status(self) -> str:
        return self._cluster.hosts.run(service.CONTROL_HOST, "mysql-ha", "status", check=False)

    def close(self) -> None:
        """Remove the drill's changes from the service."""
        self._second_actor.close()
        if self._has_fault_point:
            self._clear_fault_point()


def _describe(entries: Sequence[Mapping[str, Any]]) -> list[str]:
    return [f"{entry['outcome']} after {entry['verdict']}: {'; '.join(entry['refusal'])}" for entry in entries]


def choose(wanted: str, cluster: Cluster, directory: Path, journals: Path) -> Driver:
    """Return the driver. Raise DrillError if the manager was requested but is not running."""
    deployed = Manager.deployed(cluster)
    if wanted == MANAGER and not deployed:
        raise DrillError(f"no {service.UNIT} runs on {CONTROL}: deploy the role manager, or use DRIVER=procedure")
    procedure = Procedure(cluster, directory, journals)
    return procedure if wanted == PROCEDURE or not deployed else Manager(cluster, procedure)
