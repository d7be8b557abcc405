# SPDX-License-Identifier: BSD-2-Clause
"""What a switchover does for the applications: it handles long writers, and has the keepers warm up and drain.

The proof depends on none of it, so a keeper that fails or does not answer only causes a note.
"""

from __future__ import annotations

import contextlib
from typing import Any, Iterator, Optional

from ..errors import HaError
from ..refusal import Refusal
from ..server.client_sessions import ENDED
from ..server.keeper_requests import DRAIN, PREPARE, WARM
from ..topology.primary_watch import primary_lost
from . import plan
from .current_run import Run
from .plan import Start

_SETTLE_SECONDS = 3.0
_RECHECK_SECONDS = 0.25
_REPLY_SECONDS = 2.0
"""Seconds for a keeper to notice a request and to reply, on top of the request's own limit."""
_POLL_EVERY = {WARM: 0.1, PREPARE: 0.05, DRAIN: 0.01}


def handle_long_writers(run: Run, start: Start) -> Optional[Refusal]:
    """Wait for long write transactions or end them, as requested. Return a refusal if any remain."""
    if run.request.replaces(start.old_primary):
        return plan.check_long_transactions(start, _end_orphans(run, start))
    until = run.effects.clock() + run.request.switchover_timeout
    ended: set[int] = set()
    while found := _long_writers(run, start):
        if run.request.long_writers == plan.REFUSE_FOR_WRITERS or run.effects.clock() >= until:
            break
        # A killed transaction is listed until it is rolled back.
        for each in found if run.request.long_writers == plan.END_WRITERS else ():
            if each["thread"] not in ended and run.effects.end_session(start.old_primary, each["thread"]) == ENDED:
                ended.add(each["thread"])
                run.report.notes.append(f"{start.old_primary}: killed {plan.describe_writers([each])}")
    return plan.check_long_transactions(start, found)


def _long_writers(run: Run, start: Start) -> list[dict[str, Any]]:
    """Return the old writers that do not end soon. At full load, a short one can queue for seconds for its row."""

    def read() -> list[dict[str, Any]]:
        with watching_primary(start):
            return run.effects.long_writers(start.old_primary, run.request.block_budget)

    found, until = read(), run.effects.clock() + _SETTLE_SECONDS
    while found and run.effects.clock() < until:
        run.effects.wait(_RECHECK_SECONDS)
        threads = {each["thread"] for each in found}
        found = [each for each in read() if each["thread"] in threads]
    return found


def _end_orphans(run: Run, start: Start) -> list[dict[str, Any]]:
    """End the old transactions that wait for clients which are cut off. Return the old ones that are changing rows."""
    ended: set[int] = set()
    while True:
        found = run.effects.blockers(start.old_primary, run.request.block_budget)
        working = [each for each in found if not each["idle"] and each["rows_modified"] and each["thread"] not in ended]
        orphans = {each["thread"] for each in found if each["idle"]} - ended
        if working or not orphans:
            break
        for thread in sorted(orphans):
            run.effects.end_session(start.old_primary, thread)
        ended |= orphans
    if ended:
        run.report.notes.append(f"{start.old_primary}: killed {len(ended)} sessions with idle transactions")
    return working


@contextlib.contextmanager
def watching_primary(start: Start) -> Iterator[None]:
    """Turn the failure of a statement on the old primary into ``primary_lost``, so that a failover can take over."""
    try:
        yield
    except HaError as error:
        raise primary_lost(start.old_primary, error.message) from error


def warm_up(run: Run, start: Start) -> None:
    """Have the target load the indexes that the primary has cached."""
    if not run.request.warm_up_timeout or run.effects.keeper_reply(start.target) is None:
        return
    try:
        indexes = run.effects.cached_indexes(start.old_primary)
    except HaError as error:
        run.report.notes.append(f"{start.target} was not warmed up: {error.message}")
        return
    if indexes:
        _ask(run, start, start.target, {"step": WARM, "limit": run.request.warm_up_timeout, "indexes": indexes})


def prepare_drain(run: Run, start: Start) -> bool:
    """Return whether the primary's keeper is ready to drain."""
    with watching_primary(start):
        if run.effects.keeper_reply(start.old_primary) is None:
            return False
        run.effects.connect_ahead(start.old_primary)
    return _ask(run, start, start.old_primary, {"step": PREPARE, "limit": run.request.block_budget})


def drain(run: Run, start: Start) -> None:
    """Have the primary's keeper hold new connections, and end the sessions between their transactions."""
    _ask(run, start, start.old_primary, {"step": DRAIN, "limit": run.request.block_budget})


def admit_clients(run: Run, start: Start) -> None:
    """Undo ``drain``, which also ends with the connection."""
    with contextlib.suppress(HaError):
        run.effects.ask_keeper(start.old_primary, None)


def _ask(run: Run, start: Start, name: str, request: dict[str, Any]) -> bool:
    """Wait for the reply to a request. Return whether there was one, without a note."""
    step, on_primary = request["step"], name == start.old_primary
    identity, until = f"{run.journal.run_id} {step}", run.effects.clock() + 1.25 * request["limit"] + _REPLY_SECONDS
    with watching_primary(start) if on_primary else contextlib.nullcontext():
        run.effects.ask_keeper(name, {**request, "id": identity})
        while (reply := run.effects.keeper_reply(name) or {}).get("id") != identity and run.effects.clock() < until:
            run.effects.pause(_POLL_EVERY[step])
            if not on_primary:
                with watching_primary(start):
                    run.effects.executed(start.old_primary)
    note = reply["note"] if reply.get("id") == identity else f"its keeper did not {step} in time"
    if note:
        run.report.notes.append(f"{name}: {note}")
    return not note
