"""The time breakdown of a failover: its own phases, then the keeper, then the clients."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping

from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.report import Report

from benchmarks.figures import Series
from harness.keeper import Acquisition


class Phases:
    """Milliseconds per phase, accumulated over runs."""

    def __init__(self) -> None:
        self._samples: dict[str, list[float]] = defaultdict(list)
        self._last: dict[str, float] = {}

    def add(
        self,
        report: Report,
        *,
        began: float,
        ended: float,
        taking: Acquisition | None,
        first_at: float,
        more: Mapping[str, float] | None = None,
    ) -> dict[str, float]:
        """Add one run. Timestamps are in epoch seconds.

        In addition to the failover's own phases:

        * ``between``: the time between its phases (planning, and the fsyncs of the failover journal).
        * ``promoted``: from the start until the membership record was acknowledged.
        * ``noticed``: from then until the keeper saw it.
        * ``address``: from then until the keeper had acquired the VIP.
        * ``client``: from then until the first acknowledged write.
        * ``procedure``: the whole failover, including the final check, which clients do not wait for.

        :param more: earlier phases, in milliseconds.
        """
        values: dict[str, float] = dict(more or {})
        for phase in report.phases:
            values[phase["name"]] = values.get(phase["name"], 0.0) + phase["duration_ms"]
        promoted = (report.promoted_at - began) * 1000
        record_at = (report.promoted_at - report.started_at) * 1000
        before = [phase["duration_ms"] for phase in report.phases if phase["start_ms"] < record_at]
        values["between"] = max(promoted - sum(before), 0.0)
        values["promoted"] = promoted
        if taking is not None:
            values["noticed"] = (taking.candidate_at - report.promoted_at) * 1000
            values["address"] = (taking.taken_at - taking.candidate_at) * 1000
            values["client"] = (first_at - taking.taken_at) * 1000
        values["procedure"] = (ended - began) * 1000
        for name, value in values.items():
            self._samples[name].append(value)
        self._last = values
        return values

    def last(self) -> str:
        return ", ".join(f"{name} {value:.0f}" for name, value in self._last.items())

    def series(self) -> dict[str, Series]:
        return {name: Series("ms", tuple(samples)) for name, samples in self._samples.items()}
