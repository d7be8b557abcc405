# SPDX-License-Identifier: BSD-2-Clause
"""Plan a clone into a directory on the donor's own host. Pure.

A record next to the directory names the donor and the position of the copy. The directory counts as a clone only if it
has that record and still has the recorded size, because a server may have been started on it since.
"""

from __future__ import annotations

import dataclasses
from typing import Any, Iterator, Mapping, Optional, Union

from ..refusal import Reason, Refusal
from ..server.state import ServerState
from ..units import format_size
from .plan import LISTED, MARGIN, MIN_PACKET, SPARE, CloneFacts

FORMAT = 1
BEGUN, COMPLETE = "begun", "complete"


@dataclasses.dataclass(frozen=True)
class TargetDirectory:
    """The state of the target directory on this host.

    ``server_uuid``: from the donor's data directory; empty if that is not on this host. ``parent``: the parent
    directory exists. ``exists``: the target exists. ``record``: its clone record. ``files``, ``bytes``: its contents.
    ``free``: free bytes in its file system. ``inside``: it is inside the donor's data directory.
    """

    server_uuid: str = ""
    parent: bool = True
    exists: bool = False
    record: Optional[Mapping[str, Any]] = None
    files: int = 0
    bytes: int = 0
    free: int = 0
    inside: bool = False


@dataclasses.dataclass(frozen=True)
class Present:
    """A complete clone of this donor already exists."""

    record: Mapping[str, Any]


@dataclasses.dataclass(frozen=True)
class CreateClone:
    """A clone is needed. ``data``: its size in bytes."""

    data: int


@dataclasses.dataclass(frozen=True)
class WaitForClone:
    """The clone is already running; wait for it."""


def decide(
    donor: ServerState, facts: CloneFacts, path: str, target: TargetDirectory
) -> Union[Present, WaitForClone, CreateClone, Refusal]:
    """Return the action for a clone of this server into this path, or a ``Refusal`` with all reasons."""
    if target.server_uuid == donor.server_uuid and facts.local_running:
        begun = target.record is not None and target.record.get("state") == BEGUN
        if begun and target.record and target.record.get("donor_uuid") == donor.server_uuid:
            return WaitForClone()
    reasons = tuple(_refusal_reasons(donor, facts, path, target))
    if not reasons and target.exists and target.record is not None:
        return Present(target.record)
    return Refusal(reasons) if reasons else CreateClone(facts.data)


def _refusal_reasons(donor: ServerState, facts: CloneFacts, path: str, target: TargetDirectory) -> Iterator[Reason]:
    name = donor.name
    if target.server_uuid != donor.server_uuid:
        yield Reason(
            "not_on_donors_host",
            f"the data directory of {name} ({facts.variables.get('datadir', '?')}) is not on this host, or cannot be"
            " read",
            {"member": name, "expected": donor.server_uuid, "seen": target.server_uuid},
            "Run this on the donor's host as root (delegate_to, become): the clone and its record are local files.",
        )
    if not path.startswith("/"):
        yield Reason(
            "directory_not_absolute", f"{path} is not an absolute path", {"directory": path}, "Give an absolute path."
        )
    if target.exists:
        yield from _mismatch_reasons(donor, path, target)
        return
    if target.inside:
        yield Reason(
            "directory_in_datadir",
            f"{path} is inside the data directory of {name}, where the server would treat it as a schema",
            {"directory": path},
            "Choose a directory outside the data directory.",
        )
    if not target.parent:
        yield Reason(
            "directory_parent_missing",
            f"the parent directory of {path} does not exist",
            {"directory": path},
            "Create it, writable for the mysqld user and permitted by AppArmor or SELinux.",
        )
    if not facts.plugin_active:
        yield Reason(
            "clone_plugin_missing",
            f"the clone plugin of {name} is not active",
            {"member": name},
            "Run the server role on that host; its configuration file loads the plugin.",
        )
    if facts.running or facts.is_donor or facts.local_running:
        yield Reason(
            "clone_in_progress",
            f"{name} is busy with another clone, and only one can run at a time",
            {"member": name},
            "Wait for it to finish.",
        )
    packet = int(facts.variables.get("max_allowed_packet") or MIN_PACKET)
    if packet < MIN_PACKET:
        yield Reason(
            "max_allowed_packet_small",
            f"{name}: max_allowed_packet is {packet}, and CLONE needs {MIN_PACKET}",
            {"member": name, "max_allowed_packet": packet},
            "Set max_allowed_packet to at least 2M on that server and in its configuration file.",
        )
    if facts.not_innodb:
        shown = ", ".join(facts.not_innodb[:LISTED])
        yield Reason(
            "tables_not_innodb",
            f"{name}: {len(facts.not_innodb)} tables are not InnoDB and would be cloned empty: {shown}",
            {"member": name, "tables": list(facts.not_innodb), "count": len(facts.not_innodb)},
            "Convert them (ALTER TABLE ... ENGINE=InnoDB).",
        )
    if facts.wiped_by_clone:
        yield Reason(
            "clone_incomplete",
            f"{name} has no data, because an earlier clone into it failed",
            {"member": name},
            "Choose another donor.",
        )
    needed = int(facts.data * (1 + MARGIN)) + SPARE
    if target.parent and target.free < needed:
        yield Reason(
            "disk_space_short",
            f"not enough disk space for {path}: {format_size(target.free)} free, {format_size(needed)} needed",
            {"free": target.free, "needed": needed},
            "Free disk space, or choose another file system.",
        )


def _mismatch_reasons(donor: ServerState, path: str, target: TargetDirectory) -> Iterator[Reason]:
    """Yield the reason why an existing directory is not a complete clone of this donor."""
    record = target.record
    evidence = {"directory": path, "record": dict(record) if record else None, "bytes": target.bytes}
    if record is None:
        yield Reason(
            "directory_not_a_clone",
            f"{path} exists but has no clone record",
            evidence,
            "Choose another directory; this module never deletes one.",
        )
    elif record.get("state") != COMPLETE:
        yield Reason(
            "clone_unfinished",
            f"{path} holds an unfinished clone",
            evidence,
            "Check the donor's error log. Delete the directory and its record manually, then run again.",
        )
    elif record.get("donor_uuid") != donor.server_uuid:
        yield Reason(
            "directory_of_another_donor",
            f"{path} is a clone of {record.get('donor')} ({record.get('donor_uuid')}), not of {donor.name}",
            evidence,
            "Choose another directory.",
        )
    elif (record.get("files"), record.get("bytes")) != (target.files, target.bytes):
        yield Reason(
            "clone_changed",
            f"{path} changed after it was cloned: it has {target.files} files of {target.bytes} bytes, not"
            f" {record.get('files')} of {record.get('bytes')}",
            evidence,
            "A server was started on it, or its files were modified. Choose another directory.",
        )
