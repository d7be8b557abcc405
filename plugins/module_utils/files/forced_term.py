# SPDX-License-Identifier: BSD-2-Clause
"""The file in which a host remembers that another server was promoted by force.

An old primary's own replicas do not know of that promotion. Without this file, it would take writes again after a
restart if the link to the new primary had failed again by then. The keeper, the pre-start check and a rejoin write it.

It is valid only for the term that the server had then, so an operator can still force this server in turn. While mysqld
is stopped that term is unknown, and stored as 0 until the keeper has read it.
"""

from __future__ import annotations

import contextlib
import json
import os

from . import durable_file

NAME = "forced-term.json"


def store(directory: str, server_uuid: str, own_term: int, peer_term: int) -> None:
    """Record that a peer has shown this term. If the disk is full, the next poll of the peers tries again."""
    path = os.path.join(directory, NAME)
    values = {"server_uuid": server_uuid, "own_term": own_term, "peer_term": peer_term}
    if durable_file.read_json_or_empty(path) != values:
        with contextlib.suppress(OSError):
            durable_file.replace(path, json.dumps(values)).close()


def read(directory: str, server_uuid: str, own_term: int) -> int:
    """Return the peer's term that was recorded during this term of this server, or 0."""
    values = durable_file.read_json_or_empty(os.path.join(directory, NAME))
    peer_term = values.get("peer_term")
    applies = values.get("server_uuid") == server_uuid and values.get("own_term") in (0, own_term)
    return peer_term if applies and isinstance(peer_term, int) else 0
