# SPDX-License-Identifier: BSD-2-Clause
"""Find out from an old primary's binlog whether it had completed a commit that the failover dropped. Pure.

With AFTER_SYNC, a commit completes, and its client is sent OK, only when its wait for acknowledgements has ended. Waits
end in binlog order, so evidence for one transaction covers all before it. What crash recovery committed is no evidence.
The argument for each kind is in docs/safety.md, "A withdrawn proof".
"""

from __future__ import annotations

import dataclasses
from typing import Iterable, Iterator, Optional, Sequence

from ..binlog.tail import Tail
from ..binlog.transactions import Transaction
from ..gtid import EMPTY, GtidSet, union
from ..server.schema import SCHEMA

SAME_CONNECTION = "the same connection went on to another transaction"
DEPENDED_ON = "a later transaction depends on the commit"
ROTATED = "the binlog was rotated after the commit"
SURVIVED_REWIND = "InnoDB had committed before the crash"


@dataclasses.dataclass(frozen=True)
class Evidence:
    """What is known about the transactions that a server wrote as primary and the new primary lacks.

    :param dropped: all of them; empty if none is an application's.
    :param acknowledged: those whose commit is shown to have completed. The others may have completed too.
    :param why: what shows it for the last of those.
    :param released: application transactions that InnoDB committed without crash recovery, but possibly after their
        clients were disconnected, as in a shutdown.
    """

    dropped: GtidSet = EMPTY
    acknowledged: GtidSet = EMPTY
    why: str = ""
    released: GtidSet = EMPTY

    @property
    def sentence(self) -> str:
        return f"at least {len(self.acknowledged)} of these {len(self.dropped)} were acknowledged ({self.why})"


def find_evidence(
    server_uuid: str,
    tails: Sequence[Tail],
    kept: GtidSet,
    *,
    executed: GtidSet = EMPTY,
    rewound: Sequence[Transaction] = (),
) -> Evidence:
    """Evaluate the transactions after the last one that the new primary has.

    :param tails: the binlog files from that transaction to the end, oldest first.
    :param kept: the new primary's ``gtid_executed``.
    :param executed: this server's, if it is running.
    :param rewound: the transactions that a rewind since the failover set out to truncate.
    """
    files = _written_as_primary(server_uuid, tails, kept)
    if not files:
        return Evidence()
    logged = [each for file in files for each in file.transactions]
    # A GTID that is in the binlog has not survived a rewind: that was interrupted, or the GTID was used again.
    in_binlog = _gtids(each for tail in tails for each in tail.transactions)
    truncated = [each for each in rewound if not _is_in(each, in_binlog)]
    dropped = [*logged, *truncated]
    if all(map(_is_internal, dropped)):
        return Evidence()
    shown = {each.gtid: SURVIVED_REWIND for each in truncated if _is_in(each, executed)}
    released = _gtids(tails[-1].transactions) & executed
    for file, following in zip(files, (*files[1:], None)):
        shown.update((each.gtid, why) for each, why in _completed(file, following))
        if file.ending.how == "closed":
            released = released | _gtids(file.transactions)
    count = max((number for number, each in enumerate(dropped, 1) if each.gtid in shown), default=0)
    return Evidence(
        _gtids(dropped),
        _gtids(dropped[:count]),
        shown[dropped[count - 1].gtid] if count else "",
        released & _gtids(each for each in logged if not _is_internal(each)),
    )


def dropped_commits(server_uuid: str, tails: Sequence[Tail], kept: GtidSet) -> GtidSet:
    """Return what the server wrote as primary and the new primary lacks. A failover's proof covers nothing else."""
    return _gtids(each for file in _written_as_primary(server_uuid, tails, kept) for each in file.transactions)


def _written_as_primary(server_uuid: str, tails: Sequence[Tail], kept: GtidSet) -> list[Tail]:
    """Return the files that the server wrote as primary, each with only its own transactions that were dropped.

    Writes after it replicated from another server, or after a restart that left it read-only, are merely errant. A
    restarted primary begins with a membership record.
    """
    last_kept = next((each for each in reversed(tails[0].transactions) if _is_in(each, kept)), None)
    if last_kept is None or not _is_from(last_kept, server_uuid):
        return []
    files, is_primary = [], True
    for tail in tails:
        later = (each for each in tail.transactions if tail is not tails[0] or each.start > last_kept.start)
        own = tuple(each for each in later if _is_from(each, server_uuid))
        if is_primary or any(map(_is_internal, own)):
            files.append(dataclasses.replace(tail, transactions=own))
            is_primary = tail.rotated
    return files


def _completed(file: Tail, following: Optional[Tail]) -> Iterator[tuple[Transaction, str]]:
    """Yield the transactions of one file whose commit completed, with the evidence.

    Only a transaction with an XID counts. A non-transactional change can be logged together with its connection's next
    transaction, and a rotation does not wait for it.
    """
    # A shutdown ends all waits, and a file that is full is then rotated once more.
    by_shutdown = following is None or (following.shut_down and not following.transactions)
    by_connection: dict[int, Transaction] = {}
    by_sequence: dict[int, Transaction] = {}
    only_rows = True
    for each in file.transactions:
        # MySQL also uses last_committed to order some statements on replicas, whether or not anything has committed.
        only_rows = only_rows and each.ends == "xid" and not each.statements
        if only_rows and each.last_committed and each.last_committed in by_sequence:
            yield by_sequence[each.last_committed], DEPENDED_ON
        if each.thread_id and each.thread_id in by_connection:
            yield by_connection[each.thread_id], SAME_CONNECTION
        if each.ends == "xid" and file.rotated and not by_shutdown:
            yield each, ROTATED
        if each.xid:
            by_connection[each.thread_id] = by_sequence[each.sequence_number] = each


def _is_internal(transaction: Transaction) -> bool:
    """Return whether the transaction only changes rows of the collection's own schema, as a heartbeat does."""
    return {table.schema for table in transaction.tables} == {SCHEMA} and not transaction.statements


def _is_from(transaction: Transaction, server_uuid: str) -> bool:
    return transaction.gtid is not None and transaction.gtid.uuid == server_uuid


def _is_in(transaction: Transaction, gtids: GtidSet) -> bool:
    return transaction.gtid is not None and transaction.gtid.as_set() <= gtids


def _gtids(transactions: Iterable[Transaction]) -> GtidSet:
    return union(each.gtid.as_set() for each in transactions if each.gtid)
