"""Repeats a measurement, each time on a healthy cluster. Refusals are reported in the notes."""

from __future__ import annotations

from collections.abc import Callable

from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError

from harness.cluster import Cluster
from harness.machine import Condition, Watch
from harness.progress import log_progress


def repeat(cluster: Cluster, name: str, runs: int, once: Callable[[], str]) -> tuple[list[Condition], list[str]]:
    """Call ``once``, which returns a progress line, until it has succeeded ``runs`` times.

    :returns: the machine's condition during each success, and a note for each failure.
    :raises HaError: the failures exceed a quarter of the runs.
    """
    conditions: list[Condition] = []
    notes: list[str] = []
    while len(conditions) < runs:
        cluster.repair()
        try:
            with Watch() as watch:
                measured = once()
        except HaError as error:
            notes.append(f"not counted: {error}")
            log_progress(f"{name}: {notes[-1]}")
            if len(notes) > max(runs // 4, 1):
                raise
            cluster.end_applications()
            continue
        finally:
            cluster.hosts.revive()
        conditions.append(watch.condition)
        log_progress(f"{name} {len(conditions)}/{runs}: {measured}; load {watch.condition.load:.1f}")
    cluster.repair()
    return conditions, notes
