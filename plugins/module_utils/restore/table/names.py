# SPDX-License-Identifier: BSD-2-Clause
"""Names of the staging tables, and of their triggers, constraints and account. Pure.

``orders__restored_20261223_115958_3fa9c17b`` is ``orders`` as of that second (UTC). The last characters are hashes of
the full table name and of the restored GTID set: two different restores to the same second get different names, and a
repeated restore gets the same name. The name alone therefore shows the state of the work, on any server:

* ``__arriving_``: the rows are still being transferred;
* ``__restored_``: the transfer is complete;
* ``__before_``: the former live table, kept by a swap.
"""

from __future__ import annotations

import dataclasses
import hashlib
import re
from typing import Iterable

ARRIVING, RESTORED, BEFORE = "__arriving_", "__restored_", "__before_"
MAX_IDENTIFIER_LENGTH = 64
_LONGEST_TABLE = 56
"""The server derives names such as ``..._ibfk_12`` from the table name, and they are also limited to 64 characters."""
_MARK = re.compile(r"\d{8}_\d{6}_([0-9a-f]{4})[0-9a-f]{4}")
_MARK_LENGTH = 24
PREFIX_LENGTH = _LONGEST_TABLE - _MARK_LENGTH - len(RESTORED)
"""Number of leading characters of the table name that are kept in these names."""


@dataclasses.dataclass(frozen=True)
class StagingNames:
    """The table names used by one restore of one table."""

    table: str
    mark: str

    @property
    def arriving(self) -> str:
        return f"{self.table[:PREFIX_LENGTH]}{ARRIVING}{self.mark}"

    @property
    def restored(self) -> str:
        return f"{self.table[:PREFIX_LENGTH]}{RESTORED}{self.mark}"

    @property
    def before(self) -> str:
        return f"{self.table[:PREFIX_LENGTH]}{BEFORE}{self.mark}"

    def unique_name(self, name: str) -> str:
        """Return a name for a trigger or constraint that does not collide with its counterpart on the live table."""
        return f"{name[: MAX_IDENTIFIER_LENGTH - 9]}_{_digest(name, self.mark)}{_digest(self.mark)}"


def mark(table: str, moment: str, transactions: str) -> str:
    """Return the name suffix that identifies one restore of a table.

    :param moment: such as ``2026-12-23 11:59:58 UTC``.
    :param transactions: any text that identifies the restored transactions.
    """
    digits = re.sub(r"\D", "", moment).ljust(14, "0")
    return f"{digits[:8]}_{digits[8:14]}_{_digest(table)}{_digest(transactions)}"


def _digest(*parts: str) -> str:
    return hashlib.sha256("\0".join(parts).encode("utf-8", "surrogatepass")).hexdigest()[:4]


def marks(table: str, names: Iterable[str], kind: str, *, spelling: str = "") -> list[str]:
    """Return the suffixes of this table's restores that have a table of this kind, newest last.

    :param spelling: the name in another letter case, which earlier releases hashed as it was typed.
    """
    prefix = f"{table[:PREFIX_LENGTH]}{kind}"
    found = (_MARK.fullmatch(name, len(prefix)) for name in names if name.startswith(prefix))
    return sorted(each[0] for each in found if each and each[1] in (_digest(table), _digest(spelling or table)))


def account(schema: str, table: str) -> str:
    """Return the user name of the temporary account that writes to the staging table."""
    return f"{ACCOUNTS}{_digest(schema, table)}{_digest(table, schema)}"


ACCOUNTS = "lossless_recover_"
