# SPDX-License-Identifier: BSD-2-Clause
"""The receiver checkpoint: what a replica's keeper last saw it hold, and whether it has lost anything since.

The keeper stores it on disk, and publishes it in a user variable of its session, like the out-of-band heartbeat. So a
published checkpoint is always about the running mysqld. The argument is in docs/safety.md. Pure.
"""

from __future__ import annotations

import dataclasses
import json
from typing import Iterable, Optional

from ..errors import HaError
from ..gtid import EMPTY, GtidSet
from .out_of_band_heartbeat import parse_all
from .state import OFF, Contact, ReceiverCheckpoint, ServerState

VARIABLE = "lossless_ha_receiver_checkpoint"
PUBLISH_SQL = f"SET @{VARIABLE} = %s"


def serialize(checkpoint: ReceiverCheckpoint) -> str:
    return json.dumps(dict(vars(checkpoint), contact=vars(checkpoint.contact)), default=str, sort_keys=True)


def parse(text: str) -> Optional[ReceiverCheckpoint]:
    """Parse a checkpoint. Return None if it is malformed: it is evidence, so nothing is guessed."""
    try:
        given = json.loads(text)
        values = {field.name: given[field.name] for field in dataclasses.fields(ReceiverCheckpoint)}
        values.update({name: GtidSet.parse(given[name]) for name in ("stored", "retrieved", "bound")})
        values["contact"] = Contact(**{f.name: given["contact"][f.name] for f in dataclasses.fields(Contact)})
        return ReceiverCheckpoint(**values)
    except (AttributeError, HaError, KeyError, TypeError, ValueError):
        return None


def find_loss(checkpoint: ReceiverCheckpoint, stored: GtidSet, retrieved: GtidSet) -> str:
    """Return how a server with these GTID sets has lost transactions since the checkpoint; empty if it has not.

    Deleting the relay logs empties the retrieved set, and what was executed is never retrieved again. So that shows
    even if the lost transactions arrived after the checkpoint.
    """
    lost = checkpoint.stored - stored
    if lost:
        return f"it has discarded {lost}, which it had received"
    if checkpoint.retrieved - retrieved:
        return "its relay logs were deleted, as by RESET REPLICA"
    return ""


def with_published(state: ServerState, texts: Iterable[str]) -> ServerState:
    """Add the checkpoint among the keepers' user variables to a server's state."""
    found = next((each for each in map(parse, texts) if each and each.server_uuid == state.server_uuid), None)
    return state if found is None else with_checkpoint(state, found)


def with_checkpoint(state: ServerState, checkpoint: ReceiverCheckpoint) -> ServerState:
    """Add a checkpoint to a server's state, with any loss that its keeper has not seen yet."""
    receiver = state.receiver
    # While transactions arrive, the checkpoint may be newer than the rest of the state.
    if not state.writable and (receiver is None or receiver.state == OFF):
        loss = find_loss(checkpoint, state.stored, receiver.retrieved if receiver else EMPTY)
        checkpoint = dataclasses.replace(checkpoint, forgotten=loss, bound=EMPTY) if loss else checkpoint
    saved = parse_all([checkpoint.contact.out_of_band])
    return dataclasses.replace(
        state,
        checkpoint=checkpoint,
        forgotten=checkpoint.forgotten,
        out_of_band_heartbeats=state.out_of_band_heartbeats or saved,
    )


def with_last_contact(state: ServerState) -> ServerState:
    """Restore the times of a replica's last contact with its source, which a restart erases."""
    receiver, contact = state.receiver, state.checkpoint.contact if state.checkpoint else Contact()
    if receiver is None or receiver.last_queued_at or contact.source_uuid != receiver.source_uuid:
        return state
    restored = dataclasses.replace(
        receiver,
        last_heartbeat_at=max(receiver.last_heartbeat_at, contact.last_heartbeat_at),
        last_queued_at=contact.last_queued_at,
        last_queued_committed_at=contact.last_queued_committed_at,
    )
    return dataclasses.replace(state, receiver=restored)
