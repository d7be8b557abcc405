# SPDX-License-Identifier: BSD-2-Clause
"""Keep the write port open exactly while this host holds the lease. Called by the keeper's loop."""

from __future__ import annotations

import math
from typing import Any, Callable, Protocol

from ..errors import HaError
from ..services.service_log import ERROR, INFO, WARNING
from . import lease
from .port_rules import WritePort

RETRY_AFTER = 0.5
"""Seconds until a failed attempt to open the port is repeated. Closing is repeated at every tick."""


class Firewall(Protocol):
    """The write port in the kernel (``write_port.Nftables``)."""

    port: WritePort

    def reserve(self) -> None: ...

    def open(self, seconds: float) -> None: ...

    def close(self) -> None: ...

    def suspend(self, seconds: float) -> None: ...

    def reset_connections(self) -> None: ...


class PortLease:
    """The state of the write port, and the actions that ``lease.decide`` asks for."""

    def __init__(
        self, firewall: Firewall, timing: lease.Timing, wall: Callable[[], float], log: Callable[[int, str], None]
    ) -> None:
        self._firewall = firewall
        self._timing = timing
        self._wall = wall
        self._log = log
        self._state = lease.AddressState()
        self._prepared = self._reset_due = False
        self.suspended = False
        """The port is closed, and its connections have not been reset."""
        self._retry_at = -math.inf
        self._since = 0.0
        self._reason = lease.Decision(lease.NOTHING, "starting", "the keeper is starting")
        self._error = self._reset_error = ""

    @property
    def open_until(self) -> float:
        """Return when the kernel closes the port, on the keeper's clock."""
        return self._state.renewed_from + self._timing.lease

    def is_settled(self, leased: bool) -> bool:
        """Return whether the port is as the lease requires, with nothing to retry."""
        return self._prepared and not self._error and self._state.held == leased

    def act(self, read_facts: Callable[[], lease.Facts], suspension_left: Callable[[], float]) -> None:
        """Open, renew, suspend or close the port, on the facts of this instant."""
        facts = read_facts()
        decision = lease.decide(facts, self._state, self._timing, probe_first=False)
        try:
            if decision.action == lease.RELEASE:
                self._close(decision, suspension_left())
            elif self.suspended and not suspension_left():
                self._close(decision, 0.0)
            elif facts.now < self._retry_at:
                return
            elif not self._prepared:
                self._prepare()
            elif decision.action == lease.TAKE and self._reset_due:
                self.reset_connections()
                self._reset_due = False
                self.act(read_facts, suspension_left)
            elif decision.action in (lease.TAKE, lease.RENEW):
                self._open(decision, facts)
                # This process may have been stopped between the decision and the call.
                again = lease.decide(read_facts(), self._state, self._timing, probe_first=False)
                if again.action == lease.RELEASE:
                    self._close(again, suspension_left())
        except HaError as error:
            self._retry_at = facts.now + RETRY_AFTER
            self._report(error)

    def reset_connections(self) -> None:
        """Reset the connections of a port that was closed. This is slower than closing, so the loop does it last.

        After a failure, each step of the loop tries again, and so does the next opening of the port.
        """
        if not self._reset_due:
            return
        try:
            self._firewall.reset_connections()
        except HaError as error:
            if error.message != self._reset_error:
                self._log(WARNING, f"{self._firewall.port}: idle connections were not reset: {error}")
            self._reset_error = error.message
        else:
            self._reset_due, self._reset_error = False, ""

    def _prepare(self) -> None:
        """Close what an earlier keeper left open. On a replica this also shows that the port could be opened."""
        if not self.suspended:
            self._firewall.close()
        self._firewall.reserve()
        self._prepared, self._reset_due = True, not self.suspended
        self._error = ""

    def _open(self, decision: lease.Decision, facts: lease.Facts) -> None:
        evidence_at = lease.evidence(facts, self._timing)
        if evidence_at is None:
            raise AssertionError("nothing is opened or renewed without evidence")
        was_open = self._state.renewed_from > -math.inf
        # Mark it as held before the call, so that it is closed later even if the call fails.
        self._state = lease.AddressState(held=True, renewed_from=self._state.renewed_from)
        self._firewall.open(evidence_at + self._timing.lease - facts.now)
        self._state = lease.AddressState(held=True, renewed_from=evidence_at)
        self._error, self.suspended = "", False
        if not was_open:
            self._changed(decision, INFO, "opened")

    def _close(self, decision: lease.Decision, suspension: float) -> None:
        if suspension:
            self._firewall.suspend(suspension)
        else:
            self._firewall.close()
        self._state = lease.AddressState()
        self.suspended, self._reset_due, self._error = bool(suspension), not suspension, ""
        self._changed(
            decision, INFO if decision.code == "stopping" else WARNING, "suspended" if suspension else "closed"
        )

    def _changed(self, decision: lease.Decision, priority: int, what: str) -> None:
        self._since, self._reason = self._wall(), decision
        self._log(priority, f"{self._firewall.port} {what}: {decision.text}")

    def _report(self, error: HaError) -> None:
        if error.message != self._error:
            self._log(ERROR, f"{self._firewall.port}: {error}")
        self._error = error.message

    def status(self, now: float) -> dict[str, Any]:
        """Return the entry ``write_port`` of the status file."""
        return {
            "error": self._error,
            "open": now < self.open_until,
            "port": self._firewall.port.number,
            "reason": self._reason.text,
            "reason_code": self._reason.code,
            "since": round(self._since, 3),
        }
