# SPDX-License-Identifier: GPL-3.0-or-later
"""The drill's client for one manager: checks whether it will act, how it handled the fault, and if it is ready again.

Usage: ``manager_client.py inspect|outcome|finish REQUEST``, as root on the manager's host. It uses the manager's HTTP
API on its Unix socket, its configuration file and its failover journals. REQUEST is a JSON object without secrets:

    host, cluster           the manager's host and the cluster, by their inventory names
    config                  path of the manager's configuration
    primary_uuid            the primary before the fault (finish: the primary at the end)
    timeout                 seconds to wait
    healthy                 inspect: whether the manager must also report the cluster as healthy
    baseline                outcome, finish: what `inspect` returned just before the fault
    attempts                outcome: after how many refused or failed attempts the last one is the result
    recovery, n             finish: the id of the evaluated recovery; the number of semi-sync replicas at the end

Output: one JSON object, with `host` and `notes` [text].

    inspect   watches (it monitors this cluster), acts, holds [why not], since (its clock), primary_uuid, term,
              earlier_event (an unacknowledged recovery from before the drill is open, or its cooldown lasts)
    outcome   recovery (id), outcome, at, result (the failover's report from the journal, or the reasons); all null when
              this manager made no attempt
    finish    ready, reasons [why not], acknowledged [ids]

Exit status: 0 done; 1 the manager or its files could not be read, or `inspect` timed out; 2 bad input.
"""

from __future__ import annotations

import argparse
import http.client
import json
import socket
import sys
import time
from typing import Any, Callable
from urllib.parse import quote

Document = dict[str, Any]

SOCKET = "/run/lossless-mysql-ha-manager/manager.sock"
ACKNOWLEDGED_BY = "failover_drill"
POLL_INTERVAL = 0.2
LONGEST_RECOVERY = 3600.0
"""Seconds to wait for a recovery that is still running: applying a backlog may take longer than the timeout."""


class ManagerError(Exception):
    """The manager returned an error, or its view of the cluster differs from the drill's."""


class Manager:
    """The API of the manager on this host, for one cluster."""

    def __init__(self, socket_path: str, cluster: str) -> None:
        self._socket_path = socket_path
        self._cluster = quote(cluster, safe="")

    def status(self) -> Document:
        return self._request("GET", f"/api/clusters/{self._cluster}")

    def recoveries(self) -> list[Document]:
        """Return the cluster's recoveries, newest first."""
        return list(self._request("GET", f"/api/recoveries?cluster={self._cluster}&limit=1000")["recoveries"])

    def acknowledge(self, recovery: str) -> None:
        self._request("POST", f"/api/recoveries/{quote(recovery, safe='')}/ack", {"by": ACKNOWLEDGED_BY})

    def _request(self, method: str, path: str, body: Document | None = None) -> Document:
        with socket.socket(socket.AF_UNIX) as link:
            link.settimeout(10)
            link.connect(self._socket_path)
            connection = http.client.HTTPConnection("localhost")
            connection.sock = link
            connection.request(method, path, json.dumps(body) if body else None, {"Content-Type": "application/json"})
            response = connection.getresponse()
            text = response.read().decode("utf-8")
        if response.status != 200:
            raise ManagerError(f"{method} {path} returned {response.status}: {text[:300]}")
        return dict(json.loads(text))


# --- decisions: pure ------------------------------------------------------------------------------------------


def is_open(entry: Document | None) -> bool:
    """Return whether a history entry is waiting for an operator's acknowledgement."""
    return (
        entry is not None
        and entry["trigger"] == "automatic"
        and entry["outcome"] not in ("running", "yielded", "superseded")
        and not entry.get("acknowledged")
    )


def baseline_of(status: Document, dry_run: bool) -> Document:
    """Return whether the manager would act on a fault now, and the time from which its history belongs to the drill."""
    holds = [*status["failover"]["held_by"], *(["dry run"] if dry_run else [])]
    return {
        "watches": True,
        "acts": not holds,
        "holds": holds,
        "since": status["now"],
        "primary_uuid": status["primary_uuid"],
        "term": status["term"],
        "earlier_event": is_open(status["last_recovery"]) or (status["cooldown_until"] or 0) > status["now"],
    }


