# SPDX-License-Identifier: GPL-3.0-or-later
"""The guarantees of docs/safety.md, checked against what really happened. No product code takes part."""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import TermRow

from .foreign_client import SERVER_ID
from .mysqld import RUNNING, Server, Transaction
from .network import Network
from .scheduler import Scheduler

LEASE = 1.5
FENCED_WITHIN = 4.0
"""Seconds in which a demoted primary's lease ends and its keeper polls the peers."""
_ROUNDING = 0.001


class Violation(AssertionError):
    """A broken promise. ``code`` names its kind."""

    def __init__(self, code: str, message: str) -> None:
        super().__init__(f"{code}: {message}")
        self.code = code


class Safety:
    """``ledger``: every transaction for which an application received OK. ``archived``: with the server's name.

    ``lost``: what a forced promotion has taken out of the ledger, and what the servers that it left behind acknowledge.
    """

    def __init__(self, scheduler: Scheduler, network: Network, servers: Mapping[str, Server]) -> None:
        self._scheduler = scheduler
        self._network = network
        self._servers = servers
        self.ledger: list[Transaction] = []
        self.archived: set[tuple[str, Transaction]] = set()
        self.lost: list[Transaction] = []
        self.on_lost_disks: set[tuple[str, Transaction]] = set()
        """A copy counts although its disk was lost while the acknowledgement was in transit."""
        self.k_is_overridden = False
        self.loss_is_accepted, self._forced_term = False, 0
        self._acknowledging: tuple[str, int] = ("", 0)
        self._demoted_since: dict[str, float] = {}

    @property
    def primary(self) -> Server:
        """Return the server that the newest committed membership record names."""
        rows = [server.data.term for server in self._servers.values() if server.data.term and not server.is_witness]
        rows.sort(key=lambda row: (row.term, row.revision), reverse=True)
        newest = next(row for row in rows if not self._is_void(row))
        return self._owner(newest)

    def _owner(self, row: TermRow) -> Server:
        """Return the record's primary. If that has lost its disk, it has another UUID."""
        return self._servers[row.entry(row.primary_uuid).name]

    def _is_void(self, row: TermRow) -> bool:
        """Return whether only crash recovery committed this record, and another server returns OK instead."""
        owner = self._owner(row)
        if owner.serves or not self.ledger or self.ledger[-1].origin == owner.uuid:
            return False
        others = (server for server in self._servers.values() if server is not owner)
        received = any(
            each.term is row
            for server in others
            for p in (server, server.sidecar)
            if p
            for each in reversed(p.transactions)
        )
        return not received and self.ledger[-1] not in owner.data.log

    def acknowledge(self, server: Server, transaction: Transaction) -> None:
        """Guarantees 1 and 2: a server that returns OK has everything for which any server returned OK before.

        The only exception is an old primary's late OK for a transaction that its successor has.
        """
        if self._is_left_behind(server):
            transaction.acknowledged = True
            self.lost.append(transaction)
            return
        is_late = self._acknowledging[0] != server.name and self._successor_has(server, transaction)
        if not is_late and self._acknowledging != (server.name, server.boots):
            self._require_ledger(server, f"returns OK for {transaction}")
            self._acknowledging = (server.name, server.boots)
        term = server.data.term
        if term and term.primary_uuid == server.uuid:
            replicas = [self._servers[m.name] for m in term.acknowledgers]
            copies = [
                s.name
                for s in replicas
                if any(p and p.has_gtid(transaction) for p in (s, s.sidecar))
                or (s.name, transaction) in self.on_lost_disks
            ]
            # MySQL takes any acknowledgement. Such a commit is in the ledger all the same, and must not be lost.
            foreign = server.acknowledgements.get(SERVER_ID, 0) > server.data.committed
            if len(copies) + foreign < min(term.k, 2) and not self.k_is_overridden:
                raise Violation(
                    "too_few_copies",
                    f"{server.name} returns OK for {transaction} with k={term.k}; registered copies: {copies}",
                )
        transaction.acknowledged = True
        self.ledger.insert(0 if is_late else len(self.ledger), transaction)  # The last one names the current writer.

    def _successor_has(self, server: Server, transaction: Transaction) -> bool:
        primary = self.primary
        return primary is not server and transaction in primary.data.log

    def _is_left_behind(self, server: Server) -> bool:
        return server.data.term is not None and server.data.term.term < self._forced_term

    def _require_ledger(self, server: Server, does: str) -> None:
        present = set(server.data.log)
        lost = [str(each) for each in self.ledger if each not in present]
        if lost:
            raise Violation("lost", f"{server.name} {does}, but lacks the acknowledged {', '.join(lost[:5])}")

    def accept_unproven_failover(self) -> None:
        """Give up what only hosts that are off have. Such a failover must keep all the rest."""
        running = (server for server in self._servers.values() if server.name not in self._network.off)
        kept = {each for server in running for p in (server, server.sidecar) if p for each in p.transactions}
        self.lost += [each for each in self.ledger if each not in kept]
        self.ledger = [each for each in self.ledger if each in kept]

    def check_record(self, server: Server, row: TermRow) -> None:
        """Guarantees 1 and 6: a promotion is proven, and the proof is true. An accepted risk loses nothing more."""
        if row.reason.startswith("forced by") and row.inherited:
            if row.proof != "unproven":
                raise Violation("proven", f"{server.name} is forced, and begins term {row.term} as {row.proof}")
            present, self._forced_term = set(server.data.log), row.term
            self.lost += [each for each in self.ledger if each not in present]
            self.ledger = [each for each in self.ledger if each in present]
        elif server.data.term and row.term > server.data.term.term and not self._is_left_behind(server):
            if row.proof != "proven" and "accepted by the operator" not in row.reason:
                raise Violation("unproven", f"{server.name} begins term {row.term} as {row.proof}")
            self._require_ledger(server, f"begins term {row.term}")

    def discard(self, server: Server, transactions: Iterable[Transaction], how: str) -> None:
        """Guarantee 4: what the primary lacks is discarded only if it is unacknowledged and archived."""
        kept = set(self.primary.data.log) if self.primary is not server else set()
        for each in transactions:
            # A witness has no data to overwrite. What a forced promotion has lost, it must move to its archive.
            released = self.loss_is_accepted or server.is_witness
            protected = each.acknowledged and not (released and each in self.lost)
            if each not in kept and (protected or (server.name, each) not in self.archived):
                what = "acknowledged" if each.acknowledged else "unarchived"
                raise Violation("discarded", f"{how} removes the {what} {each} from {server.name}")

    def check_lease(self, server: Server) -> None:
        """Guarantee 5: a keeper holds the lease only if enough semi-sync replicas were connected within one lease."""
        needed = min(server.data.term.k, 2)
        recent = [name for name, at in server.contact.items() if self._scheduler.now - at <= LEASE + _ROUNDING]
        if len(recent) < needed:
            raise Violation("lease", f"{server.name} holds the lease; connected in the last {LEASE} s: {recent}")

    def check_fenced(self) -> None:
        """Guarantee 3: an old primary stops accepting writes once it can reach a member that knows its successor.

        Without a keeper that takes a manager which reaches it: see ``test_write_stalls.py``.
        """
        demoted = [s.name for s in self._servers.values() if s.serves and s.keeper_runs and self._knows_better(s)]
        self._demoted_since = {name: self._demoted_since.get(name, self._scheduler.now) for name in demoted}
        for name, since in self._demoted_since.items():
            if self._scheduler.now - since > FENCED_WITHIN:
                raise Violation("not_fenced", f"{name} accepts writes {FENCED_WITHIN} s after it could see a new term")

    def _knows_better(self, server: Server) -> bool:
        own = server.data.term
        for member in own.members if own else ():
            peer = self._servers[member.name]
            newer = peer.data.term and peer.data.term.term > own.term and peer.data.term.primary_uuid != server.uuid
            visible = (
                newer
                and not peer.is_witness
                and peer.status == RUNNING
                and self._network.reaches(server.name, peer.name)
            )
            if visible and not self._is_void(peer.data.term):
                return True
        return False
