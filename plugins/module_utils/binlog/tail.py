# SPDX-License-Identifier: BSD-2-Clause
"""Read the tail of a binlog file: everything after the last transaction that another server has.

A file may be a gigabyte while its tail is a hundred transactions. So the file is searched from its end, in windows that
grow fourfold, for a transaction that the other server has. From there on every event is read and verified. Earlier
events are not read: a server logs in commit order, so its own transactions before that one are older.
"""

from __future__ import annotations

import dataclasses
from typing import Callable, Optional

from ..gtid import EMPTY, GtidSet
from .events import CHECKSUM_LENGTH, HEADER_LENGTH, KIND_AND_LENGTH, Flag, Gtid, Kind
from .files import BinlogFile, Ending
from .transactions import Transaction

_FIRST_WINDOW = 1 << 16
_GROWTH = 4


@dataclasses.dataclass(frozen=True)
class Tail:
    """The tail of one file.

    :param previous: the GTIDs of all earlier files (PREVIOUS_GTIDS).
    :param begin: the offset at which reading started: a transaction that the other server has, or the file's first.
    :param transactions: every complete transaction from there on, in file order.
    :param ending: how the file ends.
    :param shut_down: it was closed by a shutdown.
    """

    path: str
    previous: GtidSet
    begin: int
    transactions: tuple[Transaction, ...]
    ending: Ending
    shut_down: bool = False

    @property
    def rotated(self) -> bool:
        """Return whether the same mysqld process went on to the next file."""
        return self.ending.how == "closed" and not self.shut_down


def read_tail(path: str, contains: Callable[[Gtid], bool]) -> Tail:
    """Read the tail of a file.

    :param contains: returns whether the other server has a transaction.
    :raises HaError: ``binlog_unreadable``, ``binlog_encrypted``, ``binlog_not_a_binlog``.
    """
    with BinlogFile.open(path) as file:
        prelude = file.prelude()
        begin = _find_start(file, prelude.end, contains)
        found = tuple(each for each in file.transactions(begin=begin) if each.complete)
        shut_down = file.ending.how == "closed" and _ends_with_stop(file)
        return Tail(path, prelude.previous_gtids or EMPTY, begin or prelude.end, found, file.ending, shut_down)


def _ends_with_stop(file: BinlogFile) -> bool:
    """Return whether the last event is STOP, which is a header with or without a checksum."""
    return any(
        KIND_AND_LENGTH.unpack_from(b"".join(file.raw(file.size - length, file.size))) == (Kind.STOP, length)
        for length in (HEADER_LENGTH + CHECKSUM_LENGTH, HEADER_LENGTH)
    )


def _find_start(file: BinlogFile, first: int, contains: Callable[[Gtid], bool]) -> int:
    """Return the offset at which to start reading; 0 for the start of the file."""
    window = _FIRST_WINDOW
    while first and window < file.size - first:
        found = file.transaction_after(file.size - window)
        if found is not None and found[1] is not None and contains(found[1]):
            return found[0]
        window *= _GROWTH
    return 0


def ends_with_own(path: str, server_uuid: str, since: Callable[[Transaction], bool] = lambda _each: False) -> bool:
    """Return whether one of the file's last transactions originated on this server.

    Transactions that wait for an acknowledgement can only be at the very end of the binlog.

    :param since: selects transactions of other servers before which none counts.
    :raises HaError: as ``read_tail``.
    """
    with BinlogFile.open(path) as file:
        first = file.prelude().end
        window = _FIRST_WINDOW
        while first:
            begin = max(file.size - window, first)
            found = file.transaction_after(begin)
            if found is not None:
                own = False
                for each in file.transactions(begin=found[0]):
                    own = each.gtid is None or each.gtid.uuid == server_uuid or (own and not since(each))
                return own
            if begin == first:
                return False
            window *= _GROWTH
    return False


def in_use(path: str) -> Optional[bool]:
    """Return whether the file's in-use flag is set, which for a stopped server means an unclean shutdown.

    :returns: None if the file is torn within its first event.
    :raises HaError: as ``read_tail``.
    """
    with BinlogFile.open(path) as file:
        for event in file.events():
            return bool(event.header.flags & Flag.IN_USE)
    return None
