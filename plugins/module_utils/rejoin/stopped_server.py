# SPDX-License-Identifier: BSD-2-Clause
"""Read the binlog, server UUID and persisted settings of a stopped server."""

from __future__ import annotations

import dataclasses
import itertools
import os
from typing import Optional

from ..binlog import tail
from ..binlog.archive import server_uuid
from ..binlog.files import membership
from ..binlog.index import read_index
from ..binlog.transactions import Transaction
from ..errors import HaError
from ..gtid import GtidSet
from ..server.schema import SCHEMA
from ..startup.persisted import read as persisted
from .plan import StoppedServer


@dataclasses.dataclass(frozen=True)
class ServerPaths:
    """File locations. ``index``: the binlog index file; ``data_directory``: the base for relative names in it."""

    data_directory: str
    index: str


def last_file(paths: ServerPaths) -> str:
    """Return the path of the newest binlog file.

    :raises HaError: ``binlog_index_unreadable``, ``binlog_index_empty``.
    """
    return read_index(paths.index, paths.data_directory)[-1]


def shut_down_cleanly(paths: ServerPaths) -> Optional[bool]:
    """Return whether mysqld closed its binlog when it stopped; None if there is no binlog yet.

    :raises HaError: the binlog cannot be read.
    """
    if not os.path.exists(paths.index):
        return None
    return tail.in_use(last_file(paths)) is False


def ended_as_replica(paths: ServerPaths, server_uuid: str) -> bool:
    """Return whether the last logged transactions came from another server, so no client was waiting here.

    :raises HaError: the binlog cannot be read.
    """
    return bool(server_uuid) and not tail.ends_with_own(last_file(paths), server_uuid, since=_is_membership_record)


def _is_membership_record(transaction: Transaction) -> bool:
    """Return whether the transaction writes a membership record.

    A former primary that has applied its successor's record is a replica, which a failover may be waiting for.
    """
    return any((each.schema, each.table) == (SCHEMA, "term") for each in transaction.tables)


def has_transactions_outside(paths: ServerPaths, gtids: GtidSet) -> bool:
    """Return whether the binlog contains a complete transaction that is not in ``gtids``.

    :raises HaError: the binlog cannot be read.
    """
    end = tail.read_tail(last_file(paths), membership(gtids))
    return bool(end.previous - gtids) or any(
        each.gtid is None or each.gtid.as_set() - gtids for each in end.transactions
    )


def read(paths: ServerPaths, gtids: GtidSet) -> StoppedServer:
    """Read the binlog's tail, back to a transaction that is in ``gtids``.

    :raises HaError: the binlog cannot be read; ``server_unknown`` if ``auto.cnf`` is missing.
    """
    own_uuid = server_uuid(paths.data_directory)
    if not own_uuid:
        raise HaError(
            "server_unknown",
            f"cannot identify this server's own transactions: {paths.data_directory} has no auto.cnf",
            evidence={"path": paths.data_directory},
            next_step="Restore auto.cnf, or clone this server.",
        )
    return StoppedServer(own_uuid, tail.read_tail(last_file(paths), membership(gtids)), persisted(paths.data_directory))


def read_earlier_tails(paths: ServerPaths, last: tail.Tail, gtids: GtidSet) -> list[tail.Tail]:
    """Read the files before ``last``, back to a transaction that is in ``gtids``, and return them oldest first.

    :raises HaError: the binlog cannot be read.
    """
    contains, tails = membership(gtids), [last]
    files = read_index(paths.index, paths.data_directory)
    for path in reversed(list(itertools.takewhile(lambda each: each != last.path, files))):
        if any(contains(each.gtid) for each in tails[0].transactions) or not os.path.exists(path):
            break
        tails.insert(0, tail.read_tail(path, contains))
    return tails[:-1]
