# SPDX-License-Identifier: BSD-2-Clause
"""HTTP request handling: routing to the API, authorization and the format of responses.

This module uses no sockets and no clock. Reads need no authorization. Changes need a token, or the Unix socket, whose
file mode restricts it to root. Errors are JSON: ``{code, message, evidence, next_step}``.
"""

from __future__ import annotations

import dataclasses
import ipaddress
import json
import threading
import urllib.parse
import uuid
from typing import Any, Callable, ContextManager, Mapping, NoReturn, Optional, Sequence

from ...coerce import mapping, real
from ...errors import HaError
from ...services import http_service
from ...services.http_service import Reply, Request, as_json, identify_token
from ...services.prometheus import CONTENT_TYPE
from ..access import SHARED_TOKEN
from ..api import Api
from ..request_log import RequestLog, RequestRecord
from . import member_status, metrics, page, severity

TEXT_LIMIT = 500
HISTORY_LIMIT = 1000
HTML = "text/html; charset=utf-8"

HEADERS: Mapping[str, str] = {**http_service.HEADERS, "Content-Security-Policy": page.CONTENT_SECURITY_POLICY}
"""Headers sent with every response."""

# Any other error code is a refusal by the manager: 409.
_STATUS: Mapping[str, int] = {
    "changes_not_allowed": 403,
    "host_not_allowed": 403,
    "unknown_cluster": 404,
    "unknown_member": 404,
    "unknown_recovery": 404,
}


class Explainer:
    """Serializes calls to ``Api.explain`` and caches each result for ``for_s`` seconds.

    Each call queries all members of a cluster, and unauthenticated readers must not be able to multiply that load.
    """

    def __init__(self, api: Api, for_s: float) -> None:
        self._api = api
        self._for_s = for_s
        self._lock = threading.Lock()
        self._answers: dict[str, tuple[float, Mapping[str, Any]]] = {}

    def explain(self, cluster: str, now: float) -> Mapping[str, Any]:
        """Return the cached or a fresh result.

        :raises HaError: the error of the API, which is not cached.
        """
        with self._lock:
            at, answer = self._answers.get(cluster, (0.0, {}))
            if not 0 <= now - at < self._for_s:
                answer = self._api.explain(cluster)
                self._answers = {
                    name: cached for name, cached in self._answers.items() if 0 <= now - cached[0] < self._for_s
                }
                self._answers[cluster] = (now, answer)
            return answer


@dataclasses.dataclass(frozen=True)
class Context:
    """State shared by all requests. ``loopback``: the service is bound to loopback, so the Host header is checked.

    :param log: logs each requested change; takes a syslog priority and a line.
    :param turn: a lock held while a response is built. Python runs one thread at a time, so concurrent readers would
        make the monitoring loop wait for all of them; serialized, they delay it only once.
    :param tokens: the named tokens, by name.
    :param via: the listener, for the record in ``requests``.
    :param https_expiry: returns when the certificate of the TLS listener expires.
    """

    api: Api
    token: str = dataclasses.field(repr=False)
    loopback: bool
    log: Callable[[int, str], None]
    explainer: Explainer
    turn: ContextManager[Any] = dataclasses.field(default_factory=threading.Lock, repr=False)
    tokens: Mapping[str, str] = dataclasses.field(default_factory=dict, repr=False)
    requests: RequestLog = dataclasses.field(default_factory=RequestLog)
    via: str = "http"
    https_expiry: Optional[Callable[[], Optional[float]]] = None


Query = Mapping[str, str]
Read = Callable[[Context, Sequence[str], Query, float], Reply]


def answer(front: Context, request: Request, now: float) -> Reply:
    """Return the response to a request. An ``HaError`` becomes an error response; any other exception is a bug."""
    try:
        return _answer(front, request, now)
    except HaError as error:
        return http_service.failure(error, _STATUS.get(error.code))


def _answer(front: Context, request: Request, now: float) -> Reply:
    if front.loopback and not request.trusted:
        _check_host(request.host)
    path, _mark, query = request.target.partition("?")
    read, change, names = _route(path)
    if read is not None:
        if request.method not in ("GET", "HEAD"):
            _wrong_method(request.method, "GET, HEAD")
        return read(front, names, _query(query), now)
    if request.method != "POST":
        _wrong_method(request.method, "POST")
    return _change(front, change, names, request, _authorize(front, request), now)


def _route(path: str) -> tuple[Optional[Read], str, tuple[str, ...]]:
    """Return the read handler or the name of the change for a path, and the names in the path.

    :raises HaError: ``not_found``.
    """
    before, *parts = (urllib.parse.unquote(part) for part in path.split("/"))
    for pattern, read, change in _ROUTES:
        names = None if before else _match(pattern, parts)
        if names is not None:
            return read, change, names
    raise HaError("not_found", f"no such route: {path[:200]}", next_step="docs/manager-cli.md lists the routes.")


