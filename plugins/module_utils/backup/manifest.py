# SPDX-License-Identifier: BSD-2-Clause
"""The ``manifest.json`` of a full backup. Pure: text in, values out.

The manifest is written last and lists every file with its checksum; a directory without one is not a backup. Restore
verifications are recorded next to that directory in ``NAME.proofs.jsonl``, one line per attempt.
"""

from __future__ import annotations

import dataclasses
import json
from typing import Any, Iterable, Mapping

from ..errors import HaError
from ..gtid import GtidSet

FORMAT = 1
MANIFEST, PROOFS = "manifest.json", ".proofs.jsonl"
CLONE, MYDUMPER, MYSQLDUMP, XTRABACKUP = "clone", "mydumper", "mysqldump", "xtrabackup"
METHODS = (CLONE, MYDUMPER, MYSQLDUMP, XTRABACKUP)
PHYSICAL = frozenset({CLONE, XTRABACKUP})
SETTINGS = (
    "character_set_server",
    "collation_server",
    "character_set_filesystem",
    "innodb_page_size",
    "innodb_data_file_path",
    "lower_case_table_names",
)
"""Variables of the source that a server needs in order to hold its data."""


@dataclasses.dataclass(frozen=True)
class File:
    """One file of a backup, by its path relative to the backup's directory."""

    path: str
    size: int
    sha256: str


@dataclasses.dataclass(frozen=True)
class Table:
    """A table as of the snapshot. ``checksum``: empty if checksums were not requested."""

    schema: str
    table: str
    rows: int
    checksum: str = ""


@dataclasses.dataclass(frozen=True)
class Manifest:
    """One full backup.

    :param name: its directory in ``full/``, for example 20261223T011500Z-clone.
    :param gtids: exactly the transactions that it contains; later ones are in the archived binlog.
    :param source: the name of the server that was backed up; ``server_uuid`` and ``server_version`` are that server's.
    :param started_at: Unix time, like ``finished_at``.
    :param size: stored size in bytes; ``data_size``: size before compression.
    :param settings: variables of the source that must match on a server that restores the backup.
    :param source_size: size of the data on the source in bytes, including indexes; 0 if unknown.
    :param disabled_events: schema and name of the events that were disabled on the primary.
    :param needs_keyring: the source had encrypted tablespaces or an encrypted redo log.
    """

    name: str
    cluster: str
    method: str
    tool: str
    source: str
    server_uuid: str
    server_version: str
    gtids: GtidSet
    started_at: float
    finished_at: float
    size: int
    data_size: int
    files: tuple[File, ...]
    tables: tuple[Table, ...] = ()
    compressed: bool = False
    encrypted: bool = False
    settings: Mapping[str, str] = dataclasses.field(default_factory=dict)
    source_size: int = 0
    disabled_events: tuple[tuple[str, ...], ...] = ()
    needs_keyring: bool = False


@dataclasses.dataclass(frozen=True)
class Proof:
    """One restore verification of a backup.

    ``verdict``: pass, or what was wrong; ``gtids``: the point that was restored; ``tried``: the verdict is about the
    backup itself, not about something that prevented the attempt.
    """

    at: float
    verdict: str
    gtids: str = ""
    report: str = ""
    tried: bool = True


def text(manifest: Manifest) -> str:
    return json.dumps({"format": FORMAT, **dataclasses.asdict(manifest), "gtids": str(manifest.gtids)}, indent=1) + "\n"


def parse(found: str) -> Manifest:
    """
    :raises HaError: ``manifest_broken``, ``manifest_newer``.
    """
    try:
        values: dict[str, Any] = json.loads(found)
        form = int(values.pop("format"))
        if form > FORMAT:
            raise HaError("manifest_newer", f"the manifest has format {form}; this release reads up to {FORMAT}")
        known = {field.name for field in dataclasses.fields(Manifest)}
        values["gtids"] = GtidSet.parse(values["gtids"])
        values["files"] = tuple(File(**each) for each in values["files"])
        values["tables"] = tuple(Table(**each) for each in values.get("tables", ()))
        values["disabled_events"] = tuple(map(tuple, values.get("disabled_events", ())))
        return Manifest(**{key: value for key, value in values.items() if key in known})
    except (ValueError, TypeError, KeyError, AttributeError) as error:
        raise HaError("manifest_broken", f"a backup's manifest cannot be read: {error}") from error


def proofs_of(name: str) -> str:
    """Return the name of a backup's verification log in ``full/``. It is outside the backup, which is immutable."""
    return f"{name}{PROOFS}"


def proof_line(proof: Proof) -> str:
    return json.dumps(dataclasses.asdict(proof)) + "\n"


def proofs(lines: Iterable[str]) -> tuple[Proof, ...]:
    """:raises HaError: ``manifest_broken``."""
    try:
        return tuple(Proof(**json.loads(each)) for each in lines)
    except (ValueError, TypeError) as error:
        raise HaError("manifest_broken", f"a backup's verification log cannot be read: {error}") from error
