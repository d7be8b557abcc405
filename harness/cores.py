"""Give lab hosts a core of their own, as if they were on another machine."""

from __future__ import annotations

import os
from collections.abc import Collection, Iterable, Iterator
from contextlib import contextmanager

from harness.errors import HarnessError
from harness.hosts import Hosts
from lab.distance import queueing


@contextmanager
def set_apart(hosts: Hosts, names: Collection[str]) -> Iterator[list[int]]:
    """Run these hosts and the lab's delay line on one core, and the other hosts on the remaining cores; yield those.

    :raises HarnessError: there is only one core.
    """
    *remaining, last = every = sorted(os.sched_getaffinity(0))
    if not remaining:
        raise HarnessError("cannot give hosts a core of their own: this machine has only one")
    apart = {hosts.container(name).id for name in names}

    def assign(theirs: Iterable[int], others: Iterable[int]) -> None:
        for container in map(hosts.container, hosts.names):
            container.update(cpuset_cpus=",".join(map(str, theirs if container.id in apart else others)))
        for pid in queueing.delay_lines(hosts.lab.config):
            os.sched_setaffinity(pid, theirs)

    try:
        assign([last], remaining)
        yield remaining
    finally:
        assign(every, every)
