# SPDX-License-Identifier: GPL-3.0-or-later
"""A simulated cluster: what MySQL does for each step, in small effects between which a run can be killed.

It is independent of the planner's predictions. Time does not pass, but an adversary acts: between any two effects an
application commits, and the commit reaches as few replicas as it may.

A transaction is its position in the primary's binlog. A replica has a prefix of the binlog, because it receives in
order.
"""

from __future__ import annotations

import dataclasses
import itertools
from collections.abc import Callable, Iterator
from typing import Any

from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import EMPTY, GtidSet
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication import steps
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication.situation import (
    DesiredState,
    ServerFacts,
    Situation,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.dialect import RETRY_FOREVER
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.settings import MAXIMUM_TIMEOUT_MS, SETTINGS
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import (
    DIFFERENT,
    PENDING,
    TO_BE_CLONED,
    VERIFIED,
    Answer,
    Applier,
    Member,
    NoAnswer,
    Observation,
    Receiver,
    SemiSync,
    ServerState,
    TermRow,
)

GOOD = {s.name: s.expected for s in SETTINGS} | {"sync_relay_log": "1", "lower_case_table_names": "0"}


def uuid(number: int) -> str:
    return f"0000000{number}-0000-0000-0000-000000000000"


def account(number: int) -> str:
    return f"lossless_repl_{number}"


@dataclasses.dataclass
class Host:
    """One server. ``got``: how much of the primary's binlog it has. ``errant``: its errant transactions."""

    number: int
    got: int = 0
    errant: int = 0
    writable: bool = False
    half_open: bool = False
    offline: bool = False
    source: int = 0
    login: str = ""
    retry: int = 1
    attempts: int = RETRY_FOREVER
    version: str = "9.7.4"
    receiver: str = "OFF"
    applier: str = "OFF"
    replica_enabled: bool = False
    replica_active: bool = False
    source_enabled: bool = False
    wait_count: int = 1
    timeout: int = MAXIMUM_TIMEOUT_MS
    no_tx: int = 0
    silent: bool = False
    silence: str = "timed_out"
    broken: bool = False
    restarted: bool = False
    old_password: bool = False
    delay: int = 0
    tables: int = 0
    """Its own tables, from before GTIDs were enabled."""

    @property
    def name(self) -> str:
        return f"s{self.number}"


class Blocked(AssertionError):
    """A commit of the run would wait forever. The planner must never cause that."""


class World:
    """The simulated cluster.

    ``log``: the primary's binlog; each entry is None or a membership record. ``acknowledged``: the length of the binlog
    up to which clients received an OK. ``choose``: the adversary's choice among n.
    """

    def __init__(self, hosts: list[Host], primary: int, choose: Callable[[int], int] = lambda n: 0) -> None:
        self.hosts = {h.number: h for h in hosts}
        self.primary = primary
        self.log: list[TermRow | None] = []
        self.acknowledged = 0
        self.armed_at: int | None = None
        self.purged = 0
        self.user_tables = 0
        self.own_schema = False
        self.locked: set[str] = set()
        self.returns: dict[str, str] = {}
        """The rejoin outcome of demoted servers, by server_uuid."""
        self.counted_unverified = False
        self.choose = choose
        self.wiped_registered = False
        self.writable_without_semi_sync = False
        self.unfenced_too_early = False
        self.blocked = False
        """Whether a client's commit waits forever."""
        self.former: dict[str, Member] = {}
        """Registered servers that are no longer members. One run keeps polling them; another knows only the record."""

    # --- state --------------------------------------------------------------------------------------------------------
    @property
    def p(self) -> Host:
        return self.hosts[self.primary]

    def replicas(self) -> list[Host]:
        return [h for h in self.hosts.values() if h.number != self.primary]

    def attached(self) -> list[Host]:
        return [
            h
            for h in self.replicas()
            if h.receiver == "ON" and h.source == self.primary and h.login not in self.locked and not self.p.offline
        ]

    def active(self) -> list[Host]:
        return [h for h in self.attached() if h.replica_active]

    def row_of(self, host: Host) -> TermRow | None:
        rows = [row for row in self.log[: host.got] if row]
        return rows[-1] if rows else None

    # --- commits ------------------------------------------------------------------------------------------------------
    def commit(self, row: TermRow | None = None) -> bool:
        """Commit on the primary with as few acknowledgements as possible. Return False if it would wait forever."""
        end = len(self.log) + 1
        if self.p.source_enabled:
            able = self.active()
            if len(able) < self.p.wait_count:
                return False
            order = list(itertools.permutations(able, self.p.wait_count))
            chosen = order[self.choose(len(order))]
            for host in chosen:
                host.got = end
        self.log.append(row)
        self.p.got = end
        self.acknowledged = end
        return True

    def application(self) -> None:
        if self.p.writable and not self.p.silent and not self.commit():
            self.blocked = True

    # --- the guarantee ------------------------------------------------------------------------------------------------
    def check(self) -> None:
        """Assert that any server that a proven failover could promote now has every acknowledged transaction."""
        assert not self.wiped_registered, "a registered semi-sync replica of a writable primary was overwritten"
        assert not self.unfenced_too_early, "a server with other data than the primary's was unfenced"
        assert not self.counted_unverified, "a rewound server acknowledges before it was verified"
        assert not self.writable_without_semi_sync, "applications can write without semi-sync"
        replicas = self.replicas()
        for size in range(1, len(replicas) + 1):
            for frozen in itertools.combinations(replicas, size):
                self._check_frozen(frozen)

    def _check_frozen(self, frozen: tuple[Host, ...]) -> None:
        rows = [row for row in map(self.row_of, frozen) if row]
        if not rows:
            return
        row = max(rows, key=lambda r: r.revision)
        registered = {m.server_uuid for m in row.acknowledgers}
        held = [h for h in frozen if uuid(h.number) in registered]
        if not row.n or len(held) < row.n - row.k + 1:
            return
        best = max(h.got for h in held)
        # The last reported semi-sync state: a commit since semi-sync was enabled, and the counter as in the record.
        if self.armed_at is None or best <= self.armed_at or self.p.no_tx > row.no_tx_base:
            return
        assert best >= self.acknowledged, (
            f"acknowledged {self.acknowledged}, the best of {[h.name for h in held]} has {best};"
            f" row {row.revision} with n={row.n}, k={row.k}"
        )
        still = [h for h in self.active() if h not in frozen]
        assert len(still) < self.p.wait_count, (
            f"{[h.name for h in still]} could still acknowledge after {[h.name for h in frozen]} were frozen;"
            f" row {row.revision} with n={row.n}, k={row.k}, the primary waits for {self.p.wait_count}"
        )

    # --- executing ----------------------------------------------------------------------------------------------------
    def effects(self, step: steps.Step, desired: DesiredState) -> Iterator[None]:
        """Execute a step, yielding between its effects."""
        (host,) = (h for h in self.hosts.values() if h.name == step.name)
        yield from getattr(self, f"_{type(step).__name__}")(step, host, desired)
        self._note_semi_sync_enabled()

    def _note_semi_sync_enabled(self) -> None:
        armed = self.p.source_enabled and self.p.timeout == MAXIMUM_TIMEOUT_MS
        if not armed:
            self.armed_at = None
        elif self.armed_at is None:
            self.armed_at = len(self.log)

    def _OpenForAdministration(self, step: Any, host: Host, desired: DesiredState) -> Iterator[None]:
        host.half_open = True
        yield

    def _CreateSchema(self, step: Any, host: Host, desired: DesiredState) -> Iterator[None]:
        for _statement in range(3):
            if not self.commit():
                raise Blocked("creating the schema")
            yield
        self.own_schema = True

    def _Disarm(self, step: Any, host: Host, desired: DesiredState) -> Iterator[None]:
        host.source_enabled = False
        yield

    def _StopAcknowledging(self, step: Any, host: Host, desired: DesiredState) -> Iterator[None]:
        host.replica_enabled = False
        yield
        if host.receiver != "OFF":
            host.receiver, host.replica_active = "OFF", False
            yield
            if step.restart:
                yield from self._start(host)

    def _LockOut(self, step: Any, host: Host, desired: DesiredState) -> Iterator[None]:
        for _account in step.accounts:
            if not self.commit():
                raise Blocked("locking an account")
            # An existing connection continues until its dump thread is killed.
            yield
        self.locked |= set(step.accounts)
        for other in self.replicas():
            if other.login in self.locked and other.receiver == "ON":
                other.receiver = "CONNECTING"
        yield

    def _Readmit(self, step: Any, host: Host, desired: DesiredState) -> Iterator[None]:
        if not self.commit():
            raise Blocked("unlocking an account")
        self.locked.discard(step.account)
        for other in self.replicas():
            if other.login == step.account and other.receiver == "CONNECTING":
                other.receiver = "ON"
        yield

    def _Clone(self, step: Any, host: Host, desired: DesiredState) -> Iterator[None]:
        row = self.row_of(self.p)
        if row and uuid(host.number) in {m.server_uuid for m in row.acknowledgers}:
            self.wiped_registered |= self.p.writable or not step.registered
        (donor,) = (h for h in self.hosts.values() if h.name == step.donor)
        host.receiver = host.applier = "OFF"
        yield
        host.offline = False
        host.got, host.errant, host.broken, host.tables = donor.got, 0, False, 0
        host.source, host.login, host.delay = 0, "", 0
        host.replica_enabled = host.replica_active = False
        yield
        if uuid(host.number) in self.returns:
            self.returns[uuid(host.number)] = VERIFIED
            yield

    def _Repoint(self, step: Any, host: Host, desired: DesiredState) -> Iterator[None]:
        host.receiver, host.replica_active = "OFF", False
        yield
        host.source, host.login, host.retry = self.primary, step.user, desired.connect_retry
        host.attempts = RETRY_FOREVER
        host.old_password = False
        yield
        host.replica_enabled = step.acknowledge
        yield
        yield from self._start(host)

    def _SetDelay(self, step: Any, host: Host, desired: DesiredState) -> Iterator[None]:
        row = self.row_of(self.p)
        assert row and (not step.seconds or uuid(host.number) not in {m.server_uuid for m in row.acknowledgers})
        host.applier = "OFF"
        yield
        assert host.receiver != "OFF", "with both threads stopped the relay logs are deleted"
        host.delay = step.seconds
        yield
        host.applier = "ON"
        yield

    def _SetAside(self, step: Any, host: Host, desired: DesiredState) -> Iterator[None]:
        host.receiver, host.replica_active = "OFF", False
        yield
        if host.delay:
            host.applier = "OFF"
            yield

    def _GoOnline(self, step: Any, host: Host, desired: DesiredState) -> Iterator[None]:
        follows = host in self.attached()
        if host.writable or host.half_open or not (follows or host.number == self.primary):
            self.unfenced_too_early = True
        host.offline = False
        yield

    def _StartThreads(self, step: Any, host: Host, desired: DesiredState) -> Iterator[None]:
        yield from self._start(host)

    def _start(self, host: Host) -> Iterator[None]:
        host.applier = "ON"
        host.receiver = "CONNECTING" if host.login in self.locked or self.p.offline else "ON"
        host.replica_active = host.replica_enabled
        yield

    def _StopThreads(self, step: Any, host: Host, desired: DesiredState) -> Iterator[None]:
        if step.clients and len(self.active()) < step.clients:
            raise Blocked("the step's precondition would fail")
        host.applier = "OFF"
        yield
        host.receiver, host.replica_active = "OFF", False
        yield

    def _WaitConnected(self, step: Any, host: Host, desired: DesiredState) -> Iterator[None]:
        assert host.login not in self.locked, "waits for a server that is locked out"
        assert not self.p.offline, "waits for a primary that is offline"
        host.receiver = "ON"
        yield

    def _WaitVerified(self, step: Any, host: Host, desired: DesiredState) -> Iterator[None]:
        assert host.number != self.primary
        assert host.source == self.primary, "a server that does not replicate is never verified"
        self.returns[uuid(host.number)] = VERIFIED
        yield

    def _WaitReceived(self, step: Any, host: Host, desired: DesiredState) -> Iterator[None]:
        host.got = len(self.log)
        yield

    def _Acknowledge(self, step: Any, host: Host, desired: DesiredState) -> Iterator[None]:
        self.counted_unverified |= self.returns.get(uuid(host.number)) in (PENDING, DIFFERENT, TO_BE_CLONED)
        host.receiver, host.replica_active = "OFF", False
        yield
        host.replica_enabled = True
        yield
        yield from self._start(host)

    def _Arm(self, step: Any, host: Host, desired: DesiredState) -> Iterator[None]:
        host.wait_count = step.k
        yield
        host.timeout = MAXIMUM_TIMEOUT_MS
        host.source_enabled = True
        yield

    def _WriteTerm(self, step: Any, host: Host, desired: DesiredState) -> Iterator[None]:
        row = self.row_of(self.p)
        assert step.row.revision == (row.revision if row else 0) + 1
        everything = len(self.log)
        for other in self.replicas():
            if other.name in step.holders:
                assert other in self.attached(), f"waits for {other.name}, which is not attached"
                other.got = max(other.got, everything)
        yield
        if not self.commit(dataclasses.replace(step.row, no_tx_base=host.no_tx)):
            raise Blocked("the membership record")
        host.restarted = False
        yield
        if step.remove_source:
            host.source = 0
            yield

    def _AllowWrites(self, step: Any, host: Host, desired: DesiredState) -> Iterator[None]:
        row = self.row_of(host)
        if not host.source_enabled or not row or row.primary_uuid != uuid(host.number) or host.wait_count < row.k:
            self.writable_without_semi_sync = True
        host.half_open = True
        yield
        host.writable = True
        yield

    # --- polling ------------------------------------------------------------------------------------------------------
    def observe(self, desired: DesiredState) -> Situation:
        members = list(desired.members)
        row = self.row_of(self.p)
        if row:
            self.former.update({m.name: m for m in row.acknowledgers if m.name not in desired.names})
        members += self.former.values()
        answers: dict[str, Answer] = {}
        facts = {}
        for member in members:
            host = next(h for h in self.hosts.values() if h.name == member.name)
            if host.silent:
                answers[host.name] = NoAnswer(host.name, host.silence, f"{host.name}: no answer")
                continue
            answers[host.name] = self._state(host)
            facts[host.name] = ServerFacts(
                user_tables=self.user_tables if host.number == self.primary or host.got else host.tables,
                own_schema=self.own_schema and host.number == self.primary,
                replication_accounts={account(n): account(n) in self.locked for n in self.hosts},
                dump_users=tuple(h.login for h in self.attached()) if host.number == self.primary else (),
                returns=dict(self.returns),
                another_password=host.old_password,
            )
        return Situation(Observation(tuple(members), answers), facts)

    def _gtids(self, host: Host) -> GtidSet:
        text = [f"{uuid(self.primary)}:1-{host.got}"] if host.got else []
        if host.errant:
            text.append(f"{uuid(host.number)}:1-{host.errant}")
        return GtidSet.parse(",".join(text))

    def _state(self, host: Host) -> ServerState:
        own = host.number == self.primary
        receiver = applier = None
        if host.source:
            receiver = Receiver(
                host.receiver,
                source_host=f"h{host.source}",
                source_port=3306,
                source_uuid=uuid(host.source),
                user=host.login,
                retrieved=EMPTY,
                auto_position=True,
                ssl=True,
                ssl_verify=True,
                connect_retry=host.retry,
                retry_count=host.attempts,
                heartbeat_period=0.5,
            )
            applier = Applier(
                "OFF" if host.broken else host.applier,
                delay=host.delay,
                error_number=1062 if host.broken else 0,
                error="duplicate",
            )
        row = self.row_of(host)
        clock = 1000.0
        return ServerState(
            name=host.name,
            server_uuid=uuid(host.number),
            server_id=host.number,
            version=host.version,
            executed=self._gtids(host),
            purged=GtidSet.parse(f"{uuid(self.primary)}:1-{self.purged}") if own and self.purged else EMPTY,
            read_only=not host.writable,
            super_read_only=not (host.writable or host.half_open),
            offline_mode=host.offline,
            uptime=10,
            clock=clock,
            receiver=receiver,
            applier=applier,
            channels=("",) if host.source else (),
            semi_sync=SemiSync(
                source_installed=True,
                source_enabled=host.source_enabled,
                source_active=host.source_enabled,
                clients=len(self.active()) if own else 0,
                wait_count=host.wait_count,
                timeout_ms=host.timeout,
                wait_point="AFTER_SYNC",
                wait_no_replica=True,
                no_tx=host.no_tx,
                replica_installed=True,
                replica_enabled=host.replica_enabled,
                replica_active=host.replica_active,
            ),
            # The record was written before or after the primary's restart.
            term=dataclasses.replace(row, written_at=clock - (20.0 if self.p.restarted else 5.0)) if row else None,
            settings=GOOD,
        )


def member(number: int, **more: Any) -> Member:
    return Member(f"s{number}", f"h{number}", zone=f"z{number}", city="c", **more)


def desired_state(numbers: Any, **more: Any) -> DesiredState:
    return DesiredState(tuple(member(n) for n in numbers), ca="/ca.pem", **more)


def lossless(count: int, k: int = 1, *, members: Any = None, choose: Callable[[int], int] = lambda n: 0) -> World:
    """Return a converged cluster of these servers, with s1 as the primary."""
    numbers = list(members or range(1, count + 1))
    world = World([Host(n) for n in range(1, count + 1)], 1, choose)
    world.own_schema = True
    world.user_tables = 1
    world.p.writable = True
    for host in world.replicas():
        if host.number in numbers:
            host.source, host.login, host.receiver, host.applier = 1, account(host.number), "ON", "ON"
            host.replica_enabled = host.replica_active = True
    world.p.source_enabled, world.p.wait_count = True, k
    rows = tuple(dataclasses.replace(member(n), server_uuid=uuid(n)) for n in numbers)
    world._note_semi_sync_enabled()
    assert world.commit(TermRow(1, 1, uuid(1), rows, k))
    assert world.commit()
    for host in world.attached():
        host.got = len(world.log)
    return world
