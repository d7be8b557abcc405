# SPDX-License-Identifier: BSD-2-Clause
"""The ``manifest.json`` of a full backup. Pure: text in, values out.

The manifest is written last and lists every file with its checksum; a directory without one is not a backup. Restore
verifications are recorded next to that directory in ``NAME.proofs.jsonl``, one line per attempt.
"""

from __future__ import annotations

import dataclasses
import json
from typing import Any, Iterable, Mapping, NoReturn, Optional, Sequence

from ..errors import HaError, defect
from ..gtid import GtidSet
from .field_types import has_valid_fields
from .names import is_safe_path

FORMAT = 2
"""Format 2 adds ``File.offset`` and ``File.sparse_size``. A backup that needs neither is written in format 1."""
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
    """One file of a backup, by its path relative to the backup's directory.

    :param offset: for a part of a large file, where it starts in that file; see ``packing``.
    :param sparse_size: the length of the original file if that has holes, otherwise 0.
    """

    path: str
    size: int
    sha256: str
    offset: Optional[int] = None
    sparse_size: int = 0


@dataclasses.dataclass(frozen=True)
class Table:
    """A table as of the snapshot. ``checksum``: empty if checksums were not requested."""

    schema: str
    table: str
    rows: int
    checksum: str = ""


class _Unread(Sequence[Any]):
    """A placeholder for a list that a manifest's summary omits. Any use raises, so it is never taken for empty."""

    def __len__(self) -> NoReturn:
        raise defect("only the summary of this manifest was read")

    def __getitem__(self, _index: Any) -> Any:
        return len(self)


UNREAD = _Unread()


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
    :param hole_size: the bytes of ``data_size`` that are holes of sparse files.
    :param signature: as read, and not verified: see ``signature``.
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
    files: Sequence[File]
    tables: Sequence[Table] = ()
    compressed: bool = False
    encrypted: bool = False
    settings: Mapping[str, str] = dataclasses.field(default_factory=dict)
    source_size: int = 0
    disabled_events: tuple[tuple[str, ...], ...] = ()
    needs_keyring: bool = False
    hole_size: int = 0
    signature: str = dataclasses.field(default="", compare=False)

    @property
    def is_summary(self) -> bool:
        return self.files is UNREAD

    def summary(self) -> Manifest:
        """Return the manifest without its lists of files and tables, which may be very long."""
        return dataclasses.replace(self, files=UNREAD, tables=UNREAD)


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
    """Format a manifest. ``parse_summary`` relies on the indentation and on the order of the keys."""
    form = FORMAT if any(file.offset is not None or file.sparse_size for file in manifest.files) else 1
    values = {"format": form, **vars(manifest), "gtids": str(manifest.gtids)}
    del values["signature"]
    found = bytearray()
    # json.dumps would hold every token in a list.
    for token in json.JSONEncoder(indent=1, default=_fields).iterencode(values):
        found += token.encode()
    found += b"\n"
    return found.decode()


def _fields(entry: Any) -> dict[str, Any]:
    unset = (("offset", None), ("sparse_size", 0))
    return {name: value for name, value in vars(entry).items() if (name, value) not in unset}


def _entry(values: dict[str, Any]) -> Any:
    """Convert a file or a table as soon as it is parsed, which halves the memory."""
    try:
        return File(**values) if "sha256" in values else Table(**values)
    except TypeError:
        return values


def parse_summary(head: bytes, tail: bytes) -> Optional[Manifest]:
    """Parse a summary from both ends of a manifest of any release; None if they do not reach to its lists.

    :raises HaError: as ``parse``.
    """
    lists, rest = head.find(b'\n "files": ['), tail.rfind(b'\n "compressed": ')
    if min(lists, rest) < 0 or b'\n "data_size": ' not in head[:lists]:
        return None
    return parse((head[:lists] + b'"files": [],' + tail[rest:]).decode(errors="replace")).summary()


def parse(found: str) -> Manifest:
    """Parse the text of a manifest, ignoring unknown top-level keys.

    :raises HaError: ``manifest_broken``, ``manifest_newer``.
    """
    try:
        values: dict[str, Any] = json.loads(found, object_hook=_entry)
        form = int(values.pop("format"))
        if form > FORMAT:
            raise HaError("manifest_newer", f"the manifest has format {form}; this release reads up to {FORMAT}")
        known = {field.name for field in dataclasses.fields(Manifest)}
        values["gtids"] = GtidSet.parse(values["gtids"])
        values["files"] = tuple(each if isinstance(each, File) else File(**each) for each in values["files"])
        values["tables"] = tuple(
            each if isinstance(each, Table) else Table(**each) for each in values.get("tables", ())
        )
        values["disabled_events"] = tuple(map(tuple, values.get("disabled_events", ())))
        return Manifest(**{key: value for key, value in values.items() if key in known})
    except (ValueError, TypeError, KeyError, AttributeError) as error:
        raise HaError("manifest_broken", f"a backup's manifest cannot be read: {error}") from error


def objection(found: Manifest) -> str:
    """Return why no release can have written this manifest, which must then not be obeyed; or ""."""
    is_typed = all(map(has_valid_fields, (found, *found.files))) and isinstance(found.settings, Mapping)
    if not is_typed or found.method not in METHODS:
        return "its manifest has an invalid value"
    for name, value in found.settings.items():
        if name not in SETTINGS or "../" in str(value):
            return f"its manifest sets the mysqld option {name[:100]!r} in a way that is not allowed"
    for file in found.files:
        # Unlike a remote, a disk can store a table name with a line break.
        if not is_safe_path(file.path.replace("\n", " ").replace("\r", " ")):
            return f"its manifest lists an invalid path {file.path[:100]!r}"
        if found.encrypted and not file.path.endswith(".enc"):
            return f"it is encrypted, but its manifest lists the unencrypted file {file.path[:100]!r}"
    return ""


def proofs_of(name: str) -> str:
    """Return the name of a backup's verification log in ``full/``. It is outside the backup, which is immutable."""
    return f"{name}{PROOFS}"


def proof_line(proof: Proof) -> str:
    return json.dumps(dataclasses.asdict(proof)) + "\n"


def proofs(lines: Iterable[str]) -> tuple[Proof, ...]:
    """Parse the lines of a backup's verification log, without checking their signatures.

    :raises HaError: ``manifest_broken``.
    """
    try:
        found = (json.loads(each).items() for each in lines)
        return tuple(Proof(**{key: value for key, value in each if key != "signature"}) for each in found)
    except (ValueError, TypeError, AttributeError) as error:
        raise HaError("manifest_broken", f"a backup's verification log cannot be read: {error}") from error
