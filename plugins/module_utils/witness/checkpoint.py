# SPDX-License-Identifier: BSD-2-Clause
"""A witness's checkpoint: the last transaction that it has synced, and its last contact with the source.

The file has two slots with checksums, which are overwritten in turn. So a torn write leaves the previous checkpoint,
and a write needs neither free space nor a commit of the file system's journal, which would delay acknowledgements.
"""

from __future__ import annotations

import dataclasses
import json
import os
import zlib
from typing import Optional

from ..files import durable_file

NAME = "checkpoint"
STORE_EVERY = 0.8
CONTACT_MARGIN = 1.5
"""Seconds of further contact that a checkpoint allows for. Above ``STORE_EVERY`` plus the time between heartbeats."""
SLOT = 4096
LONGEST_HEARTBEAT = 2048


@dataclasses.dataclass(frozen=True)
class Checkpoint:
    """What a witness must remember about its receiver across a restart.

    :param synced: the GTID of the last synced transaction; ``committed_at`` is its commit time.
    :param queued_at: the earliest time at which the last transaction can have arrived.
    :param contact_until: the latest time at which the last contact with the source can have been.
    :param heartbeat: the out-of-band heartbeat.
    :param damaged_file: see ``Tail.damaged_file``.
    """

    synced: str = ""
    committed_at: float = 0.0
    source_uuid: str = ""
    source_log: str = ""
    queued_at: float = 0.0
    contact_until: float = 0.0
    heartbeat: str = ""
    damaged_file: int = 0


class CheckpointFile:
    """The checkpoint on disk, in two slots with checksums that are overwritten in turn. Not thread-safe.

    ``stored`` is the newest durable checkpoint. ``unreadable`` is true if the file exists but has no valid slot.
    """

    def __init__(self, directory: str) -> None:
        """Load the newest valid checkpoint, if the file exists.

        :raises OSError:
        """
        self._path = os.path.join(directory, NAME)
        self._sequence, self.stored, self.unreadable = 0, Checkpoint(), False
        try:
            with open(self._path, "rb") as stream:
                slots = [slot for slot in (_decode(stream.read(SLOT)), _decode(stream.read(SLOT))) if slot]
        except FileNotFoundError:
            return
        self.unreadable = not slots
        if slots:
            self._sequence, self.stored = max(slots, key=lambda slot: slot[0])

    def store(self, checkpoint: Checkpoint) -> None:
        """Write the checkpoint durably over the older slot, unless it is already stored.

        :raises OSError:
        """
        if checkpoint == self.stored and self._sequence:
            return
        sequence = self._sequence + 1
        text = json.dumps(dict(vars(checkpoint), sequence=sequence))
        slot = f"{zlib.crc32(text.encode()):08x} {text}".ljust(SLOT - 1) + "\n"
        if self._sequence and os.path.exists(self._path):
            with open(durable_file.open_file(self._path, os.O_WRONLY), "wb") as stream:
                stream.seek(sequence % 2 * SLOT)
                stream.write(slot.encode())
                stream.flush()
                os.fdatasync(stream.fileno())
        else:
            durable_file.replace(self._path, 2 * slot).close()
        self._sequence, self.stored, self.unreadable = sequence, checkpoint, False


def _decode(slot: bytes) -> Optional[tuple[int, Checkpoint]]:
    checksum, _space, text = slot.rstrip().partition(b" ")
    if not text or checksum != b"%08x" % zlib.crc32(text):
        return None
    values = json.loads(text)
    return values["sequence"], Checkpoint(**{name: values[name] for name in vars(Checkpoint()) if name in values})
