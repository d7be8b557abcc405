# SPDX-License-Identifier: BSD-2-Clause
"""The file in which an old primary's host remembers that another server was promoted by force.

The old primary's own replicas do not know of that promotion. Without this file, it would take writes again after a
restart if the link to the new primary had failed again by then. The keeper writes it, and the rejoin service reads it.
"""

from __future__ import annotations

import json
import os

from . import durable_file

NAME = "forced-term.json"


def store(directory: str, server_uuid: str, own_term: int, peer_term: int) -> None:
    """Record that this server's term was superseded by a peer's.

    :raises OSError: the file cannot be written.
    """
    values = {"server_uuid": server_uuid, "own_term": own_term, "peer_term": peer_term}
    durable_file.replace(os.path.join(directory, NAME), json.dumps(values)).close()


def read(directory: str, server_uuid: str, own_term: int) -> int:
    """Return the term that has superseded this server's current one, or 0. The file is void in any other term."""
    values = durable_file.read_json_or_empty(os.path.join(directory, NAME))
    peer_term = values.get("peer_term")
    applies = (values.get("server_uuid"), values.get("own_term")) == (server_uuid, own_term)
    return peer_term if applies and isinstance(peer_term, int) else 0
