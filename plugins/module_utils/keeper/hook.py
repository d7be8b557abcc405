# SPDX-License-Identifier: BSD-2-Clause
"""Run the owner's routing hook (DNS update, cloud API call) while this host holds the lease.

Three things keep an older term from overtaking a newer one. The hook starts only under the lease and is killed when the
lease ends. It receives the term, for targets that can compare it. And the current primary repeats it, which corrects
a late request to a target that cannot.
"""

from __future__ import annotations

import contextlib
import dataclasses
import math
import os
import signal
import subprocess
import threading
from typing import Any, Callable, Mapping, Optional

from ..services.hook_environment import hook_environment
from ..services.service_log import ERROR, INFO, WARNING
from .heartbeat import Clock, SharedState

FIRST_RETRY, LAST_RETRY = 1.0, 10.0
FIRST_REPEAT = 5.0
"""Seconds. Both pauses double: after failures up to ``LAST_RETRY``, after successes up to ``Hook.interval``."""

_POLL = 0.02


@dataclasses.dataclass(frozen=True)
class Hook:
    """The routing hook's command, and how often it runs.

    :param command: the program and its arguments.
    :param interval: the longest pause between two successful runs, in seconds; 0 to run once in each term.
    :param variables: passed in the environment as ``LOSSLESS_MYSQL_HA_<NAME>``, as is the term.
    """

    command: tuple[str, ...]
    timeout: float = 30.0
    interval: float = 60.0
    variables: Mapping[str, str] = dataclasses.field(default_factory=dict)


def pause(hook: Hook, failures: int, successes: int) -> float:
    """Return the seconds until the next run, after so many failures or successes in a row. Pure."""
    if failures:
        return min(FIRST_RETRY * 2.0 ** min(failures - 1, 16), LAST_RETRY)
    return min(FIRST_REPEAT * 2.0 ** min(successes - 1, 16), hook.interval) if hook.interval else math.inf


class HookRunner(SharedState):
    """Runs the hook in a thread of its own, so that the loop never waits for it."""

    def __init__(self, hook: Hook, clock: Clock, log: Callable[[int, str], None]) -> None:
        super().__init__(lambda: None)
        self._hook = hook
        self._clock = clock
        self._log = log
        self._term: Optional[int] = None
        self._lease_until = -math.inf
        self._generation = 0
        self._failures = self._successes = 0
        self._error = ""
        self._applied = False
        self._thread = threading.Thread(target=self._run, name="hook", daemon=True)

    def start(self) -> None:
        self._thread.start()

    def stop(self) -> None:
        """Stop, and kill a hook that is running."""
        super().stop()
        self._thread.join(1.0)

    def order(self, term: Optional[int], lease_until: float) -> None:
        """Set the term whose lease this host holds (None: no lease), and when that lease ends."""
        with self._condition:
            self._lease_until = lease_until
            if term != self._term:
                self._term, self._generation = term, self._generation + 1
                self._failures, self._successes, self._error, self._applied = 0, 0, "", False
                self._condition.notify_all()

    def status(self) -> dict[str, Any]:
        """Return the entry ``hook`` of the status file."""
        with self._condition:
            return {"applied": self._applied, "error": self._error, "failures": self._failures, "term": self._term}

    def _run(self) -> None:
        while not self.stopped:
            with self._condition:
                term, generation = self._term, self._generation
            wait = math.inf if term is None else self._attempt(term, generation)
            with self._condition:
                if not self._stopped and self._generation == generation:
                    self._condition.wait(None if math.isinf(wait) else wait)

    def _leased(self, generation: int) -> bool:
        # The clock is read here: after a freeze, this thread may run before the loop has withdrawn its order.
        with self._condition:
            return not self._stopped and self._generation == generation and self._clock() < self._lease_until

    def _attempt(self, term: int, generation: int) -> float:
        """Run the hook once. Return the seconds until the next run."""
        if not self._leased(generation):
            return _POLL
        error = self._execute(term, generation)
        with self._condition:
            if self._generation != generation:
                return 0.0
            changed = error != self._error or not (error or self._successes)
            self._error, self._applied = error, self._applied or not error
            self._failures, self._successes = (self._failures + 1, 0) if error else (0, self._successes + 1)
            wait = pause(self._hook, self._failures, self._successes)
        if changed and error:
            self._log(ERROR, f"hook of term {term} failed: {error}; it is retried until it succeeds")
        elif changed:
            self._log(INFO, f"hook of term {term} succeeded")
        return wait

    def _execute(self, term: int, generation: int) -> str:
        """Return why the hook failed, or "". Its output goes to the keeper's journal only: it may hold a secret."""
        environment = hook_environment({**self._hook.variables, "term": term})
        try:
            # pylint: disable-next=ansible-bad-function
            process = subprocess.Popen(
                self._hook.command, stdin=subprocess.DEVNULL, env=environment, start_new_session=True
            )
        except OSError as error:
            return f"cannot start it: {error.strerror or error}"
        deadline = self._clock() + self._hook.timeout
        try:
            # WNOWAIT keeps the process id reserved until its group has been killed.
            while not os.waitid(os.P_PID, process.pid, os.WEXITED | os.WNOHANG | os.WNOWAIT):
                if not self._leased(generation):
                    self._log(WARNING, f"hook of term {term} killed: the lease has ended")
                    return "the lease ended while it ran"
                if self._clock() >= deadline:
                    return f"it did not end within {self._hook.timeout:g} s (vip_hook_timeout)"
                with self._condition:
                    self._condition.wait(_POLL)
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
            process.wait()
        return f"exit code {process.returncode}" if process.returncode else ""
