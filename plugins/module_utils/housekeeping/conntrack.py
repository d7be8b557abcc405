# SPDX-License-Identifier: BSD-2-Clause
"""The kernel's connection tracking table, which the write port needs. When it is full, no new connection works.

Run as a program, this enlarges it in proportion to the host's memory.
"""

from __future__ import annotations

import contextlib
import os
import sys
from pathlib import Path
from typing import Iterator, Optional

DIRECTORY = Path("/proc/sys/net/netfilter")
_MEMORY_PER_ENTRY, _MOST = 8192, 1 << 21
"""An entry takes about 320 bytes, so a full table has 4 % of the memory."""


def usage(directory: Path = DIRECTORY) -> Optional[float]:
    """Return the share of the table that is in use; None if the kernel tracks no connections or has no limit."""
    try:
        count, limit = (int((directory / f"nf_conntrack_{name}").read_text("ascii")) for name in ("count", "max"))
    except FileNotFoundError:
        return None
    return round(count / limit, 2) if limit else None


def timeout_warnings(directory: Path = DIRECTORY) -> Iterator[str]:
    """Warn if an entry can expire before mysqld's TCP keepalive renews it. The next reply would reach no client."""
    with contextlib.suppress(FileNotFoundError):
        timeout = int((directory / "nf_conntrack_tcp_timeout_established").read_text("ascii"))
        keepalive = int((directory.parent / "ipv4" / "tcp_keepalive_time").read_text("ascii"))
        if timeout <= keepalive:
            yield (
                f"a statement through the write port hangs if it runs for more than {timeout} s. Raise"
                f" net.netfilter.nf_conntrack_tcp_timeout_established above net.ipv4.tcp_keepalive_time ({keepalive} s)"
            )


def enlarge(memory: int, directory: Path = DIRECTORY) -> None:
    """Raise the limit and the number of hash buckets. Never lower them.

    :raises OSError: in a container, which cannot change them.
    """
    entries = min(memory // _MEMORY_PER_ENTRY, _MOST)
    for name, least in (("max", entries), ("buckets", entries // 2)):
        path = directory / f"nf_conntrack_{name}"
        if 0 < int(path.read_text("ascii")) < least:
            path.write_text(str(least), "ascii")


if __name__ == "__main__":
    try:
        enlarge(os.sysconf("SC_PAGE_SIZE") * os.sysconf("SC_PHYS_PAGES"))
    except OSError as error:
        sys.stderr.write(f"cannot enlarge the connection tracking table: {error}\n")
