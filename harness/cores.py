"""Give lab hosts a core of their own, as if they were on another machine."""

from __future__ import annotations

import os
from collections.abc import Collection, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from harness.errors import HarnessError
from harness.hosts import Hosts
from lab.distance import queueing


@contextmanager
def set_apart(hosts: Hosts, names: Collection[str]) -> Iterator[tuple[list[int], list[int]]]:
    """Run these hosts and the lab's delay line on one core, and the other hosts on the rest. Yield both sets of cores.

    :raises HarnessError: there is only one core.
    """
    *rest, last = every = sorted(os.sched_getaffinity(0))
    if not rest:
        raise HarnessError("cannot give hosts a core of their own: this machine has only one")
    apart = {hosts.container(name).id for name in names}

    def assign(theirs: list[int], others: list[int]) -> None:
        for container in map(hosts.container, hosts.names):
            for (pid,) in container.top(ps_args="-o pid")["Processes"]:
                _pin(int(pid), theirs if container.id in apart else others)
        for delay_line in queueing.delay_lines(hosts.lab.config):
            _pin(delay_line, theirs)

    try:
        assign([last], rest)
        yield [last], rest
    finally:
        assign(every, every)


def _pin(pid: int, cores: list[int]) -> None:
    """Pin all threads of a process. Any of them may have ended meanwhile."""
    with suppress(FileNotFoundError):
        for thread in Path(f"/proc/{pid}/task").iterdir():
            with suppress(ProcessLookupError):
                os.sched_setaffinity(int(thread.name), cores)
