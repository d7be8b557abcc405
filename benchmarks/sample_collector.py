"""Collects the samples of one result, with the machine's condition during each and notes on failed attempts."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, field

from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError

from benchmarks.figures import Series
from benchmarks.result import Result
from harness.errors import HarnessError
from harness.machine import Condition, Watch
from harness.progress import log_progress
from lab.errors import LabError

EXPECTED_ERRORS = (HarnessError, HaError, LabError)


@dataclass
class SampleCollector:
    """``target`` applies to the 90th percentile, ``target_median`` to the median. ``runs``: planned samples."""

    name: str
    unit: str
    runs: int
    target: float | None = None
    target_median: float | None = None
    samples: list[float] = field(default_factory=list)
    conditions: list[Condition] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)
    failures: int = 0
    started_at: float = field(default_factory=time.time)

    def take(self, once: Callable[[], tuple[float, str]], afterwards: Callable[[], None]) -> None:
        """Take one more sample. A failed attempt is noted and retried.

        :param once: measures, and returns the sample and a progress line.
        :param afterwards: restores the cluster, whatever the outcome. If it fails, it is repeated before the retry.
        :raises HarnessError, HaError, LabError: the failures exceed a quarter of the runs.
        :raises KeyboardInterrupt: always propagated, even if restoring the cluster fails after it.
        """
        restored = True
        while True:
            began = time.monotonic()
            interrupted = False
            try:
                if not restored:
                    afterwards()
                restored = False
                try:
                    with Watch() as watch:
                        value, detail = once()
                except KeyboardInterrupt:
                    interrupted = True
                    raise
                finally:
                    afterwards()
                    restored = True
            except EXPECTED_ERRORS as error:
                if interrupted:
                    raise KeyboardInterrupt from error
                self.failures += 1
                self.notes.append(f"not counted: {error}")
                log_progress(f"{self.name}: {self.notes[-1]}")
                if self.failures > max(self.runs // 4, 1):
                    raise
                continue
            self.samples.append(value)
            self.conditions.append(watch.condition)
            log_progress(
                f"{self.name} {len(self.samples)}/{self.runs}: {value:.4g} {self.unit} ({detail});"
                f" load {watch.condition.load:.1f}, {time.monotonic() - began:.0f} s"
            )
            return

    def result(self, version: str, phases: Mapping[str, Series] | None = None) -> Result:
        series = Series(self.unit, tuple(self.samples))
        return Result(
            self.name,
            series,
            self.conditions,
            version,
            self.target,
            phases or {},
            self.notes,
            self.started_at,
            target_median=self.target_median,
        )


@contextmanager
def deferred_errors() -> Iterator[list[BaseException]]:
    """Collect an error or interrupt from the block, to be raised after the samples taken so far have been written.

    An error is logged immediately. An interrupt is logged by the session, after the cluster has been restored.
    """
    errors: list[BaseException] = []
    try:
        yield errors
    except KeyboardInterrupt as interruption:
        errors.append(interruption)
    except EXPECTED_ERRORS as error:
        log_progress(f"{type(error).__name__}: {error}")
        errors.append(error)
