# SPDX-License-Identifier: BSD-2-Clause
"""Pass a migration's checkpoint between the backup host and the member that runs the steps after the seeding.

The backup host must not have the members' passwords, but plans a repeated run from its copy. That copy is behind after
a killed playbook, so of two copies of one run the later counts.
"""

from __future__ import annotations

import base64
import dataclasses
import json
import zlib
from typing import Optional

from ..errors import HaError
from ..recovery.checkpoint_file import CheckpointFile
from ..recovery.model import FINISHED, STARTED, Checkpoint
from .model import SEQUENCE


def pack(checkpoint: Optional[Checkpoint]) -> str:
    """Encode a checkpoint as compressed JSON in base64, which includes a checksum.

    In plain text, Ansible would mask a name that equals a password.
    """
    if checkpoint is None:
        return ""
    return base64.b64encode(zlib.compress(json.dumps(dataclasses.asdict(checkpoint), sort_keys=True).encode())).decode()


def unpack(text: str) -> Optional[Checkpoint]:
    """Decode a checkpoint from compressed JSON in base64. Return None for an empty text.

    :raises HaError: ``restore_checkpoint_broken``.
    """
    try:
        return Checkpoint.of(json.loads(zlib.decompress(base64.b64decode(text)))) if text else None
    except (ValueError, TypeError, zlib.error) as error:
        raise HaError(
            "restore_checkpoint_broken",
            f"the migration's checkpoint was changed on its way between the hosts: {error}",
            next_step="Ansible masks text that equals a password. Replace passwords of only a few characters.",
        ) from error


def choose_latest(own: Optional[Checkpoint], given: Optional[Checkpoint]) -> Optional[Checkpoint]:
    """Return the more advanced of two checkpoints. If they belong to different runs, ``given`` wins."""
    if own is None or given is None or own.run_id != given.run_id:
        return given or own
    return given if _position(given) > _position(own) else own


def _position(checkpoint: Checkpoint) -> tuple[int, bool, bool]:
    # ``recovery`` records the seeding and the end without counting.
    return checkpoint.restored.get(SEQUENCE, 0), checkpoint.phase != STARTED, checkpoint.phase == FINISHED


def store(file: CheckpointFile, given: Optional[Checkpoint]) -> bool:
    """Store the other host's copy if it is the later one, and return whether it was."""
    if given is None or choose_latest(file.read(), given) is not given:
        return False
    file.write(given)
    return True