def _query(text: str) -> Query:
    try:
        return dict(urllib.parse.parse_qsl(text, max_num_fields=20))
    except ValueError:
        _invalid("the query has too many fields")


def _match(pattern: Sequence[str], parts: Sequence[str]) -> Optional[tuple[str, ...]]:
    """Return the path segments that match the pattern's ``*``, or None if the path does not match."""
    if len(pattern) != len(parts):
        return None
    if not all(expected == part or (expected == "*" and part) for expected, part in zip(pattern, parts)):
        return None
    return tuple(part for p, part in zip(pattern, parts) if p == "*")


# --- authorization ---------------------------------------------------------------------------------------------------
def _check_host(host: str) -> None:
    """Reject a foreign Host header, which a browser sends in a DNS rebinding attack.

    A request without a Host header does not come from a browser, and is allowed.
    """
    name = host.rsplit(":", 1)[0] if not host.endswith("]") else host
    name = name.strip("[]").lower()
    if not host or name == "localhost":
        return
    try:
        if ipaddress.ip_address(name).is_loopback:
            return
    except ValueError:
        pass
    raise HaError(
        "host_not_allowed",
        "this service is bound to loopback, but the request has another Host header",
        evidence={"host": host[:200]},
        next_step="Use localhost or 127.0.0.1. A reverse proxy must send one of them as the Host header.",
    )


def _authorize(front: Context, request: Request) -> str:
    """Return the name of the request's token; empty on the socket."""
    if request.trusted:
        return ""
    tokens = {**front.tokens, **({SHARED_TOKEN: front.token} if front.token else {})}
    if not tokens:
        raise HaError(
            "changes_not_allowed",
            "no token is configured, so nothing can be changed over TCP",
            next_step="Use mysql-ha on the manager's host, or configure a token.",
        )
    try:
        return identify_token(
            request.authorization,
            tokens,
            "a change",
            "Send it as Authorization: Bearer, or use mysql-ha with --token-file.",
        )
    except HaError as error:
        if error.code == "token_wrong":
            front.log(4, f"HTTP: rejected a change request with a wrong token, from {request.peer}")
        raise


# --- reading ---------------------------------------------------------------------------------------------------------
def _status(front: Context, _names: Sequence[str], _query: Query, _now: float) -> Reply:
    with front.turn:
        return as_json(front.api.status())


def _clusters(front: Context, _names: Sequence[str], _query: Query, now: float) -> Reply:
    """Return ``{clusters: [...]}``: a summary of each cluster, most severe first."""
    with front.turn:
        return as_json({"clusters": [_summary(row) for row in severity.rows(front.api.status(), now)]})


def _summary(row: severity.Row) -> dict[str, Any]:
    members = member_status.members(row.cluster)
    keys = ("verdict", "action", "since", "primary", "term", "n", "k", "updated_at")
    return {
        **_severity_fields(row),
        **{key: row.cluster.get(key) for key in keys},
        "paused": bool(row.cluster.get("paused")),
        "maintenance": bool(row.cluster.get("maintenance")),
        "members": len(members),
        "members_answering": sum(member_status.is_reachable(member) for _name, member in members),
    }


def _severity_fields(row: severity.Row) -> dict[str, Any]:
    assessment = row.assessment
    return {
        "name": row.name,
        "level": assessment.level,
        "needs_attention": assessment.needs_attention,
        "headline": assessment.headline,
    }


def _cluster(front: Context, names: Sequence[str], _query: Query, now: float) -> Reply:
    """Return a cluster as in ``status()``, plus its name, the time and its severity."""
    with front.turn:
        cluster = _find(front, names[0])
    row = severity.Row(names[0], cluster, severity.assess(names[0], cluster, now))
    more = {
        "now": now,
        "why": row.assessment.why,
        "next_step": row.assessment.next_step,
        "commands": row.assessment.commands,
    }
    return as_json({**cluster, **_severity_fields(row), **more})


def _find(front: Context, name: str) -> member_status.Fields:
    clusters = mapping(front.api.status().get("clusters"))
    if name not in clusters:
        raise HaError(
            "unknown_cluster",
            f"this manager does not monitor the cluster {name[:100]}",
            evidence={"clusters": sorted(clusters)[:50]},
            next_step="Run mysql-ha clusters to list the clusters.",
        )
    return mapping(clusters[name])


def _backups(front: Context, names: Sequence[str], _query: Query, now: float) -> Reply:
    """Return ``{now, clusters: {name: backups}}`` as in ``status()``, for one cluster or all that have backups."""
    with front.turn:
        found = {names[0]: _find(front, names[0])} if names else mapping(front.api.status().get("clusters"))
    by_cluster = {name: mapping(cluster).get("backups") for name, cluster in found.items()}
    return as_json(
        {"now": now, "clusters": {name: backups for name, backups in by_cluster.items() if backups or names}}
    )


