# SPDX-License-Identifier: BSD-2-Clause
"""Checkpoints that let an interrupted consistency check resume.

One small file is replaced atomically after each table, and periodically within a large table. It applies only to the
same request: with different tables, replicas or modes, or if it is too old, the check starts over.
"""

from __future__ import annotations

import dataclasses
import hashlib
import json
import os
from typing import Any, Mapping, Optional

from ..files import durable_file
from . import state_file

FORMAT = 3
OLDEST = 36 * 3600.0
"""Maximum age of a checkpoint in seconds; long enough for a nightly timer to resume."""

_IN_FILE, _INLINE_RESULTS = {"in_file": True}, 100
_STARTED_WITHIN = 5.0
"""Tolerance for a server's start time in seconds: uptime is in whole seconds, and the clock may be adjusted."""


@dataclasses.dataclass
class TablePosition:
    """The position within a table: up to key ``after``, it is identical on all ``replicas``. Stored as JSON.

    :param table: see ``name_of``. ``layout``: digest of the table definition, since another key sorts differently.
    :param rows: rows compared so far.
    """

    table: str
    layout: str
    replicas: list[str]
    after: list[Any]
    rows: int


@dataclasses.dataclass
class State:
    """The content of a checkpoint. The field names are JSON keys.

    :param question: fingerprint of the request. ``done``: results, by ``name_of`` mode, schema, table and replica.
    :param place: the position within the current table.
    :param repair: the repair plans for the results. ``line``: the progress message.
    :param started: each server's start time, in seconds since the epoch by its own clock.
    :param executed: the primary's GTID set that the ``recent_binlog`` results cover; empty if not known yet.
    :param saved_at: when the checkpoint was written.
    """

    question: str
    started_at: float
    done: dict[str, dict[str, Any]] = dataclasses.field(default_factory=dict)
    place: Optional[TablePosition] = None
    repair: list[dict[str, Any]] = dataclasses.field(default_factory=list)
    line: str = ""
    started: dict[str, float] = dataclasses.field(default_factory=dict)
    executed: str = ""
    saved_at: float = 0.0

    def as_json(self) -> dict[str, Any]:
        """Return the state as a JSON-compatible dict. It is not copied: with thousands of tables that would take longer
        than writing it.
        """
        return {"format": FORMAT, **vars(self), "place": self.place and vars(self.place)}


def state_from(stored: Mapping[str, Any]) -> Optional[State]:
    """Deserialize a state; return None if it has another format version."""
    fields = {name: value for name, value in stored.items() if name not in ("format", "place")}
    place = stored.get("place")
    if stored.get("format") != FORMAT:
        return None
    try:
        state = State(**fields, place=TablePosition(**place) if place else None)
        return dataclasses.replace(state, started_at=float(state.started_at), saved_at=float(state.saved_at))
    except (TypeError, ValueError):
        return None


def drop_restarted(state: State, started: Mapping[str, float], primary: str) -> Optional[State]:
    """Drop the results of replicas that have restarted, since they may have been restored or cloned. Pure.

    :param started: the start time of each reachable server, as in ``State.started``.
    :returns: None if the primary has restarted.
    """
    restarted = {name for name, at in started.items() if abs(state.started.get(name, at) - at) > _STARTED_WITHIN}
    if primary in restarted:
        return None
    place = state.place if state.place and not restarted & {*state.place.replicas} else None
    done = {name: each for name, each in state.done.items() if json.loads(name)[-1] not in restarted}
    repair = [plan for plan in state.repair if plan["replica"] not in restarted]
    return dataclasses.replace(state, place=place, done=done, repair=repair, started={**state.started, **started})


def name_of(*parts: str) -> str:
    """Join names into an unambiguous key; a schema name may contain a dot."""
    return json.dumps(parts)


def fingerprint(**asked: Any) -> str:
    """Return a fingerprint of the request parameters."""
    return hashlib.sha256(json.dumps(asked, sort_keys=True, default=str).encode()).hexdigest()


class Checkpoint:
    """The checkpoint file of one cluster. Without a directory nothing is stored.

    :param inline_state: the state returned by the previous invocation of this run, if the caller passes it on.
    :raises HaError: ``state_unwritable``.
    """

    def __init__(self, directory: str, cluster: str, inline_state: Optional[Mapping[str, Any]] = None) -> None:
        self._inline_state = inline_state
        self._path = os.path.join(directory, f"{cluster}.run.json") if directory else ""

    def load(self, asked: str, now: float, oldest: float = OLDEST) -> Optional[State]:
        """Return the state of an earlier run or invocation with this fingerprint; None to start over."""
        # If it is missing or has another format, everything is compared again, which is always safe.
        inline = None if self._inline_state == _IN_FILE else self._inline_state
        state = state_from(inline or durable_file.read_json_or_empty(self._path))
        if state is None or state.question != asked:
            return None
        return state if self._inline_state or 0 <= now - state.saved_at <= oldest else None

    def position(self) -> Optional[tuple[str, int, Optional[TablePosition]]]:
        """Return how far the stored run has come; None if there is none."""
        state = state_from(durable_file.read_json_or_empty(self._path))
        return (state.question, len(state.done), state.place) if state else None

    def for_next_invocation(self, state: State) -> Mapping[str, Any]:
        """Return the ``inline_state`` for the next invocation: the state, or if it is large a reference to the file.

        Ansible would take longer to pass on thousands of results than the check takes to compute them.
        """
        return dict(_IN_FILE) if self._path and len(state.done) > _INLINE_RESULTS else state.as_json()

    def save(self, state: State) -> None:
        if self._path:
            state_file.write(self._path, state.as_json())

    def forget(self) -> None:
        """Delete the checkpoint of a finished run."""
        state_file.remove(self._path)
