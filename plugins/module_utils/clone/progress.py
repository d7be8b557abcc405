# SPDX-License-Identifier: BSD-2-Clause
"""The progress of a clone, as values and as a line of text. Pure.

The server reports it in ``performance_schema.clone_status`` and ``clone_progress`` (one row for each stage). The last
clone stays there across restarts, so these rows also show how an earlier clone ended.
"""

from __future__ import annotations

import collections
import dataclasses
from typing import Any, Mapping, Optional, Sequence

from ..units import format_duration, format_size

RUNNING, COMPLETED, FAILED = "In Progress", "Completed", "Failed"
DROP, RESTART, RECOVERY = "DROP DATA", "RESTART", "RECOVERY"
LOCAL = "LOCAL INSTANCE"
"""The SOURCE that the server reports for a clone into a directory."""

_STAGE_DESCRIPTIONS = {
    DROP: "dropping the recipient's data",
    "FILE COPY": "copying files",
    "PAGE COPY": "copying pages changed during the file copy",
    "REDO COPY": "copying the redo log",
    "FILE SYNC": "syncing to disk",
    RESTART: "restarting the recipient",
    RECOVERY: "recovery after the restart",
}
_WINDOW = 15.0


@dataclasses.dataclass(frozen=True)
class Stage:
    """One row of ``clone_progress``. Sizes are in bytes; ``estimate`` is known only once the stage has started."""

    name: str
    state: str
    estimate: int = 0
    data: int = 0
    network: int = 0


@dataclasses.dataclass(frozen=True)
class Progress:
    """A server's last clone, running or finished. ``state``: RUNNING, COMPLETED or FAILED; empty if there was none.

    ``began``: the server's start time as text, which identifies the clone. ``source``: the donor's ``host:port``.
    ``thread``: the connection that runs it. ``executed``, ``binlog_file``, ``binlog_position``: the copy's position in
    the donor's binlog, known once it is complete.
    """

    state: str = ""
    began: str = ""
    source: str = ""
    thread: int = 0
    error_number: int = 0
    error: str = ""
    executed: str = ""
    binlog_file: str = ""
    binlog_position: int = 0
    stages: tuple[Stage, ...] = ()

    @property
    def stage(self) -> str:
        """Return the current stage, or the last completed one."""
        done = ""
        for each in self.stages:
            if each.state in (RUNNING, FAILED):
                return each.name
            if each.state == COMPLETED:
                done = each.name
        return done

    @property
    def data(self) -> int:
        """Return the bytes copied."""
        return sum(each.data for each in self.stages)

    @property
    def network(self) -> int:
        """Return the bytes received over the network."""
        return sum(each.network for each in self.stages)

    @property
    def estimate(self) -> int:
        """Return the estimated total bytes of the stages that have started."""
        return sum(max(each.estimate, each.data) for each in self.stages)

    @property
    def has_dropped(self) -> bool:
        """Return whether the clone had started to drop the recipient's data."""
        return any(each.name == DROP and each.state not in ("", "Not Started") for each in self.stages)

    @property
    def could_not_drop(self) -> bool:
        """Return whether dropping the recipient's data failed, so that some of it remains."""
        return any(each.name == DROP and each.state == FAILED for each in self.stages)

    @property
    def handed_over(self) -> bool:
        """Return whether all data is copied and synced, so that only the restart remains."""
        return any(each.name == "FILE SYNC" and each.state == COMPLETED for each in self.stages)

    def as_result(self) -> dict[str, Any]:
        return {
            "state": self.state,
            "stage": self.stage,
            "source": self.source,
            "began": self.began,
            "bytes": self.data,
            "estimate": self.estimate,
            "network_bytes": self.network,
            "error_number": self.error_number,
            "error": self.error,
        }


