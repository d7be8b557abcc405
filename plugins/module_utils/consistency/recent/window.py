# SPDX-License-Identifier: BSD-2-Clause
"""Choose the time window of a run so that no row is missed, however long its transaction took. Pure.

A row's timestamp is the start time of the *statement* that wrote it, but the row becomes visible when its *transaction*
commits, possibly hours later. A fixed window such as "the last five minutes" never sees that row. Each run therefore
stores a watermark, the earliest timestamp that an uncommitted row can have, and the next run starts there.

**The invariant.** Anything that commits after a run read the primary's activity has a timestamp at or after that run's
``Memory.bound``. With windows ``[low, high)`` where ``low <= min(bound, high)`` of the previous run, every change is in
a window that is read after its commit, or in a future window. The bound holds because:

* a statement that starts later has a timestamp after ``now``, which is read first;
* a running statement is in the statement list with its start time, which is the timestamp of its rows;
* an open transaction has already written rows, with the timestamps of finished statements. **Its own start time is not
  a bound for these.** Without BEGIN, a transaction starts when its first statement opens the table. One that had waited
  four seconds for a metadata lock wrote a row dated four seconds before ``trx_started`` (measured on 9.7). Instead:
  either the transaction already had rows at the previous run, and keeps the bound that it got then; or it had none, and
  all its timestamps are from statements that were running then or started later: ``Memory.floor``.

A prepared XA transaction has no session and gets a new start time after a restart. While there is one that the previous
run did not see, the bound does not advance.

All times are microseconds since the epoch in UTC, by the primary's clock. The invariant does not cover a clock that is
set back, or a new primary whose clock is behind; ``skew`` is the margin for those.
"""

from __future__ import annotations

import dataclasses
from typing import Any, Mapping, NamedTuple, Optional

SECOND = 1_000_000
REMEMBERED = 1_000
"""Maximum number of open transactions that are tracked individually."""


class Transaction(NamedTuple):
    """An open transaction that has written rows.

    :param identity: stable while the transaction is open, and unique across servers.
    :param started: its start time; only a first run relies on it.
    :param detached: it has no session, so its start time may be that of the server.
    """

    identity: str
    started: int
    detached: bool = False


@dataclasses.dataclass(frozen=True)
class Activity:
    """The primary's activity, read in this order: ``now``; the start of the oldest running ``statement`` (None if there
    is none); the open ``transactions``.
    """

    now: int
    statement: Optional[int] = None
    transactions: tuple[Transaction, ...] = ()


LEAST = 60.0
"""Minimum look-back in seconds: the newest rows are in flight and are left to the next run."""


@dataclasses.dataclass(frozen=True)
class Policy:
    """Window parameters, in seconds.

    :param settle: newer rows are left to the next run, because most of them are in flight.
    :param skew: how far clocks may differ or be set back.
    :param first: how far the first run looks back; at most half of ``look_back``.
    :param look_back: the maximum for any run.
    """

    settle: float = 2.0
    skew: float = 10.0
    first: float = 3600.0
    look_back: float = 86400.0


@dataclasses.dataclass(frozen=True)
class WindowState:
    """The state that a run stores for the next one. The field names are JSON keys.

    :param high: all committed rows before this time were compared.
    :param bound: no uncommitted row has an earlier timestamp.
    :param floor: the same bound for statements that had not written anything yet.
    :param open: the bounds of individual transactions; ``whole``: it lists all open transactions.
    """

    now: int
    high: int
    bound: int
    floor: int
    open: Mapping[str, int] = dataclasses.field(default_factory=dict)
    whole: bool = True

    def as_state(self) -> dict[str, Any]:
        """Return the state as a JSON-compatible dict."""
        return {**dataclasses.asdict(self), "open": dict(self.open)}

    @classmethod
    def from_state(cls, state: Mapping[str, Any]) -> WindowState:
        """Deserialize the output of ``as_state``; raise ``ValueError`` for anything else."""
        try:
            times = {name: int(state[name]) for name in ("now", "high", "bound", "floor")}
            known = {str(name): int(bound) for name, bound in state["open"].items()}
            return cls(open=known, whole=bool(state["whole"]), **times)
        except (KeyError, TypeError, AttributeError) as error:
            raise ValueError(f"invalid window state: {error}") from error


@dataclasses.dataclass(frozen=True)
class Window:
    """The timestamps ``low <= timestamp < high``; both bounds are whole seconds.

    :param wanted: the start that the invariant requires; before ``low`` only if the window is truncated (``cut``).
    :param after: the state to store if the whole window was compared.
    :param base: ``wanted`` without the skew margin.
    """

    low: int
    high: int
    wanted: int
    after: WindowState
    base: int

    @property
    def cut(self) -> bool:
        """Return whether ``look_back`` truncated the window, which makes it incomplete whatever it finds."""
        return self.wanted < self.low

    @property
    def covered(self) -> float:
        """Return the fraction of the required window that this one covers, 0 to 1."""
        return (self.high - self.low) / max(self.high - self.wanted, 1)

    def remember(self, *, finished: bool) -> WindowState:
        """Return the state for the next run.

        :param finished: the whole required window was compared and matched. Otherwise the next window starts where this
            one did, so a difference is reported until it is fixed and no uncompared rows are forgotten. Once that
            exceeds ``look_back``, windows are truncated and cannot pass until an operator has checked the whole table
            and reset the state.
        """
        return self.after if finished and not self.cut else dataclasses.replace(self.after, high=self.base)


def window(previous: Optional[WindowState], activity: Activity, policy: Policy) -> Window:
    """Compute the window of a run.

    :param previous: the state from the previous run; None for the first run, which starts ``first`` seconds ago. Rows
        committed before the first run with an earlier timestamp are not checked. For transactions that are open at that
        time, their start time is used as the bound.
    """
    now = activity.now
    furthest = now - _micro(policy.look_back)
    if previous is None:
        first = max(now - _micro(policy.first), now - _micro(policy.look_back) // 2)
        oldest = min([first, *(each.started for each in activity.transactions)])
        before = WindowState(now, high=first, bound=first, floor=oldest)
    else:
        before = previous
    base = min(before.high, before.bound)
    if now < before.now - _micro(policy.skew):
        # The clock went back, so new rows may have timestamps in any range already compared. Truncate the window.
        base = min(base, furthest - SECOND)
    wanted = _second(base - (_micro(policy.skew) if previous else 0))
    low = max(wanted, _second(furthest))
    high = max(_second(now - _micro(policy.settle)), _second(before.high), low)
    return Window(low, high, wanted, _after(before, activity, high), base)


def _after(before: WindowState, activity: Activity, high: int) -> WindowState:
    floor = activity.now if activity.statement is None else min(activity.now, activity.statement)
    bounds = {}
    for transaction in activity.transactions:
        known = before.open.get(transaction.identity)
        if known is None:
            unknown = transaction.detached or not before.whole
            known = min(before.bound, before.floor) if unknown else before.floor
        bounds[transaction.identity] = known
    bound = min([floor, *bounds.values()])
    kept = dict(sorted(bounds.items(), key=lambda item: item[1])[:REMEMBERED])
    return WindowState(activity.now, high, bound, floor, kept, len(kept) == len(bounds))


def _micro(seconds: float) -> int:
    return int(seconds * SECOND)


def _second(time: int) -> int:
    """Round down to a whole second, as a column without fractional seconds does."""
    return time // SECOND * SECOND
