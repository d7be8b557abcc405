# SPDX-License-Identifier: BSD-2-Clause
"""Find servers of the replaced cluster that still run outside the restore, and could keep taking writes."""

from __future__ import annotations

import functools
import socket
from typing import Any, Iterator, Mapping, Sequence

from ..refusal import Reason
from ..server.pool import in_parallel
from ..server.session import ConnectFailed, Login, Session
from ..server.state import REFUSED, TIMED_OUT, UNREACHABLE
from .model import HostState

_WITHIN = 2.0
_NEXT_STEP = (
    "Stop mysqld there, or add the host to the inventory so that the restore replaces its data. If the address now"
    " belongs to an unrelated server, add the old member's name to mysql_ha_restore_lost."
)


def objections(peers: Sequence[Mapping[str, Any]], hosts: Sequence[HostState]) -> Iterator[Reason]:
    """Yield a reason if a MySQL server answers at the address of an old member that is none of the hosts.

    :param peers: the old members, as ``{name, host, port}``.
    """
    own = {(address, each.port) for each in hosts for address in _addresses(each.host)}
    outside = {
        f"{each['name']} ({each['host']}:{each['port']})": functools.partial(_answers, each["host"], each["port"])
        for each in peers
        if own.isdisjoint((address, each["port"]) for address in _addresses(each["host"]))
    }
    running = sorted(name for name, answers in in_parallel(outside, within=2 * _WITHIN).items() if answers is True)
    if running:
        yield still_running(", ".join(running))


def still_running(servers: str) -> Reason:
    return Reason(
        "old_member_running",
        f"MySQL still runs on {servers}, which belonged to the cluster and is not part of this restore",
        {"servers": servers},
        _NEXT_STEP,
    )


def _addresses(host: str) -> set[str]:
    try:
        return {host, *(str(each[4][0]) for each in socket.getaddrinfo(host, None))}
    except OSError:
        return {host}


def _answers(host: str, port: int) -> bool:
    """Return whether a MySQL server listens there. No credentials are sent."""
    try:
        Session.connect(host, host, port, Login("lossless_restore_probe"), within=_WITHIN).close()
    except ConnectFailed as error:
        return error.kind not in (REFUSED, TIMED_OUT, UNREACHABLE)
    return True
