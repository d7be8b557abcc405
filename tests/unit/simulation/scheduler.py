# SPDX-License-Identifier: GPL-3.0-or-later
"""Virtual time, in which the product's blocking code runs deterministically.

Each task has a thread, but only one thread runs at a time, until it sleeps. The sleeping thread runs the timers that
are due before it, so threads switch only when two tasks really interleave.
"""

from __future__ import annotations

import concurrent.futures
import heapq
import itertools
import threading
from collections.abc import Callable, Iterable, Mapping
from typing import Any

from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.tests.unit.failover.simulated import Killed

START = 1000.0
EPOCH = 1_800_000_000.0
"""The wall clock at the monotonic time 0."""
_POLL = 0.02


class Process:
    """A program on a host. ``cleanups`` release what the kernel would release at its death."""

    def __init__(self, host: str, name: str) -> None:
        self.host = host
        self.name = name
        self.alive = True
        self.cleanups: list[Callable[[], None]] = []


class _Task:
    """One thread of a process. ``branch``: the time spent in the current branch of ``in_parallel``, if there is one."""

    def __init__(self, process: Process) -> None:
        self.process = process
        self.gate = threading.Semaphore(0)
        self.ticket = -1
        self.branch: float | None = None


class Scheduler:
    """The clock and its queue. The thread that creates it is the main task, to which every failure is delivered."""

    def __init__(self) -> None:
        self.now = START
        self._queue: list[tuple[float, int, Any]] = []
        self._tickets = itertools.count()
        self._main = self._current = _Task(Process("", "the history"))
        self._tasks: list[_Task] = []
        self._failure: BaseException | None = None
        self._closed = False
        self._local = threading.local()
        self._local.is_task = True

    def for_tasks(self, simulated: Callable[..., Any], real: Callable[..., Any]) -> Callable[..., Any]:
        """Return a function that is simulated only for tasks. A thread that another test left running is none."""

        def either(*arguments: Any, **options: Any) -> Any:
            function = simulated if hasattr(self._local, "is_task") else real
            return function(*arguments, **options)

        return either

    @property
    def process(self) -> Process:
        return self._current.process

    def monotonic(self) -> float:
        return self.now

    def wall(self) -> float:
        return EPOCH + self.now

    def at(self, when: float, timer: Callable[[], None]) -> None:
        """Schedule a function that does not sleep."""
        heapq.heappush(self._queue, (when, next(self._tickets), timer))

    def sleep(self, seconds: float) -> None:
        task = self._current
        self.check_alive()
        self._wake(task, seconds)
        if self._next() is not task:
            self._current.gate.release()
            task.gate.acquire()
        if task is self._main and self._failure is not None and not self._closed:
            raise self._failure
        self.check_alive()

    def check_alive(self) -> None:
        if not self._current.process.alive:
            raise Killed(self._current.process.name)

    def spend(self, seconds: float) -> None:
        """Wait for the network. In ``in_parallel``, that delays no other branch."""
        task = self._current
        if task.branch is None:
            self.sleep(seconds)
        else:
            task.branch += seconds

    def in_parallel(self, work: Mapping[str, Callable[[], Any]], *, within: float) -> dict[str, Any]:
        """Replace ``server.pool.in_parallel``: run the branches in turn, and take as long as the slowest."""
        task, outcome, longest = self._current, {}, 0.0
        outer = task.branch
        for name, function in work.items():
            task.branch = 0.0
            try:
                outcome[name] = function()
            except HaError as error:
                outcome[name] = error
            if task.branch > within:
                outcome[name] = None
            longest = max(longest, task.branch)
        task.branch = outer
        self.spend(min(longest, within))
        return outcome

    def in_background(self, function: Callable[[], Any], name: str = "") -> concurrent.futures.Future[Any]:
        """Replace ``server.pool.in_background``."""
        return Executor(self, self.process).submit(function)

    def wait(self, futures: Iterable[concurrent.futures.Future[Any]], timeout: float) -> None:
        """Replace ``concurrent.futures.wait``."""
        ends, awaited = self.now + timeout, list(futures)
        while self.now < ends and not all(future.done() for future in awaited):
            self.sleep(_POLL)

    def spawn(self, process: Process, work: Callable[[], None]) -> None:
        task = _Task(process)
        self._tasks.append(task)
        self._wake(task, 0.0)
        threading.Thread(target=self._run, args=(task, work), name=process.name, daemon=True).start()

    def kill(self, process: Process) -> None:
        """End a process. Its tasks raise ``Killed`` wherever they next touch the world."""
        process.alive = False
        while process.cleanups:
            process.cleanups.pop()()
        for task in self._tasks:
            if task.process is process and task is not self._current:
                self._wake(task, 0.0)

    def fail(self, failure: BaseException) -> None:
        """Raise the first failure in the main task, before anything else runs."""
        if self._failure is None and not self._closed:
            self._failure = failure
            self._main.ticket = next(self._tickets)
            heapq.heappush(self._queue, (0.0, self._main.ticket, self._main))

    def close(self) -> None:
        """Kill all processes, and wait for their threads."""
        self._closed = True
        for task in list(self._tasks):
            self.kill(task.process)
        while self._tasks:
            self.sleep(0.0)

    def _wake(self, task: _Task, seconds: float) -> None:
        if task is self._main and self._failure is not None and not self._closed:
            return  # it is already first in the queue
        task.ticket = next(self._tickets)
        heapq.heappush(self._queue, (self.now + seconds, task.ticket, task))

    def _next(self) -> _Task:
        """Run timers until a task is due, and make that the current one."""
        while True:
            when, ticket, item = heapq.heappop(self._queue)
            if isinstance(item, _Task):
                if item.ticket == ticket:
                    self.now, self._current = max(self.now, when), item
                    return item
            elif not self._closed:
                self.now, self._current = when, self._main
                self._guarded(item)

    def _guarded(self, work: Callable[[], None]) -> None:
        try:
            work()
        except Killed:
            pass
        except BaseException as error:  # noqa: BLE001 - raised again in the main task
            self.fail(error)

    def _run(self, task: _Task, work: Callable[[], None]) -> None:
        self._local.is_task = True
        task.gate.acquire()
        if task.process.alive:
            self._guarded(work)
        self._tasks.remove(task)
        task.ticket = -1
        self._next().gate.release()


class Executor:
    """Replaces ``ThreadPoolExecutor``. An exception other than ``HaError`` fails the history."""

    def __init__(self, scheduler: Scheduler, process: Process) -> None:
        self._scheduler = scheduler
        self._process = process

    def submit(self, function: Callable[..., Any], *arguments: Any) -> concurrent.futures.Future[Any]:
        future: concurrent.futures.Future[Any] = concurrent.futures.Future()

        def work() -> None:
            try:
                result = function(*arguments)
            except HaError as error:
                future.set_exception(error)
            else:
                future.set_result(result)

        self._scheduler.spawn(self._process, work)
        return future
