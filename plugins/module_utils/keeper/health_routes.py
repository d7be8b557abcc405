# SPDX-License-Identifier: BSD-2-Clause
"""Map HTTP requests to health checks, with the paths and status codes of Patroni's REST API."""

from __future__ import annotations

import dataclasses
import re
import urllib.parse
from http import HTTPStatus
from typing import Optional

from ..errors import HaError
from ..services import prometheus
from ..services.http_service import Reply, Request, as_json, failure
from ..topology.lineage import was_forced_since
from ..units import parse_duration
from .health import Status, check_health, check_primary, check_replica, replica_lag

METHODS = ("GET", "HEAD", "OPTIONS")
_PRIMARY = ("/", "/primary", "/read-write", "/leader")
PATHS = (*_PRIMARY, "/replica", "/read-only", "/health", "/metrics", "/term")


def answer(request: Request, status: Status, now: float) -> Reply:
    """Answer one request. ``now`` is on the keeper's clock, and was read after the status."""
    path, _separator, query = request.target.partition("?")
    path = path.rstrip("/") or "/"
    if path not in PATHS:
        return failure(HaError("not_found", "there is no such path", next_step=f"Use one of {', '.join(PATHS)}."))
    if request.method not in METHODS:
        allowed = ", ".join(METHODS)
        return failure(
            HaError(
                "method_not_allowed",
                "health checks are read-only",
                evidence={"allowed": allowed},
                next_step=f"Use one of {allowed}.",
            )
        )
    if path == "/metrics":
        return Reply(200, prometheus.CONTENT_TYPE, _metrics(status, now).encode())
    query, objection = _compare_terms(query, status)
    if objection or path == "/term":
        return Reply(objection or 200, "text/plain", str(status.get("term") or 0).encode())
    try:
        max_lag = parse_lag(query)
    except HaError as error:
        return failure(error)
    primary, replica = check_primary(status, now), check_replica(status, now, max_lag)
    if path == "/health":
        check = check_health(status, now)
    else:
        check = primary if path in _PRIMARY or (path == "/read-only" and primary.passed) else replica
    body = {
        "role": "primary" if primary.passed else "replica" if check_replica(status, now).passed else "none",
        "term": status.get("term"),
        "lag": replica_lag(status, now),
        "reason": check.text,
        "reason_code": check.code,
    }
    # The role's HAProxy accepts 423, because a failed check would make it close the suspended connections.
    suspended = request.from_haproxy and path in _PRIMARY and now < (status.get("suspended_until") or 0.0)
    reply = as_json(body, 200 if check.passed else 423 if suspended else 503)
    return dataclasses.replace(reply, body=b"") if request.method == "OPTIONS" else reply


def _compare_terms(query: str, status: Status) -> tuple[str, Optional[HTTPStatus]]:
    """Return the query without ``terms``, and the status code if this server may have missed a forced promotion.

    With that parameter, a proxy passes on the answers of all members to ``/term``. It changes only this response. A
    proxy that has just started has no answer yet, and must not mark an old primary up meanwhile.
    """
    given = re.search(r"(?:^|&)terms=([0-9,-]*)$", query)
    if given is None:
        return query, None
    rest, own, terms = query[: given.start()], status.get("term"), re.findall(r"[0-9]{1,19}", given[1])
    if own and not terms:
        return rest, HTTPStatus.TOO_EARLY
    return rest, HTTPStatus.CONFLICT if own and any(was_forced_since(own, int(each)) for each in terms) else None


def parse_lag(query: str) -> Optional[float]:
    """Return the parameter ``lag`` in seconds. Others are refused: a misspelt limit must not pass as no limit.

    :raises HaError: ``request_invalid``.
    """
    parameters = urllib.parse.parse_qsl(query, keep_blank_values=True)
    if not parameters:
        return None
    seconds = parse_duration(parameters[0][1].lower())
    if seconds is None or [name for name, _value in parameters] != ["lag"]:
        raise HaError(
            "request_invalid",
            "the only parameter is lag, and it is a duration, not a size in bytes",
            next_step="Write it like lag=5, lag=5s, lag=500ms or lag=2m.",
        )
    return seconds


def _metrics(status: Status, now: float) -> str:
    health = check_health(status, now)
    up = health.code != "keeper_down"
    gauges = (
        ("up", "1 while the keeper runs.", up),
        ("mysqld_up", "1 while /health answers 200.", health.passed),
        ("primary", "1 while /primary answers 200.", check_primary(status, now).passed),
        ("replica", "1 while /replica answers 200.", check_replica(status, now).passed),
        ("replica_lag_seconds", "Age of the last heartbeat that this replica applied.", replica_lag(status, now)),
        ("term", "The newest term that the local server holds.", status["term"] if up else None),
        ("problems", "Faults in client routing that the keeper reports.", len(status["problems"]) if up else None),
    )
    return "".join(
        prometheus.family(f"mysql_ha_keeper_{name}", "gauge", text, [((), None if value is None else float(value))])
        for name, text, value in gauges
    )
