"""Defects injected into the consistency check, one at a time. One of the cases must detect each.

A mutant applies only to the case's own checks. The final check that everything is undone runs without it.
"""

from __future__ import annotations

import dataclasses
import re
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from types import ModuleType
from typing import Any
from unittest import mock

from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency import (
    chunk_compare,
    keyless_compare,
    preflight,
    recheck,
    run,
    snapshot,
    table_check,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency.recent import activity
from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency.recent import prepare as recent
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import GtidSet
from ansible_collections.lossless.mysql_ha.plugins.module_utils.rows import canonical, confirmation

Patch = tuple[Any, str, Any]
"""The object, the attribute name, and the replacement."""

_LAST_IS_NULL = re.compile(r", ISNULL\(`[^`]+`\)")
_WAITS: tuple[ModuleType, ...] = (recheck, chunk_compare, keyless_compare, table_check, run)
HELD = 5.0
"""Seconds for which the mutant holds a lock whose limit is two."""


@dataclass(frozen=True)
class Mutant:
    """A mutant. ``case`` must detect it. ``breaks``: the checks that it may fail; at least one must fail."""

    description: str
    case: str
    breaks: frozenset[str]
    patches: Callable[[], list[Patch]]


def _at_once() -> list[Patch]:
    return [
        (confirmation, "CONFIRMED_BY", 1),
        *((module, "ROW_CONFIRMED_BY", 1) for module in (recheck, keyless_compare)),
        (recheck.Recheck, "_confirm_after_primary_catches_up", lambda _self, different: different),
    ]


def _no_barrier() -> list[Patch]:
    return [(module, "wait_executed", lambda *_asked, **_more: True) for module in _WAITS]


def _one_way() -> list[Patch]:
    original = confirmation.MismatchTracker.see

    def see(self: Any, on_primary: Mapping[Any, str], on_replica: Mapping[Any, str]) -> None:
        original(
            self, on_primary, {identity: value for identity, value in on_replica.items() if identity in on_primary}
        )

    return [(confirmation.MismatchTracker, "see", see)]


def _no_lengths() -> list[Patch]:
    original = canonical.plan
    return [(canonical, "plan", lambda columns: original(columns)._replace(lengths=()))]


def _no_nulls() -> list[Patch]:
    """Give NULL the length of an empty string, and omit the NULL flag of the last column."""
    original = canonical.text
    return [(canonical, "text", lambda columns: _LAST_IS_NULL.sub("", original(columns).replace(", -1)", ", 0)")))]


def _xor_alone() -> list[Patch]:
    original = canonical.aggregate

    def aggregate(columns: Any, *, multiset: bool = False) -> str:
        shown = original(columns, multiset=multiset)
        return shown.partition(", CAST(SUM(")[0] + ", '0' AS total" if multiset else shown

    return [(canonical, "aggregate", aggregate)]


def _reals_as_text() -> list[Patch]:
    return [(canonical, "REALS", frozenset())]


def _lock_kept() -> list[Patch]:
    original = recheck.Recheck._while_locked

    def while_locked(self: Any, key: Any) -> Any:
        found = original(self, key)
        time.sleep(HELD)
        return found

    # Otherwise the server would end the transaction itself.
    return [(recheck.Recheck, "_while_locked", while_locked), (recheck, "_HELD_OVER", 2 * HELD)]


def _standstill_unseen() -> list[Patch]:
    return [(preflight, "_stopped", lambda *_states: None), *_no_barrier()]


def _no_watermark() -> list[Patch]:
    def unremembered(primary: Any, *, within: float, **more: Any) -> Any:
        found = activity.activity(primary, within=within, **more)
        return dataclasses.replace(found, statement=None, transactions=())

    return [(recent, "activity", unremembered)]


def _no_snapshot() -> list[Patch]:
    original = snapshot._open

    def read_on(primary: Any, *more: Any) -> str:
        gtids = original(primary, *more)
        primary.execute("ROLLBACK", within=10.0)
        primary.execute("SET SESSION transaction_isolation = 'READ-COMMITTED'", within=10.0)
        primary.execute("START TRANSACTION READ ONLY", within=10.0)
        return gtids

    return [(snapshot, "_open", read_on)]


def _deletes_unseen() -> list[Patch]:
    """Skip deleted rows, like a tool that checks only those rows from the binlog that still exist."""
    original = recheck.Recheck._read

    def read(self: Any, session: Any, keys: Any) -> Any:
        found = original(self, session, keys)
        if session is self._primary:
            self._on_primary = set(found)
            return found
        return {key: value for key, value in found.items() if key in self._on_primary}

    return [(recheck.Recheck, "_read", read)]


_FALSE = frozenset({"nothing_else", "verdicts", "steady"})
MUTANTS: Mapping[str, Mutant] = {
    "confirmed_at_once": Mutant("a difference counts after a single observation", "clean", _FALSE, _at_once),
    "no_barrier": Mutant(
        "the replica is read without waiting for it",
        "delayed",
        frozenset({"steady", "patient", "impatient"}),
        _no_barrier,
    ),
    "one_way": Mutant(
        "rows that only the replica has are ignored", "planted", frozenset({"found", "verdicts"}), _one_way
    ),
    "no_lengths": Mutant(
        "a digest with a separator, and no lengths",
        "collisions",
        frozenset({"found", "verdicts"}),
        _no_lengths,
    ),
    "no_nulls": Mutant("a digest that leaves NULL out", "collisions", frozenset({"found", "verdicts"}), _no_nulls),
    "reals_as_text": Mutant(
        "FLOAT and DOUBLE are compared as displayed text", "collisions", frozenset({"found"}), _reals_as_text
    ),
    "xor_alone": Mutant(
        "rows without a key are aggregated by XOR alone",
        "twins",
        frozenset({"found", "verdicts", "verdict"}),
        _xor_alone,
    ),
    "standstill_unseen": Mutant(
        "a stopped applier is not detected",
        "applier_stopped",
        _FALSE | {"servers", "verdict"},
        _standstill_unseen,
    ),
    "errant_unseen": Mutant(
        "errant transactions are not detected",
        "errant",
        frozenset({"servers"}),
        lambda: [(preflight, "errant", lambda *_states: GtidSet())],
    ),
    "lock_kept": Mutant(
        f"a row stays locked for {HELD:g} s", "hot", frozenset({"waited", "verdicts", "nothing_else"}), _lock_kept
    ),
    "in_flight": Mutant(
        "the first difference counts, without waiting for the replica",
        "paced",
        _FALSE,
        lambda: [*_at_once(), *_no_barrier()],
    ),
    "no_snapshot": Mutant(
        "the primary is not read from a snapshot",
        "snapshot",
        frozenset({"found", "nothing_else", "verdicts"}),
        _no_snapshot,
    ),
    "no_watermark": Mutant(
        "open transactions are not recorded",
        "long_transaction",
        frozenset({"found", "verdicts", "verdict"}),
        _no_watermark,
    ),
    "one_way_by_time": Mutant(
        "only rows that the primary has are compared", "recent", frozenset({"found", "verdicts"}), _one_way
    ),
    "deletes_unseen": Mutant(
        "rows deleted on the primary are not compared",
        "touched",
        frozenset({"found", "verdicts"}),
        _deletes_unseen,
    ),
    "layouts_unseen": Mutant(
        "definitions are not compared",
        "schema",
        frozenset({"schema", "verdicts", "verdict"}),
        lambda: [(table_check, "layout_difference", lambda *_layouts: ("", ()))],
    ),
}


@contextmanager
def applied(name: str) -> Iterator[None]:
    """Apply the named mutant for the duration of the block; none if the name is empty."""
    with ExitStack() as stack:
        for target, attribute, value in MUTANTS[name].patches() if name else ():
            stack.enter_context(mock.patch.object(target, attribute, value))
        yield
