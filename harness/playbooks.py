"""Run the collection's playbooks as an operator does, and keep the output of each run in a numbered log file."""

from __future__ import annotations

import contextlib
import json
import os
import re
import signal
import subprocess
import time
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from harness import access
from harness.errors import HarnessError
from harness.progress import log_progress

_TIME_LIMIT, _PROGRESS_EVERY, _POLL_INTERVAL = 3600.0, 60.0, 0.25


@dataclass(frozen=True)
class Run:
    """A finished playbook run. ``report`` is the JSON report named after the playbook; empty if none was written."""

    status: int
    log: Path
    began: float
    seconds: float
    report: Mapping[str, Any]

    @property
    def killed(self) -> bool:
        return self.status == -signal.SIGKILL

    @property
    def output(self) -> str:
        return self.log.read_text(errors="replace")


class Playbooks:
    """Playbook runs against one inventory, by default the lab's. ``variables`` are passed to every run.

    :ivar collections: a collections path to use instead of this checkout's; ``config``: likewise an ansible.cfg.
    """

    def __init__(self, directory: Path, inventory: Path | None = None, **variables: Any) -> None:
        self._directory, self._inventory = directory, inventory
        self.variables = variables
        self.collections: Path | None = None
        self.config: Path | None = None

    def run(self, playbook: str, *options: str, **variables: Any) -> Run:
        """Run a playbook that must succeed.

        :raises HarnessError: it failed.
        """
        done = self.attempt(playbook, *options, **variables)
        if done.status:
            output = done.output
            failure = output[max(output.rfind("fatal: "), output.rfind("failed: ["), 0) :]
            raise HarnessError(f"{playbook} failed ({done.status}), see {done.log}: {' '.join(failure.split())[:600]}")
        return done

    def attempt(
        self, playbook: str, *options: str, kill_when: Callable[[], bool] = lambda: False, **variables: Any
    ) -> Run:
        """Run a playbook, and kill it with its child processes as soon as ``kill_when`` holds.

        :raises HarnessError: it exceeded the time limit.
        """
        self._directory.mkdir(parents=True, exist_ok=True)
        log = self._directory / f"{len(list(self._directory.glob('*.log'))) + 1:02}-{playbook}.log"
        reports = log.with_suffix("")
        every = {"mysql_ha_report_directory": str(reports), **self.variables, **variables}
        command = [*access.playbook_command(f"lossless.mysql_ha.{playbook}", **every), *options]
        command += ["-i", str(self._inventory)] if self._inventory else []
        log_progress(f"{' '.join((playbook, *options, *(f'{k}={v}' for k, v in variables.items())))} > {log}")
        began = time.time()
        with log.open("w") as output:
            environment = {**access.environment(), "PYTHONUNBUFFERED": "1", "ANSIBLE_NOCOLOR": "1"}
            environment |= {"ANSIBLE_COLLECTIONS_PATH": str(self.collections)} if self.collections else {}
            environment |= {"ANSIBLE_CONFIG": str(self.config)} if self.config else {}
            process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=output, stderr=output, env=environment)
        try:
            _wait(process, log, kill_when)
        finally:
            if process.poll() is None:
                _kill_tree(process.pid)
            status = process.wait()
        seconds, report = time.time() - began, reports / f"{playbook}.json"
        log_progress(f"{playbook}: exit status {status} after {seconds:.0f} s")
        return Run(status, log, began, seconds, json.loads(report.read_text()) if report.exists() else {})


def last_failure(output: str) -> str:
    """Return the last failed task with its failures, for a failure message; without one, the tail of the output."""
    for task in reversed(re.split(r"^(?=TASK \[|RUNNING HANDLER \[|PLAY )", output, flags=re.MULTILINE)):
        results = re.split(r"^(?=(?:ok|changed|skipping|fatal|failed): \[)", task, flags=re.MULTILINE)
        failures = [each for each in results if each.startswith(("fatal", "failed")) and "...ignoring" not in each]
        if failures:
            return "\n".join([task.splitlines()[0].rstrip("* "), *(each.strip()[:6000] for each in failures)])
    return output[-6000:]


def _wait(process: subprocess.Popen[bytes], log: Path, kill_when: Callable[[], bool]) -> None:
    began = reported = time.monotonic()
    while process.poll() is None and not kill_when():
        now = time.monotonic()
        if now - began > _TIME_LIMIT:
            raise HarnessError(f"the playbook did not end within {_TIME_LIMIT:g} s; see {log}")
        if now - reported > _PROGRESS_EVERY:
            task = log.read_text(errors="replace").rpartition("TASK [")[2].partition("] *")[0]
            log_progress(f"  after {now - began:.0f} s: {task[:100]}")
            reported = now
        time.sleep(_POLL_INTERVAL)


def _kill_tree(pid: int) -> None:
    """Kill a process and its descendants. Ansible's workers leave the process group, so they are found by parent."""
    with contextlib.suppress(ProcessLookupError):
        os.kill(pid, signal.SIGSTOP)
        for stat in Path("/proc").glob("[0-9]*/stat"):
            with contextlib.suppress(OSError):
                if int(stat.read_text().rpartition(")")[2].split()[1]) == pid:
                    _kill_tree(int(stat.parent.name))
        os.kill(pid, signal.SIGKILL)
