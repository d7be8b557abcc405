# SPDX-License-Identifier: BSD-2-Clause
"""The client of a witness, which speaks the MySQL protocol with a few statements of its own (docs/witness.md).

Each of them takes one JSON object, and returns the witness's status afterwards.
"""

from __future__ import annotations

import dataclasses
import json
import time
from typing import Any, Mapping

from ..gtid import GtidSet
from . import out_of_band_heartbeat, schema, settings, signals
from .session import Session
from .state import OFF, ON, Answer, Applier, Receiver, SemiSync, ServerState, WitnessTail

VERSION_SUFFIX = "-witness"
"""The end of the version in a witness's greeting."""
DEFAULT_PORT = 3316
STATUS, START, STOP, FOLLOW, ACKNOWLEDGE, RESET = "STATUS", "START", "STOP", "FOLLOW", "ACKNOWLEDGE", "RESET"
SIDECAR_LOCK = "lossless_ha.sidecar_acknowledges"
"""The signal that a sidecar witness raises on its database server while it acknowledges. A hint, cheap to poll."""
SIDECAR_ACKNOWLEDGES = signals.raised_by_own_user(SIDECAR_LOCK)
"""For keepers, whose account a sidecar shares."""

Status = Mapping[str, Any]


def is_witness(session: Session) -> bool:
    return session.version.endswith(VERSION_SUFFIX)


def execute(session: Session, verb: str, *, within: float, **options: Any) -> Status:
    """Run a statement on a witness.

    :raises StatementFailed: see ``Session.query``.
    """
    # Unlike a database server, a witness never quotes a statement in an error message.
    secret = "password" in options and not is_witness(session)
    (row,) = session.query(f"WITNESS {verb} %s", (json.dumps(options),), within=within, secret=secret)
    status: Status = json.loads(row["status"])
    return status


def read_state(session: Session, *, within: float) -> ServerState:
    """Read a witness's state.

    :raises StatementFailed: see ``Session.query``.
    """
    started = time.monotonic()
    state = as_state(session.name, execute(session, STATUS, within=within))
    return dataclasses.replace(state, asked_at=started, answered_at=time.monotonic())


def as_state(name: str, status: Status) -> ServerState:
    """Convert a witness's status. Pure."""
    received, given = GtidSet.parse(status["received"]), status["receiver"]
    known = {field.name for field in dataclasses.fields(Receiver)}
    receiver = Receiver(retrieved=received, **{k: v for k, v in given.items() if k in known}) if given else None
    return ServerState(
        name=name,
        server_uuid=status["server_uuid"],
        server_id=status["server_id"],
        version=status["version"],
        executed=received,
        purged=GtidSet.parse(status["purged"]),
        read_only=True,
        super_read_only=True,
        uptime=status["uptime"],
        clock=status["clock"],
        receiver=receiver,
        applier=Applier(ON),
        channels=("",) if receiver else (),
        semi_sync=SemiSync(
            replica_installed=True,
            replica_enabled=status["acknowledge"],
            replica_active=bool(given and given["state"] != OFF and given["semi_sync"]),
        ),
        term=schema.term_from_row(status["term"]) if status["term"] else None,
        settings={settings.IS_WITNESS: "1"},
        out_of_band_heartbeats=out_of_band_heartbeat.parse_all([status["heartbeat"]]),
        witness=WitnessTail(status["size"], status["limit"], tuple(status["waits_for"])),
        forgotten=status.get("forgotten", ""),
    )


def as_replica_row(status: Status) -> dict[str, Any]:
    """Convert a witness's status to the columns that a keeper reads from a database server. Pure."""
    receiver, term = status["receiver"] or {}, status["term"] or {}
    return {
        "server_uuid": status["server_uuid"],
        "clock": status["clock"],
        "acknowledges": status["acknowledge"],
        "receiver": receiver.get("state"),
        "heard_at": max(receiver.get("last_heartbeat_at", 0.0), receiver.get("last_queued_at", 0.0)),
        **{name: receiver.get(name) for name in ("source_uuid", "queueing_since", "relay_bytes")},
        **{name: term.get(name) for name in ("term", "revision", "primary_uuid", "proof")},
    }


def with_sidecar(state: ServerState, sidecar: Answer) -> ServerState:
    """Combine the states of a database server and its sidecar witness into that of one member. Pure."""
    if not isinstance(sidecar, ServerState):
        return dataclasses.replace(state, sidecar=sidecar)
    own, beside = state.semi_sync, sidecar.semi_sync
    connected = sidecar.receiver is not None and sidecar.receiver.state == ON and state.follows(sidecar.source_uuid)
    semi_sync = dataclasses.replace(
        own,
        replica_enabled=own.replica_enabled or beside.replica_enabled,
        replica_active=own.replica_active or (beside.replica_active and connected),
        by_sidecar=beside.replica_enabled and not (own.replica_enabled or own.replica_active),
    )
    # Both use one clock, so the heartbeats that the primary's keeper left on the server are valid for both.
    sidecar = dataclasses.replace(sidecar, out_of_band_heartbeats=state.out_of_band_heartbeats)
    return dataclasses.replace(state, semi_sync=semi_sync, sidecar=sidecar)
