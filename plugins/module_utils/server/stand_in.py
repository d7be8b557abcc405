# SPDX-License-Identifier: BSD-2-Clause
"""The GTID that stands in for the transactions without a GTID in one binlog file. Pure.

Servers are compared by GTID, so such transactions are invisible. A stand-in in the server's ``gtid_purged`` makes them
errant to every planner, also of earlier releases. It never replicates, outlives the binlog, and goes with a clone. It
has the server's own UUID, and a number that MySQL never reaches, whose last digits are the file's number.
"""

from __future__ import annotations

import zlib

from ..gtid import LAST_NUMBER, GtidSet

DIRECTORY = "/var/lib/lossless-mysql-ha/without-gtid"
"""Has a copy of each such file, on the server's host."""
_FIRST = 9 * 10**18


def for_file(server_uuid: str, file_number: int, generation: str) -> GtidSet:
    """Return the GTID that stands in for the transactions without a GTID in this binlog file.

    :param generation: distinguishes files that have the same number, such as those from before and after a clone.
    """
    number = _FIRST + zlib.crc32(generation.encode()) % 10**7 * 10**10 + file_number
    return GtidSet({(server_uuid, ""): [(number, number)]})


def among(gtids: GtidSet) -> GtidSet:
    return gtids & GtidSet({(uuid, ""): [(_FIRST, LAST_NUMBER)] for uuid in gtids.uuids})


def explain(gtids: GtidSet) -> str:
    """Return a remark to follow these GTIDs in a message; empty if there is no stand-in among them."""
    return f" (including transactions without a GTID; see {DIRECTORY} on their host)" if among(gtids) else ""
