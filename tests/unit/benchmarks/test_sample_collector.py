# SPDX-License-Identifier: GPL-3.0-or-later
"""Collecting samples: a failed attempt is noted and retried, up to a limit."""

from __future__ import annotations

from collections.abc import Callable, Iterator

import pytest

from benchmarks.sample_collector import SampleCollector, deferred_errors
from harness.errors import HarnessError
from lab.errors import LabError


def outcomes(*values: float | Exception) -> Callable[[], tuple[float, str]]:
    left: Iterator[float | Exception] = iter(values)

    def once() -> tuple[float, str]:
        value = next(left)
        if isinstance(value, Exception):
            raise value
        return value, "detail"

    return once


def test_a_failure_is_noted_and_the_sample_taken_again() -> None:
    one, cleanups = SampleCollector("manager_kill", "s", 20), []
    once = outcomes(0.4, HarnessError("refused"), 0.6)
    for _number in range(2):
        one.take(once, lambda: cleanups.append(True))
    assert (one.samples, one.notes, len(one.conditions)) == ([0.4, 0.6], ["not counted: refused"], 2)
    assert len(cleanups) == 3


def test_collection_aborts_when_failures_exceed_a_quarter() -> None:
    one = SampleCollector("manager_kill", "s", 4)
    with pytest.raises(LabError, match="second"):
        one.take(outcomes(HarnessError("first"), LabError("second"), 0.1), lambda: None)
    assert one.failures == 2 and not one.samples


def test_sample_is_discarded_if_the_cluster_cannot_be_restored() -> None:
    one = SampleCollector("manager_kill", "s", 8)
    deferred: list[Exception] = [HarnessError("not lossless")]

    def cleanup() -> None:
        if deferred:
            raise deferred.pop()

    one.take(outcomes(0.1, 0.2), cleanup)
    assert one.samples == [0.2]


def test_no_sample_is_taken_until_the_cluster_has_been_restored() -> None:
    one, done = SampleCollector("manager_kill", "s", 8), []

    def once() -> tuple[float, str]:
        done.append("fault")
        return 0.1, "detail"

    def restore() -> None:
        done.append("failed" if len(done) < 3 else "restored")
        if done[-1] == "failed":
            raise LabError("mysqld is restarting")

    one.take(once, restore)
    assert done == ["fault", "failed", "failed", "restored", "fault", "restored"]
    assert one.samples == [0.1]


@pytest.mark.parametrize("cleanup_error", [None, LabError("the fault could not be healed")])
def test_interrupt_propagates_after_cleanup_and_is_not_a_failed_sample(cleanup_error: Exception | None) -> None:
    one, done = SampleCollector("manager_kill", "s", 8), []

    def interrupted() -> tuple[float, str]:
        raise KeyboardInterrupt

    def afterwards() -> None:
        done.append("afterwards")
        if cleanup_error:
            raise cleanup_error

    with pytest.raises(KeyboardInterrupt):
        one.take(interrupted, afterwards)
    assert (done, one.failures, one.notes) == (["afterwards"], 0, [])


def test_both_targets_count() -> None:
    one = SampleCollector("manager_kill", "s", 2, target=1.2, target_median=0.7)
    one.samples += [0.8, 0.9]
    assert one.result("9.7.4").met is False
    one.samples[:] = [0.6, 1.1, 0.6]
    assert one.result("9.7.4").met is True
    one.samples[:] = [0.6, 1.3, 0.6]
    assert one.result("9.7.4").met is False


@pytest.mark.parametrize("deferred", [HarnessError("no more"), KeyboardInterrupt()])
def test_error_is_deferred_until_the_results_are_written(deferred: BaseException) -> None:
    with deferred_errors() as errors:
        raise deferred
    assert errors == [deferred]
    with deferred_errors() as errors:
        pass
    assert errors == []


def test_interrupt_is_not_logged_as_an_error(capsys: pytest.CaptureFixture[str]) -> None:
    with deferred_errors():
        raise KeyboardInterrupt
    assert "KeyboardInterrupt" not in "".join(capsys.readouterr())
    with deferred_errors():
        raise HarnessError("no more")
    assert "no more" in "".join(capsys.readouterr())
