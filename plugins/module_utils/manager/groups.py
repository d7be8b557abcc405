# SPDX-License-Identifier: BSD-2-Clause
"""Monitors InnoDB Clusters, one thread each. They elect their own primary, so this never changes a server."""

from __future__ import annotations

import contextlib
import threading
import time
from typing import Any, Callable, Mapping, Sequence

from ..errors import HaError
from ..group import read, status
from ..group.state import ONLINE, RECOVERING, UNREACHABLE, Snapshot
from ..server.state import FAILED, NoAnswer
from . import readiness, verdict
from .backups import Backups
from .config import ClusterConfig
from .status import layout_options

POLL_INTERVAL = 1.0
TIMEOUT = 2.0

Entry = Mapping[str, Any]


def entry(config: ClusterConfig, snapshot: Snapshot, before: Entry, now: float) -> dict[str, Any]:
    """Build a cluster's entry of ``api.status()``. Pure.

    :param before: the previous entry, which gives the start times of unchanged states.
    """
    found = status.judge(snapshot)
    if found.state == status.SPLIT_BRAIN:
        state, writes = verdict.DEGRADED, readiness.UNSAFE
    elif found.state == UNREACHABLE:
        state, writes = verdict.UNKNOWN, readiness.UNKNOWN
    elif found.state not in status.SERVING:
        state, writes = verdict.DEAD, readiness.CLOSED
    else:
        state = verdict.DEGRADED if found.reasons else verdict.HEALTHY
        unseen = found.primary is not None and found.primary.node is None
        serves = any(each.mode == "R/W" for each in found.rows)
        writes = readiness.OPEN if serves else readiness.UNKNOWN if unseen else readiness.CLOSED
    since = before["writes"]["since"] if before and before["writes"]["state"] == writes else now
    # A power failure of all members appears to the manager as UNREACHABLE.
    impacted = writes in (readiness.CLOSED, readiness.UNSAFE) or found.state == UNREACHABLE
    return {
        "verdict": state,
        "reasons": found.reasons,
        "since": before["since"] if before.get("verdict") == state else now,
        "action": "none",
        "primary": found.primary.name if found.primary else None,
        "writes": {"state": writes, "since": since, "wake_at": since + config.wake_after if impacted else None},
        "failover": {"possible": found.tolerates > 0},
        "members": {each.name: _member(each, snapshot) for each in found.rows},
        "group": {"status": found.state, "tolerates": found.tolerates, "shell": status.as_shell(found)},
        "layout": layout_options(config),
        "updated_at": now,
    }


def _member(row: status.Row, snapshot: Snapshot) -> dict[str, Any]:
    given = next((each for each in snapshot.members if each.name == row.name), None)
    silent = snapshot.silent.get(row.name)
    return {
        "address": row.address,
        "zone": given.zone if given else "",
        "city": given.city if given else "",
        "role": "primary" if row.role == "PRIMARY" else "replica",
        "answer": "ok" if row.node else silent.kind if silent else "not_asked",
        "writable": row.mode == "R/W" if row.node else None,
        "receiver": {ONLINE: "ON", RECOVERING: "CONNECTING"}.get(row.state, "OFF"),
        "group_state": row.state,
        "lag_s": row.node.lag if row.node and row.state == ONLINE else None,
    }


def explained(name: str, known: Entry) -> dict[str, Any]:
    """Build the result of ``api.explain()``. Pure."""
    elects = known["group"].get("tolerates")
    would = (
        "the group would elect a new primary automatically"
        if elects
        else "the group would lose quorum and could not elect a new primary"
    )
    nothing: dict[str, list[str]] = {"plan": [], "obstacles": [], "durability": []}
    return {"cluster": name, "verdict": known["verdict"], "reasons": known["reasons"], "would": would, **nothing}


class _Monitor:
    def __init__(self, config: ClusterConfig, log: Callable[[str], None]) -> None:
        self.config = config
        self.entry: Entry = {}
        self.end = threading.Event()
        self._log = log
        threading.Thread(target=self._run, name=f"group-{config.name}", daemon=True).start()

    def _run(self) -> None:
        config, last = self.config, ""
        backups = Backups(lambda name, why: self._log(f"{name}: backups: {why}"))
        pool = read.pool(config.members, config.login, connect_within=TIMEOUT)
        with contextlib.closing(backups), contextlib.closing(pool):
            while not self.end.is_set():
                try:
                    snapshot = read.snapshot(pool, config.name, within=TIMEOUT)
                except HaError as error:
                    silent = {each.name: NoAnswer(each.name, FAILED, error.message) for each in config.members}
                    snapshot = Snapshot(config.name, config.members, {}, silent)
                backups.tick(config)
                known = backups.of(config.name)
                self.entry = {
                    **entry(config, snapshot, self.entry, time.time()),
                    "backups": known.as_json() if known is not None else None,
                }
                state = f"{config.name}: {self.entry['group']['status']}, primary {self.entry['primary'] or 'none'}"
                if state != last:
                    self._log(last := state)
                self.end.wait(POLL_INTERVAL)


class Groups:
    """The monitored InnoDB Clusters. One thread reconfigures them, atomically; any thread may read the status."""

    def __init__(self, log: Callable[[str], None]) -> None:
        self._log = log
        self._watches: dict[str, _Monitor] = {}

    def configure(self, configs: Sequence[ClusterConfig]) -> None:
        unchanged = {name: each for name, each in self._watches.items() if each.config in configs}
        for name in self._watches.keys() - unchanged.keys():
            self._watches[name].end.set()
        self._watches = {each.name: unchanged.get(each.name) or _Monitor(each, self._log) for each in configs}

    def status(self) -> dict[str, Entry]:
        not_yet = {"verdict": verdict.UNKNOWN, "reasons": ["not polled yet"], "members": {}, "group": {}}
        return {name: each.entry or not_yet for name, each in self._watches.items()}
