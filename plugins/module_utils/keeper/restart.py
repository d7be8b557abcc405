# SPDX-License-Identifier: BSD-2-Clause
"""Restart a demoted primary that is still running, so that it rejoins as a replica.

Clients can no longer connect to it, and its blocked commits never finish. The pre-start check removes its
unacknowledged transactions. The restart happens only if the ``server`` role has added that check to mysqld's unit;
without it, crash recovery would commit those transactions.
"""

from __future__ import annotations

from typing import Callable, Optional, Sequence

from ..programs import commands

AFTER = 10.0
"""Seconds between the fence and the restart, during which the failover can inspect the old primary."""
AFTER_SILENT = 30.0
"""Seconds for which a demoted primary may not respond. An account change that waits for its ACK blocks it for ever."""

_GATE = "rejoin.gate"


def systemctl(arguments: Sequence[str]) -> Optional[str]:
    """Run systemctl and return its output; None if it failed."""
    done = commands.run(["systemctl", *arguments], timeout=5.0)
    return done.stdout if done.rc == 0 else None


class Restart:
    """Restarts mysqld once for each demotion, retrying if systemctl fails.

    :param unit: mysqld's systemd unit; empty to never restart.
    """

    def __init__(
        self, unit: str, log: Callable[[str], None], run: Callable[[Sequence[str]], Optional[str]] = systemctl
    ) -> None:
        self._unit = unit
        self._log = log
        self._run = run
        self._demoted_record: tuple[int, int] = (-1, -1)
        self._since = 0.0
        self._done = False

    def fenced(self, row: tuple[int, int], now: float) -> None:
        """Record that the server is fenced, and restart it when that is due.

        :param row: term and revision of its latest membership record, which has been superseded on other servers.
        """
        self._restart_after(AFTER, "fenced", row, now)

    def silent(self, row: tuple[int, int], now: float) -> None:
        """Do the same for a demoted server that does not respond, and so cannot be fenced."""
        self._restart_after(AFTER_SILENT, "not responding", row, now)

    def _restart_after(self, seconds: float, state: str, row: tuple[int, int], now: float) -> None:
        if row != self._demoted_record:
            self._demoted_record, self._since, self._done = row, now, False
        if self._done or not self._unit or now - self._since < seconds:
            return
        before_start = self._run(("show", "--property=ExecStartPre", "--value", self._unit))
        if before_start is None or _GATE not in before_start:
            self._done = before_start is not None
            return
        self._log(f"demoted and {state} for {now - self._since:.0f} s: restarting {self._unit} to rejoin as a replica")
        self._done = self._run(("restart", "--no-block", self._unit)) is not None
