"""A benchmark session: starts on a healthy cluster, prints a table at the end, and restores the cluster."""

from __future__ import annotations

import signal
from collections.abc import Callable, Iterable, Sequence
from typing import Any

from benchmarks.result import Result, table
from drills.errors import RUN_ERRORS
from harness.cluster import Cluster
from harness.paths import RESULTS
from harness.progress import log_progress

Benchmark = Callable[[Cluster], Iterable[Result]]


def run_benchmarks(benchmarks: Sequence[Benchmark]) -> int:
    """Run the benchmarks in order. Return the exit status: 1 if one could not run or a result ``failed``."""
    # SIGTERM restores the cluster, as Ctrl-C does.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    try:
        return _run_all(benchmarks)
    except RUN_ERRORS as error:
        log_progress(f"{type(error).__name__}: {error}")
        return 1
    except KeyboardInterrupt:
        log_progress("interrupted; the cluster was restored")
        return 130


def _run_all(benchmarks: Sequence[Benchmark]) -> int:
    cluster = Cluster.open()
    documents: list[dict[str, Any]] = []
    failed: list[str] = []
    try:
        for benchmark in benchmarks:
            for result in benchmark(cluster):
                log_progress(f"written: {result.write(RESULTS)}")
                documents.append(result.as_dict())
                failed += [result.name] if result.failed else []
    except KeyboardInterrupt:
        # A measurement, or the healing of its fault, may have been interrupted.
        cluster.hosts.heal()
        raise
    finally:
        if documents:
            print(table(documents))
        cluster.repair()
    for name in failed:
        log_progress(f"{name} FAILED: see its result file")
    return 1 if failed else 0