def _recoveries(front: Context, _names: Sequence[str], query: Query, _now: float) -> Reply:
    cluster, limit = query.get("cluster", ""), _limit(query.get("limit", "100"))
    requests = front.requests.entries(cluster, limit)
    with front.turn:
        return as_json({"recoveries": front.api.recoveries(cluster, limit), "requests": requests})


def _limit(text: str) -> int:
    if not (text.isascii() and text.isdigit() and 0 < int(text[:9]) <= HISTORY_LIMIT):
        _invalid(f"limit must be a number from 1 to {HISTORY_LIMIT}")
    return int(text)


def _explain(front: Context, names: Sequence[str], _query: Query, now: float) -> Reply:
    return as_json(front.explainer.explain(names[0], now))


def _check(front: Context, names: Sequence[str], _query: Query, _now: float) -> Reply:
    """Answer freno's ``/check/APP/mysql/CLUSTER``. All applications get the same answer."""
    found = front.api.throttle(names[1])
    return as_json(found, found["StatusCode"])


def _metrics(front: Context, _names: Sequence[str], _query: Query, now: float) -> Reply:
    expiry = front.https_expiry() if front.https_expiry else None
    with front.turn:
        text = metrics.render(front.api.status(), front.api.recoveries("", HISTORY_LIMIT), now, expiry)
    return Reply(200, CONTENT_TYPE, text.encode())


def _health(front: Context, _names: Sequence[str], _query: Query, now: float) -> Reply:
    """Return 200 while polling is on schedule, else 503 with the reason. The body also counts running failovers."""
    status = front.api.status()
    trouble = severity.manager_problem(status, now)
    clusters = mapping(status.get("clusters")).values()
    body = {
        "healthy": not trouble,
        "reason": trouble,
        "late_s": severity.lateness(status, now),
        "started_at": mapping(status.get("manager")).get("started_at"),
        "clusters": len(clusters),
        "acting": sum(severity.is_acting(mapping(cluster)) for cluster in clusters),
    }
    return as_json(body, 503 if trouble else 200)


def _page(front: Context, _names: Sequence[str], query: Query, now: float) -> Reply:
    name = query.get("cluster", "")
    if name:
        return _cluster_page(front, name, now)
    with front.turn:
        view = page.overview(
            front.api.status(), front.api.recoveries("", page.HISTORY), now, find=query.get("find", "")
        )
    return Reply(200, HTML, view.encode())


def _cluster_page(front: Context, name: str, now: float) -> Reply:
    try:
        explained = front.explainer.explain(name, now)
    except HaError as error:
        explained = {"would": f"The failover dry run failed: {error.message}", "obstacles": [error.as_result()]}
    with front.turn:
        status = front.api.status()
        if name not in mapping(status.get("clusters")):
            return Reply(404, HTML, page.not_found(name, status, now).encode())
        view = page.cluster(name, status, front.api.recoveries(name, 100), explained, now)
    return Reply(200, HTML, view.encode())


# --- changing --------------------------------------------------------------------------------------------------------
@dataclasses.dataclass(frozen=True)
class ChangeRequest:
    """The body of a change request: operator, reason, end time (epoch seconds) and the new primary."""

    by: str
    reason: str = ""
    until: Optional[float] = None
    to: str = "auto"
    long_writers: str = ""


Change = Callable[[Api, Sequence[str], ChangeRequest], Mapping[str, Any]]


def _maintain(operation: str) -> Change:
    return lambda api, names, params: api.maintain(names[0], names[1], operation, params.by, params.reason)


# A path without names applies to all clusters.
_CHANGES: Mapping[str, Change] = {
    "pause": lambda api, names, params: api.pause("".join(names), params.by, params.reason, params.until),
    "resume": lambda api, names, params: api.resume("".join(names), params.by),
    "switchover": lambda api, names, params: api.switchover(names[0], params.to, params.by, params.long_writers),
    "failover": lambda api, names, params: api.failover(names[0], params.to, params.by),
    "ack": lambda api, names, params: api.acknowledge(names[0], params.by),
    **{name: _maintain(operation) for name, operation in severity.OPERATIONS.items()},
}


