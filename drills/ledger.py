"""Compare a writer's log with the rows on the servers, using the drill role's checker."""

from __future__ import annotations

import json
from collections.abc import Collection
from typing import Any

from drills.programs import checker
from harness.access import Access
from harness.writer import Writer

_TIMEOUT = 5
"""Seconds for a connection and for its handshake. The checker's defaults suit a writer, which retries."""


def check_ledger(reach: Access, primary: str, writer: Writer, names: Collection[str] | None = None) -> dict[str, Any]:
    """Return the checker's result, and store it as ``checked.json`` beside the writer's log.

    :param names: the servers to check; all by default.
    :raises CheckError: a server cannot be read.
    """
    output = writer.program.directory / "checked.json"
    servers = [
        {
            "name": member.name,
            "address": member.host,
            "port": member.replication_port,
            "role": "primary" if member.name == primary else "replica",
        }
        for member in reach.members
        if names is None or member.name in names
    ]
    found: dict[str, Any] = checker.check(
        {
            "writer_log": str(writer.program.lines_file),
            "output": str(output),
            "user": reach.writer.user,
            "password": reach.writer.password,
            "tls_ca": reach.ca,
            "connect_timeout": _TIMEOUT,
            "handshake_timeout": _TIMEOUT,
            "servers": servers,
        }
    )
    output.write_text(json.dumps(found, indent=1))
    return found