def from_rows(status: Mapping[str, Any], stages: Sequence[Mapping[str, Any]]) -> Progress:
    """Build a ``Progress`` from the rows of both tables. ``status`` is empty if no clone has ever run."""
    if not status:
        return Progress()
    return Progress(
        state=str(status["state"] or ""),
        began=str(status["began"] or ""),
        source=str(status["source"] or ""),
        thread=int(status["thread"] or 0),
        error_number=int(status["error_number"] or 0),
        error=str(status["error"] or ""),
        executed="".join(str(status["executed"] or "").split()),
        binlog_file=str(status["binlog_file"] or ""),
        binlog_position=int(status["binlog_position"] or 0),
        stages=tuple(
            Stage(
                str(row["stage"]),
                str(row["state"] or ""),
                int(row["estimate"] or 0),
                int(row["data"] or 0),
                int(row["network"] or 0),
            )
            for row in stages
        ),
    )


class Meter:
    """Measures the transfer rate over the last ``_WINDOW`` seconds, and how long the clone has been stalled.

    ``samples``: the first and last (time, bytes) of an earlier meter. ``moved_at``: when that meter last saw progress.
    """

    def __init__(self, samples: Sequence[tuple[float, int]] = (), moved_at: Optional[float] = None) -> None:
        self._samples: collections.deque[tuple[float, int]] = collections.deque(samples)
        self._moved_at = moved_at
        self._last: tuple[int, str] = (samples[-1][1] if samples else -1, "")

    def take(self, now: float, progress: Progress) -> None:
        data, stage = self._last
        if progress.data != data or stage not in ("", progress.stage):
            self._moved_at = now
        self._last = (progress.data, progress.stage)
        if self._samples and progress.data < self._samples[-1][1]:
            self._samples.clear()
        self._samples.append((now, progress.data))
        while len(self._samples) > 2 and now - self._samples[1][0] >= _WINDOW:
            self._samples.popleft()

    @property
    def oldest(self) -> Optional[tuple[float, int]]:
        """Return the (time, bytes) sample at the start of the rate window."""
        return self._samples[0] if self._samples else None

    @property
    def rate(self) -> float:
        """Return bytes per second; 0.0 while unknown."""
        if len(self._samples) < 2:
            return 0.0
        (began, before), (ended, after) = self._samples[0], self._samples[-1]
        return (after - before) / (ended - began) if ended > began else 0.0

    def still_for(self, now: float) -> float:
        """Return the seconds since the last progress."""
        return now - self._moved_at if self._moved_at is not None else 0.0


STALL_AFTER = 5.0
"""Seconds without progress after which the progress line reports a stall."""


def line(recipient: str, donor: str, progress: Progress, rate: float, still: float) -> str:
    """Format one progress line.

    :param rate: bytes per second.
    :param still: seconds since the last progress.
    """
    head = f"{recipient} from {donor}: {_STAGE_DESCRIPTIONS.get(progress.stage, progress.stage or 'starting')}"
    parts = [head]
    if progress.data:
        total = progress.estimate
        share = f" ({100 * progress.data // total} %)" if total else ""
        parts.append(f"{format_size(progress.data)} of {format_size(total)}{share}")
    copying = progress.state == RUNNING and progress.stage.endswith("COPY")
    if copying and still >= STALL_AFTER:
        parts.append(f"no progress for {still:.0f} s (check the network, the donor and the disks; MySQL retries)")
    elif copying and rate > 0:
        parts.append(f"{format_size(rate)}/s")
        left = (progress.estimate - progress.data) / rate
        parts.append(f"about {format_duration(max(left, 0))} left")
    return ", ".join(parts)


def unreachable_line(recipient: str, donor: str, handed_over: bool, away: float, unsupervised: bool) -> str:
    """Format the progress line for a recipient that is unreachable."""
    if unsupervised:
        return (
            f"{recipient} from {donor}: copy complete, but no supervisor restarts mysqld (error 3707):"
            f" start mysqld on that host now; waiting for {away:.0f} s"
        )
    if handed_over:
        hint = "; if no supervisor restarts mysqld, start it now" if away >= STALL_AFTER else ""
        return f"{recipient} from {donor}: copy complete, restarting for {away:.0f} s{hint}"
    hint = " (if mysqld is down and no supervisor restarts it, start it now)" if away >= STALL_AFTER else ""
    return (
        f"{recipient} from {donor}: unreachable for {away:.0f} s: it restarts when the copy is complete{hint}, and"
        " until then the copy continues on the servers"
    )