def caused_by_drill(entries: list[Document], baseline: Document) -> list[Document]:
    """Return the automatic recoveries since the baseline that targeted the baseline's primary and term."""
    return [
        entry
        for entry in entries
        if entry["trigger"] == "automatic"
        and entry["at"] >= baseline["since"]
        and (entry.get("old_primary_uuid"), entry.get("old_term")) == (baseline["primary_uuid"], baseline["term"])
    ]


def final_attempt(attempts: list[Document]) -> Document | None:
    """Return the attempt that counts as this manager's result: its promotion, else its newest refusal or failure."""
    promoted = [entry for entry in attempts if entry["outcome"] == "promoted"]
    return next(iter(promoted or _unsuccessful(attempts)), None)


def _unsuccessful(attempts: list[Document]) -> list[Document]:
    return [entry for entry in attempts if entry["outcome"] in ("refused", "failed")]


def is_finished(attempts: list[Document], term_ended: bool, limit: int) -> bool:
    """Return whether this manager is done: it promoted, another run did, or `limit` attempts were unsuccessful."""
    outcomes = {entry["outcome"] for entry in attempts}
    return "running" not in outcomes and ("promoted" in outcomes or term_ended or len(_unsuccessful(attempts)) >= limit)


def to_acknowledge(entries: list[Document], baseline: Document, evaluated: str | None) -> list[str]:
    """Return the drill's own entries that need no operator: refusals, dry runs and the evaluated proven promotion.

    The list is empty while an earlier event is open. The manager's status and cooldown follow its newest recovery, so
    acknowledging that one would hide the earlier event.
    """
    if baseline["earlier_event"]:
        return []
    return [
        entry["id"]
        for entry in caused_by_drill(entries, baseline)
        if is_open(entry)
        and (entry["outcome"] in ("refused", "would_act") or (entry["id"], entry["zero_loss"]) == (evaluated, "proven"))
    ]


def not_ready(status: Document, request: Document) -> list[str]:
    """Return the reasons why the manager could not handle the next failure as well as before the drill."""
    reasons = []
    if (status["primary_uuid"], status["n"]) != (request["primary_uuid"], request["n"]):
        reasons.append(f"it sees the primary {status['primary']} with {status['n']} semi-sync replicas")
    if status["verdict"] != "healthy" or status["action"] != "none":
        reasons.append("; ".join([f"verdict {status['verdict']}, action {status['action']}", *status["reasons"]]))
    new_holds = [hold for hold in status["failover"]["held_by"] if hold not in request["baseline"]["holds"]]
    return [*reasons, *status["failover"]["obstacles"], *new_holds]


# --- the steps ------------------------------------------------------------------------------------------------


def wait_for(condition: Callable[[], bool], timeout: float) -> bool:
    """Poll until the condition holds; False when it does not within `timeout` seconds."""
    deadline = time.monotonic() + timeout
    while not condition():
        if time.monotonic() >= deadline:
            return False
        time.sleep(POLL_INTERVAL)
    return True


def result_of(entry: Document) -> Document:
    """Return the failover's result. For a promotion, read the report and its proof from the failover journal.

    Raises ManagerError if the journal has no report.
    """
    if entry["outcome"] != "promoted":
        return {
            "refused": entry["outcome"] == "refused",
            "reasons": [{"code": code, "message": text} for code, text in zip(entry["codes"], entry["refusal"])],
            "phases": entry["phases"],
            "started_at": entry["at"],
        }
    with open(entry["journal"], encoding="utf-8") as file:
        reports = [record["report"] for record in map(json.loads, file) if record.get("how") == "promoted"]
    if not reports:
        raise ManagerError(f"the failover journal {entry['journal']} has no report of the promotion")
    return {**reports[-1], "refused": False}