def _change(front: Context, change: str, names: Sequence[str], request: Request, token: str, now: float) -> Reply:
    """Apply a change. ``names``: the cluster, the cluster and member, or the recovery; empty for all clusters."""
    holder = token if token in front.tokens else ""
    params = parse_change_request(request.body, now, holder)
    if change == "pause" and not params.reason:
        _invalid("a pause needs a reason, for the on-call operator")
    keys = ("recovery",) if change == "ack" else ("cluster", "member")
    target = {key: name[:TEXT_LIMIT] for key, name in zip(keys, names)}
    caller = {"by": params.by, "token": token, "peer": request.peer, "via": front.via}
    record = RequestRecord(uuid.uuid4().hex, now, change, reason=params.reason, **target, **caller)
    # Wherever the operator is shown, the holder of a named token must not pass as another.
    if holder and params.by != holder:
        params = dataclasses.replace(params, by=f"{holder} for {params.by}")
    way = "the socket" if request.trusted else "a token"
    about = f"HTTP: {change} of {'/'.join(names) or 'all clusters'!r} by {params.by!r} over {way}"
    front.log(6, f"{about}: requested from {request.peer}" + (f" with the token {token}" if token else ""))
    _record(front, record)
    try:
        done = _CHANGES[change](front.api, names, params)
    except HaError as error:
        _record(front, record, outcome=error.code)
        front.log(4, f"{about}: not done [{error.code}]")
        raise
    _record(front, record, outcome="done", cluster=done.get("cluster", record.cluster), recovery=done.get("id", ""))
    front.log(6, f"{about}: done")
    return as_json(done)


def _record(front: Context, record: RequestRecord, **changes: Any) -> None:
    """Record a request. A failure does not stop it, because the log has the same facts."""
    try:
        front.requests.record(dataclasses.replace(record, **changes))
    except OSError as error:
        front.log(3, f"HTTP: cannot record the request in the state directory: {error}")


def parse_change_request(body: bytes, now: float, holder: str = "") -> ChangeRequest:
    """Parse and validate the body of a change request. Pure.

    :param holder: the name of the request's token, which is the default of ``by``.
    :raises HaError: ``request_invalid``, with the cause.
    """
    try:
        given = json.loads(body or b"{}")
    except (ValueError, RecursionError):
        _invalid("the body is not valid JSON")
    if not isinstance(given, dict):
        _invalid("the body must be one JSON object")
    known = [field.name for field in dataclasses.fields(ChangeRequest)]
    unknown = sorted(set(given) - set(known))
    if unknown:
        _invalid(f"unknown keys: {', '.join(unknown)[:200]}; valid keys are {', '.join(known)}")
    words = {key: _text(key, given[key]) for key in ("by", "reason", "to") if given.get(key) is not None}
    by = words.get("by") or holder
    if not by:
        _invalid("by is missing: set it to the operator's name")
    until = given.get("until")
    if until is not None:
        moment = real(until)
        if moment is None or moment <= now:
            _invalid("until must be a future time, in seconds since the epoch")
        until = moment
    long_writers = given.get("long_writers") or ""
    if long_writers not in ("", *severity.LONG_WRITERS):
        _invalid(f"long_writers must be one of {', '.join(severity.LONG_WRITERS)}")
    return ChangeRequest(by, words.get("reason", ""), until, words.get("to") or "auto", long_writers)


def _text(key: str, value: Any) -> str:
    """Validate a text value. It must be printable, because it appears in logs and terminals."""
    if not isinstance(value, str) or len(value) > TEXT_LIMIT or not value.isprintable():
        _invalid(f"{key} must be one line of text, of at most {TEXT_LIMIT} characters")
    return value.strip()


# --- replies ---------------------------------------------------------------------------------------------------------
def _invalid(why: str) -> NoReturn:
    raise HaError("request_invalid", why, next_step="Correct the request; docs/manager-cli.md describes its format.")


def _wrong_method(method: str, allowed: str) -> NoReturn:
    raise HaError(
        "method_not_allowed",
        f"{method[:20]} is not allowed on this route",
        evidence={"allowed": allowed},
        next_step=f"Use {allowed}.",
    )


# Each route: the path, then its read handler or the name of its change. A star matches a name.
_ROUTES: Sequence[tuple[tuple[str, ...], Optional[Read], str]] = (
    (("",), _page, ""),
    (("health",), _health, ""),
    (("metrics",), _metrics, ""),
    (("check", "*", "mysql", "*"), _check, ""),
    (("api", "status"), _status, ""),
    (("api", "clusters"), _clusters, ""),
    (("api", "clusters", "*"), _cluster, ""),
    (("api", "backups"), _backups, ""),
    (("api", "backups", "*"), _backups, ""),
    (("api", "recoveries"), _recoveries, ""),
    (("api", "explain", "*"), _explain, ""),
    (("api", "pause"), None, "pause"),
    (("api", "resume"), None, "resume"),
    (("api", "clusters", "*", "pause"), None, "pause"),
    (("api", "clusters", "*", "resume"), None, "resume"),
    (("api", "clusters", "*", "switchover"), None, "switchover"),
    (("api", "clusters", "*", "failover"), None, "failover"),
    *((("api", "clusters", "*", "members", "*", name), None, name) for name in severity.OPERATIONS),
    (("api", "recoveries", "*", "ack"), None, "ack"),
)
