# SPDX-License-Identifier: GPL-3.0-or-later
"""A cluster in simulated time: tests inject events, and the simulation produces the manager's poll results."""

from __future__ import annotations

import dataclasses
from typing import Any

from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager import verdict as verdicts
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.sample import PollFailure, Sample
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.verdict import (
    ClusterState,
    PartitionThreshold,
    Tick,
    Timing,
    Verdict,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import (
    CONNECTING,
    FAILED,
    OFF,
    ON,
    REFUSED,
    TIMED_OUT,
    Member,
    TermRow,
)

from .fake_mysqld import uuid_of

PERIOD = 0.5
"""Seconds between two replication heartbeats, and between two keeper heartbeats."""


@dataclasses.dataclass
class Replica:
    receiver: str = ON
    path: bool = True
    reachable: bool = True
    hung: bool = False
    heartbeats: int = 0
    heard_at: float = 0.0
    beat: int = 0
    source: str = uuid_of(1)
    queueing: str = ""


class SimulatedCluster:
    """db1 is the primary; the others are semi-sync replicas. ``advance`` passes time; ``tick`` is one poll."""

    def __init__(self, size: int = 3, k: int = 1, *, cut_after: float = PartitionThreshold.after) -> None:
        self.now = 100.0
        self.timing = Timing()
        self.cut = PartitionThreshold(cut_after)
        self.watched = ClusterState()
        self.verdict = Verdict("", ())
        self.state = "running"  # or killed, hung, closing
        self.reachable = True
        self.kind = TIMED_OUT
        self.writable = True
        self.offline = False
        self.disk = True
        self.full = False
        self.reports_shutdown = False
        self.large = ""
        """The stage of a large transaction that blocks all other commits: being written to the binlog, or sent."""
        self.waits = ""
        self.sending = 0
        self.committed_at = self.now
        self.beat = 1
        self.wall = 1_763_700_000.0
        self.uuids = {f"db{i}": uuid_of(i) for i in range(1, size + 1)}
        members = tuple(Member(n, "127.0.0.1", server_uuid=u) for n, u in self.uuids.items())
        self.term: TermRow | None = TermRow(3, 2, uuid_of(1), members, k)
        self.replicas = {f"db{i}": Replica(heard_at=self.now) for i in range(2, size + 1)}
        self.seen: list[tuple[float, str]] = []
        self.answers: dict[str, Any] = {}

    # --- events ------------------------------------------------------------------------------------------------------
    def kill(self) -> None:
        self.state = "killed"
        for replica in self.replicas.values():
            if replica.receiver == ON and replica.path:
                replica.receiver = CONNECTING

    def hang(self) -> None:
        self.state = "hung"

    def shut_down(self, *, reports_shutdown: bool = False) -> None:
        """Close the primary's port and disconnect its clients, leaving its replicas connected.

        :param reports_shutdown: it returns a shutdown error to one more query on an open connection.
        """
        self.state = "closing"
        self.reports_shutdown = reports_shutdown

    def commit_large(self, where: str) -> None:
        """Start a large commit. ``write``: to the binlog; ``send``: to the replicas, which show no progress yet."""
        self.large = where
        for replica in self.replicas.values():
            replica.queueing = f"{uuid_of(1)}:99" if where == "send" else ""

    def revive(self) -> None:
        self.state = "running"

    def cut_replication(self, *names: str) -> None:
        for name in names or self.replicas:
            self.replicas[name].path = False

    def advance(self, seconds: float) -> None:
        """Pass time. Heartbeats arrive while the primary, the network path and the replica are up."""
        end = self.now + seconds
        while True:
            following = (int(self.now / PERIOD + 1e-9) + 1) * PERIOD
            if following > end + 1e-9:
                break
            self.now = following
            self._beat()
        self.now = end

    def _beat(self) -> None:
        for replica in self.replicas.values():
            # Any other source is assumed to be alive.
            replica.heartbeats += replica.source != uuid_of(1)
        if self.state not in ("running", "closing") or self.large == "send":
            return
        hearing = [
            r for r in self.replicas.values() if r.path and not r.hung and r.receiver != OFF and r.source == uuid_of(1)
        ]
        for replica in hearing:
            replica.receiver = ON
            replica.heartbeats += 1
            replica.heard_at = self.now
        if self.state == "closing" or self.large:
            return
        if self.writable and self.disk and not self.full and self.term is not None and len(hearing) >= self.term.k:
            self.beat += 1
            self.committed_at = self.now
            for replica in hearing:
                replica.beat = self.beat

    # --- poll results ------------------------------------------------------------------------------------------------
    def _sample(self, name: str, **values: Any) -> Sample:
        common = {"clock": self.wall + self.now, "term": self.term, "beat_term": 2}
        return Sample(name, self.now, self.now + 0.001, self.uuids[name], **{**common, **values})

    def _silence(self, name: str, kind: str) -> PollFailure:
        return PollFailure(name, self.now, self.now + 0.4, kind, f"{name}: {kind}")

    def poll(self) -> dict[str, Any]:
        answers: dict[str, Any] = {}
        if not self.reachable or self.state == "hung":
            answers["db1"] = self._silence("db1", self.kind)
        elif self.state == "closing" and self.reports_shutdown:
            self.reports_shutdown = False
            answers["db1"] = dataclasses.replace(self._silence("db1", FAILED), errno=1053)
        elif self.state in ("killed", "closing"):
            answers["db1"] = self._silence("db1", REFUSED)
        else:
            waiting = 0 if sum(r.path for r in self.replicas.values()) >= (self.term.k if self.term else 0) else 3
            answers["db1"] = self._sample(
                "db1",
                writable=self.writable,
                offline=self.offline,
                beat_sequence=self.beat,
                source_enabled=True,
                source_active=True,
                wait_sessions=waiting,
                waits=self.waits,
                sending=self.sending,
                no_space=self.full and self.now - self.committed_at > 1.5,
            )
        for name, replica in self.replicas.items():
            if replica.reachable and not replica.hung:
                answers[name] = self._sample(
                    name,
                    writable=False,
                    receiver=replica.receiver,
                    source_uuid=replica.source,
                    heartbeats=replica.heartbeats,
                    beat_sequence=replica.beat,
                    last_queued=f"{uuid_of(1)}:{replica.beat}",
                    queueing=replica.queueing,
                )
            else:
                answers[name] = self._silence(name, TIMED_OUT)
        return answers

    def tick(self, *, late: bool = False) -> Verdict:
        self.answers = self.poll()
        ended = max(self.now, *(a.answered_at for a in self.answers.values()))
        self.watched = verdicts.record_tick(self.watched, Tick(self.now, ended, self.answers, late))
        self.verdict = verdicts.judge(self.watched, self.timing, self.cut)
        self.watched = verdicts.store_suspicion(self.watched, self.verdict)
        self.seen.append((self.now, self.verdict.verdict))
        return self.verdict

    def watch(self, seconds: float) -> list[str]:
        """Poll for that long, including the extra polls that verdicts request, like the loop. Return the verdicts."""
        end = self.now + seconds
        begun = len(self.seen)
        due = self.now
        while self.now <= end:
            verdict = self.tick()
            if self.now >= due:
                due += self.timing.tick
            following = due if verdict.poll_again is None else min(due, self.now + max(verdict.poll_again, 0.02))
            self.advance(following - self.now)
        return [what for _at, what in self.seen[begun:]]

    def until(self, wanted: str, seconds: float) -> float:
        """Return the seconds until the verdict appears; fail if it does not."""
        began = self.now
        seen = self.watch(seconds)
        assert wanted in seen, f"{wanted} was not seen in {seconds} s: {seen[-6:]}, {self.verdict.reasons}"
        return next(at for at, what in self.seen if what == wanted and at >= began) - began