def inspect(manager: Manager, config: Document, request: Document) -> Document:
    """Report whether the manager will act. Raises ManagerError if it does not see the same primary in time."""
    cluster = next((entry for entry in config["clusters"] if entry["name"] == request["cluster"]), None)
    if cluster is None:
        return {"watches": False, "acts": False, "notes": []}
    try:
        status = manager.status()
    except (FileNotFoundError, ConnectionRefusedError):
        return {"watches": False, "acts": False, "notes": [f"The manager on {request['host']} is not running."]}

    def agrees() -> bool:
        status.update(manager.status())
        healthy = status["verdict"] == "healthy" or not request["healthy"]
        return healthy and status["primary_uuid"] == request["primary_uuid"]

    if not wait_for(agrees, request["timeout"]):
        raise ManagerError(
            f"it sees the primary {status['primary']} ({status['primary_uuid']}) as {status['verdict']}, and the drill"
            f" needs {request['primary_uuid']} to be a healthy primary. No fault was injected. Run `mysql-ha status`"
            " there and fix what it reports."
        )
    found = baseline_of(status, bool(config.get("dry_run") or cluster.get("dry_run")))
    held = f"The manager on {request['host']} does not act: {'; '.join(found['holds'])}."
    return {**found, "notes": [] if found["acts"] else [held]}


def outcome(manager: Manager, _config: Document, request: Document) -> Document:
    """Wait for the manager's reaction to the fault, and return it."""
    baseline = request["baseline"]

    def attempts() -> list[Document]:
        return caused_by_drill(manager.recoveries(), baseline)

    def finished() -> bool:
        term_ended = manager.status()["term"] not in (None, baseline["term"])
        return is_finished(attempts(), term_ended, request["attempts"])

    if not wait_for(finished, request["timeout"] if baseline["acts"] else 0):
        wait_for(lambda: all(entry["outcome"] != "running" for entry in attempts()), LONGEST_RECOVERY)
    entry = final_attempt(attempts())
    if entry is None:
        return {"recovery": None, "outcome": None, "at": None, "result": None, "notes": []}
    result = result_of(entry)
    return {"recovery": entry["id"], "outcome": entry["outcome"], "at": entry["at"], "result": result, "notes": []}


def finish(manager: Manager, _config: Document, request: Document) -> Document:
    """Wait until the manager is ready for the next failover, and acknowledge what the drill caused."""
    baseline = request["baseline"]
    reasons: list[str] = []

    def ready() -> bool:
        reasons[:] = not_ready(manager.status(), request)
        return not reasons

    wait_for(ready, request["timeout"])
    acknowledged = to_acknowledge(manager.recoveries(), baseline, request["recovery"])
    for recovery in acknowledged:
        manager.acknowledge(recovery)
    left = [entry["id"] for entry in manager.recoveries() if is_open(entry) and entry["at"] >= baseline["since"]]
    why = "an earlier recovery is unacknowledged" if baseline["earlier_event"] else "an operator should review them"
    note = f"The manager on {request['host']} keeps {', '.join(left)} unacknowledged: {why}. See `mysql-ha history`."
    return {"ready": not reasons, "reasons": reasons, "acknowledged": acknowledged, "notes": [note] if left else []}


STEPS = {"inspect": inspect, "outcome": outcome, "finish": finish}


def main() -> int:
    parser = argparse.ArgumentParser(description="Ask the manager on this host about a drill.")
    parser.add_argument("step", choices=sorted(STEPS))
    parser.add_argument("request", type=json.loads)
    arguments = parser.parse_args()
    request = arguments.request
    try:
        with open(request["config"], encoding="utf-8") as file:
            config = json.load(file)
        manager = Manager(config.get("listen_socket", SOCKET), request["cluster"])
        answer = STEPS[arguments.step](manager, config, request)
    except (ManagerError, OSError, ValueError, http.client.HTTPException) as error:
        print(f"The manager on {request['host']}: {error}", file=sys.stderr)
        return 1
    print(json.dumps({"host": request["host"], **answer}))
    return 0


if __name__ == "__main__":
    sys.exit(main())
