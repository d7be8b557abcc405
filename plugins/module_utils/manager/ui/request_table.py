# SPDX-License-Identifier: BSD-2-Clause
"""Format the requests for ``mysql-ha history``."""

from __future__ import annotations

from typing import Any, Mapping, Sequence

from ...coerce import utc
from .terminal import clean


def format_requests(requests: Sequence[Mapping[str, Any]]) -> str:
    return "".join(["\nRequests:\n", *map(_line, requests)]) if requests else ""


def _line(request: Mapping[str, Any]) -> str:
    names = (request["cluster"], request["recovery" if request["change"] == "ack" else "member"])
    target = "/".join(filter(None, names)) or "all clusters"
    token = f" with the token {request['token']}" if request["token"] else ""
    # The client chooses the name, so it follows what the manager has observed.
    text = f"{request['peer']} over {request['via']}{token}: {request['change']} of {target} by {request['by']}"
    return f"{utc(request['at'])}  {clean(text)}: {clean(request['outcome'])}\n"
