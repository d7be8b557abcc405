# SPDX-License-Identifier: BSD-2-Clause
"""Extract the raw events of selected transactions from the binlog and store them as an archive.

An archive is a directory (0700) with three files (0600):

* ``transactions.binlog``: a binlog file that ``mysqlbinlog`` can read: the source file's FORMAT_DESCRIPTION event
  (marked as closed), then the transactions, byte for byte. Where the format changes between source files, the next
  file's FORMAT_DESCRIPTION event precedes its transactions.
* ``rows.jsonl``: their decoded row changes and statements (``rows_json``).
* ``manifest.json``: the requested GTIDs; the missing ones and why; each transaction's location, SHA-256 and tables; the
  SHA-256 of the whole file; and for the rows their count, SHA-256 and the transactions that could not be decoded.

If a source file is encrypted, so are the first two (``log_file``). Sizes and checksums are those of their plain
content.

Format 1 archives have no ``rows.jsonl`` and remain valid. A large archive that mysqld waits for is written in that
format, with ``rows_pending``, and ``add_rows`` completes it later.

An archive is created atomically: it is built in a temporary directory, read back with the same reader, synced and
renamed. It is never overwritten. The binlog and the data directory are not modified.
"""

from __future__ import annotations

import configparser
import dataclasses
import errno
import fcntl
import hashlib
import json
import os
import re
import shutil
import stat
import tempfile
from contextlib import ExitStack, contextmanager, suppress
from typing import Any, Iterator, Mapping, Optional

from ..errors import HaError
from ..files.durable_file import replace, sync_directory
from ..gtid import EMPTY, GtidSet, Interval, Origin
from . import archive_rows, events, log_file
from .archive_rows import ROWS_NAME
from .archive_rows import digest as _digest
from .files import BinlogFile, Ending, membership
from .index import Candidate, FileSelection, after_missing, choose_files, read_index
from .log_keys import Key
from .transactions import Transaction

FORMAT = 2
_READABLE = (1, FORMAT)
LOG_NAME = "transactions.binlog"
MANIFEST_NAME = "manifest.json"
RESERVE = 64 << 20
"""Bytes to leave free: the archive often shares its disk with the data directory."""
MAX_RETURNED = 500
"""Maximum number of transactions in a result; the manifest lists all."""

_NAME = re.compile(r"[A-Za-z0-9][A-Za-z0-9._-]{0,127}")
_PARTIAL = ".partial-"
_MAX_MANIFEST_SIZE = 1 << 16
"""Upper bound on the size of a manifest without its transactions, in bytes."""
_LOCK = ".lock"
_ROWS_PENDING = "rows_pending"
QUICKLY_DECODED = 1 << 20
"""Bytes of events. Compressed ones may have a hundred times as many rows."""


@dataclasses.dataclass(frozen=True)
class Request:
    """What to archive, from where, and to where.

    :param wanted: the GTIDs to archive.
    :param index: the binlog index file.
    :param directory: the parent directory of the archives.
    :param name: the archive name. If empty, it is derived from cluster, server and GTID set, so it is reproducible.
    :param data_directory: the base for relative names in the index, and the location of ``auto.cnf``. Defaults to the
        directory of the index.
    :param files: the files to read, oldest first, if there is no index.
    :param defer_rows: leave the rows of a large archive to ``add_rows``.
    """

    wanted: GtidSet
    index: str
    directory: str
    cluster: str = "mysql"
    name: str = ""
    data_directory: str = ""
    allow_missing: bool = False
    files: tuple[str, ...] = ()
    defer_rows: bool = False

    def search(self) -> Search:
        return search(list(self.files or after_missing(read_index(self.index, self.data_directory))), self.wanted)


@dataclasses.dataclass(frozen=True)
class Found:
    """A requested transaction and the file that contains it."""

    path: str
    transaction: Transaction


@dataclasses.dataclass(frozen=True)
class Missing:
    """Requested GTIDs that are missing or incomplete in the binlog.

    :param why: ``incomplete`` (the file ends within the transaction, as after a crash), ``damaged`` (the file that
        should contain it is damaged at or before it), ``older_than_the_oldest_file``, ``not_in_the_log`` (executed
        according to the server, but not in this binlog) or ``unknown_here``.
    """

    gtids: GtidSet
    why: str


@dataclasses.dataclass(frozen=True)
class Search:
    """Result of searching the binlog for the requested transactions."""

    choice: FileSelection
    found: tuple[Found, ...]
    missing: tuple[Missing, ...]
    endings: Mapping[str, Ending]

    @property
    def found_gtids(self) -> GtidSet:
        return _as_set(found.transaction for found in self.found)

    @property
    def missing_gtids(self) -> GtidSet:
        result = EMPTY
        for missing in self.missing:
            result = result | missing.gtids
        return result


@dataclasses.dataclass(frozen=True)
class Archived:
    """What was done, or would be done in check mode."""

    changed: bool
    path: str
    values: Mapping[str, Any]
    before: str
    after: str


def _as_set(transactions: Any) -> GtidSet:
    origins: dict[Origin, list[Interval]] = {}
    for each in transactions:
        if each.gtid is not None:
            origins.setdefault((each.gtid.uuid, each.gtid.tag), []).append((each.gtid.number, each.gtid.number))
    return GtidSet(origins)


# Searching


def search(paths: list[str], wanted: GtidSet) -> Search:
    """Find the requested transactions, reading only the files that may contain them.

    :raises HaError: as ``choose_files`` and ``BinlogFile``.
    """
    choice = choose_files(paths, wanted)
    found: list[Found] = []
    seen = EMPTY
    unfinished = EMPTY
    damaged = EMPTY
    endings: dict[str, Ending] = {}
    for candidate in choice.candidates:
        left = wanted - seen
        if not left & candidate.may_hold:
            continue
        is_new = membership(left)
        in_file: dict[str, Found] = {}
        with BinlogFile.open(candidate.path) as file:
            for transaction in file.transactions(left):
                if not transaction.complete:
                    if transaction.gtid is not None and is_new(transaction.gtid):
                        unfinished = unfinished | transaction.gtid.as_set()
                elif str(transaction.gtid) not in in_file:
                    in_file[str(transaction.gtid)] = Found(candidate.path, transaction)
            endings[candidate.path] = file.ending
        found.extend(in_file.values())
        file_gtids = _as_set(each.transaction for each in in_file.values())
        seen = seen | file_gtids
        if file.ending.how == "damaged":
            damaged = damaged | (candidate.may_hold - file_gtids)
    return Search(choice, tuple(found), _missing(choice, wanted - seen, unfinished, damaged), endings)


def _missing(choice: FileSelection, lost: GtidSet, unfinished: GtidSet, damaged: GtidSet) -> tuple[Missing, ...]:
    logged_later = EMPTY
    for candidate in choice.candidates:
        if not candidate.is_last:
            logged_later = logged_later | candidate.may_hold
    causes = (
        ("older_than_the_oldest_file", choice.older),
        ("damaged", damaged),
        ("incomplete", unfinished),
        ("not_in_the_log", logged_later),
        ("unknown_here", lost),
    )
    missing = []
    for why, gtids in causes:
        part = lost & gtids
        if part:
            missing.append(Missing(part, why))
            lost = lost - part
    return tuple(missing)


def server_uuid(data_directory: str) -> str:
    """Return the server UUID from ``auto.cnf``; empty if there is none."""
    parser = configparser.RawConfigParser(strict=False, allow_no_value=True)
    try:
        with open(os.path.join(data_directory, "auto.cnf"), encoding="utf-8", errors="replace") as stream:
            parser.read_file(stream)
        return parser.get("auto", "server-uuid", fallback="").strip().lower()
    except (OSError, configparser.Error):
        return ""


# The archive


def archive(request: Request, *, apply: bool, now: float, host: str) -> Archived:
    """Archive the requested transactions, unless they are already archived.

    :param apply: False for check mode: do everything except write.
    :param now: seconds since the epoch, for the manifest.
    :param host: this host's name, for the manifest.
    :raises HaError: ``gtids_not_in_binlog``, ``archive_exists``, ``archive_damaged``, ``no_space``,
        ``archive_directory_unsafe``, ``archive_name_invalid``, ``archive_busy``, ``archive_unwritable``, or a binlog
        read error.
    """
    if not request.wanted:
        return Archived(False, "", _empty_result(), "", "")
    data_directory = request.data_directory or os.path.dirname(os.path.abspath(request.index))
    uuid = server_uuid(data_directory)
    name = request.name or _default_name(request, uuid)
    if not _NAME.fullmatch(name):
        raise HaError(
            "archive_name_invalid",
            f"invalid archive name {name[:130]!r}",
            evidence={"name": name[:200]},
            next_step="Use at most 128 letters, digits, dots, dashes and underscores, starting with a letter or digit.",
        )
    target = os.path.join(os.path.abspath(request.directory), name)
    existing = _load_existing(target)
    if existing is not None:
        _check_matches_request(request, target, existing, uuid)
        if existing.get(_ROWS_PENDING) and apply and not request.defer_rows:
            existing = add_rows(target)
        text = _diff_text(target, existing)
        return Archived(False, target, _result_values(target, existing), text, text)
    result = request.search()
    if result.missing and not request.allow_missing:
        raise _not_found(request, result)
    manifest = _manifest(request, result, uuid, now, host)
    _check_directory(request.directory)
    _check_space(request.directory, result)
    if apply:
        with _locked(request.directory):
            concurrent = _load_existing(target)
            if concurrent is not None:
                # A concurrent run finished first. Its archive is equivalent if it is for the same request.
                _check_matches_request(request, target, concurrent, uuid)
                text = _diff_text(target, concurrent)
                return Archived(False, target, _result_values(target, concurrent), text, text)
            manifest = _write(target, manifest, result, defer_rows=request.defer_rows)
    return Archived(True, target, _result_values(target, manifest), "", _diff_text(target, manifest))


def _default_name(request: Request, uuid: str) -> str:
    cluster = re.sub(r"[^A-Za-z0-9._-]+", "_", request.cluster).strip("._-")[:64] or "mysql"
    digest = hashlib.sha256(str(request.wanted).encode()).hexdigest()[:16]
    return "-".join(part for part in (cluster, uuid[:8], digest) if part)


def _not_found(request: Request, result: Search) -> HaError:
    missing = result.missing_gtids
    return HaError(
        "gtids_not_in_binlog",
        f"cannot archive: {len(missing)} of {len(request.wanted)} transactions are missing or incomplete in the binlog",
        evidence={
            "missing": [{"gtids": str(each.gtids), "why": each.why} for each in result.missing],
            "found": str(result.found_gtids),
            "index": request.index,
            "oldest_file": result.choice.oldest,
            "files_read": {path: ending.as_result() for path, ending in result.endings.items()},
        },
        next_step=(
            "Search other servers and binlog backups for them. To archive the available transactions, run"
            " mysql_binlog_archive with allow_missing=true."
        ),
    )


def _empty_result() -> dict[str, Any]:
    return {
        "path": "",
        "manifest": "",
        "found": "",
        "missing": [],
        "missing_gtids": "",
        "transactions": [],
        "transaction_count": 0,
        "tables": [],
        "size": 0,
        "sha256": "",
        "rows": dict(archive_rows.NOTHING),
        "server_uuid": "",
    }


def _result_values(target: str, manifest: Mapping[str, Any]) -> dict[str, Any]:
    """Build the module's result from a manifest."""
    rows = manifest.get("rows") or archive_rows.NOTHING
    return {
        "path": target,
        "manifest": os.path.join(target, MANIFEST_NAME),
        "found": manifest["found"],
        "missing": manifest["missing"],
        "missing_gtids": manifest["missing_gtids"],
        "transactions": manifest["transactions"][:MAX_RETURNED],
        "transaction_count": len(manifest["transactions"]),
        "tables": manifest["tables"],
        "size": manifest["archive"]["size"],
        "sha256": manifest["archive"]["sha256"],
        "rows": {**rows, "undecoded": rows["undecoded"][:MAX_RETURNED]},
        "server_uuid": manifest["server_uuid"],
    }


def _diff_text(target: str, manifest: Mapping[str, Any]) -> str:
    """Summarize the archive in a few lines for the diff."""
    lines = [f"archive: {target}", f"found: {manifest['found']}", f"missing: {manifest['missing_gtids']}"]
    lines += [
        f"{each['schema']}.{each['table']}: write {each['write']}, update {each['update']}, delete {each['delete']}"
        for each in manifest["tables"]
    ]
    return "".join(line.rstrip() + "\n" for line in lines)


def _manifest(request: Request, result: Search, uuid: str, now: float, host: str) -> dict[str, Any]:
    tables: dict[tuple[str, str], dict[str, int]] = {}
    transactions = []
    for each in result.found:
        for table in each.transaction.tables:
            counts = tables.setdefault((table.schema, table.table), {"write": 0, "update": 0, "delete": 0})
            counts["write"] += table.write
            counts["update"] += table.update
            counts["delete"] += table.delete
        where = {
            "source": each.path,
            "start": each.transaction.start,
            "end": each.transaction.end,
            "archive_start": 0,
            "sha256": "",
            "lines": 0,
        }
        transactions.append({**each.transaction.as_result(), **where})
    return {
        "format": FORMAT,
        "kind": "lossless.mysql_ha binlog archive",
        "cluster": request.cluster,
        "server_uuid": uuid,
        "host": host,
        "created_at": now,
        "asked": str(request.wanted),
        "found": str(result.found_gtids),
        "missing_gtids": str(result.missing_gtids),
        "missing": [{"gtids": str(each.gtids), "why": each.why} for each in result.missing],
        "index": request.index,
        "sources": [
            {
                "path": candidate.path,
                "server_version": candidate.prelude.format.server_version if candidate.prelude.format else "",
                "previous_gtids": str(candidate.prelude.previous_gtids or ""),
                "ending": result.endings[candidate.path].as_result(),
            }
            for candidate in result.choice.candidates
            if candidate.path in result.endings
        ],
        "tables": [{"schema": schema, "table": table, **counts} for (schema, table), counts in sorted(tables.items())],
        "archive": {"file": LOG_NAME, "size": 0, "sha256": ""},
        "rows": dict(archive_rows.NOTHING),
        "transactions": transactions,
    }


# Existing archives


def _damaged_error(target: str, why: str) -> HaError:
    return HaError(
        "archive_damaged",
        f"{target} is not a valid archive: {why}",
        evidence={"path": target, "why": why},
        next_step="Find out what modified it, keep it as evidence, and archive again with a different name.",
    )


def _exists_error(target: str, why: str) -> HaError:
    return HaError(
        "archive_exists",
        f"cannot create the archive: {target} exists with different contents: {why}",
        evidence={"path": target, "why": why},
        next_step="Set a different name; an archive is never overwritten.",
    )


def load(target: str) -> dict[str, Any]:
    """Verify an archive's checksums and return its manifest.

    :raises HaError: ``archive_damaged``: the archive is invalid or missing.
    """
    manifest = _load_existing(target)
    if manifest is None:
        raise _damaged_error(target, "it does not exist")
    return manifest


def objects(target: str, manifest: Mapping[str, Any]) -> Iterator[Mapping[str, Any]]:
    """Yield the objects in an archive's ``rows.jsonl``; ``rows_json`` describes their format.

    :raises HaError: ``rows_unreadable``, or a decoding error for a format 1 archive, which is decoded on demand.
    """
    return archive_rows.objects(target, manifest, LOG_NAME)


def _load_existing(target: str) -> Optional[dict[str, Any]]:
    """Verify an existing archive's checksums and return its manifest; None if it does not exist."""
    if not os.path.lexists(target):
        return None
    if os.path.islink(target) or not os.path.isdir(target):
        raise _damaged_error(target, "it is not a directory")
    try:
        with open(os.path.join(target, MANIFEST_NAME), encoding="utf-8") as stream:
            manifest = json.load(stream)
        digest, size = _digest(os.path.join(target, LOG_NAME))
    except (OSError, ValueError) as error:
        raise _damaged_error(target, f"{type(error).__name__}: {error}") from error
    required_keys = set(_manifest_keys())
    if not isinstance(manifest, dict) or manifest.get("format") not in _READABLE or not required_keys <= set(manifest):
        raise _damaged_error(target, f"its manifest is not in format {' or '.join(map(str, _READABLE))}")
    if manifest["archive"] != {"file": LOG_NAME, "size": size, "sha256": digest}:
        raise _damaged_error(target, f"{LOG_NAME} does not match the manifest (SHA-256 {digest}, {size} bytes)")
    if manifest["format"] >= 2:
        _check_rows(target, manifest.get("rows"))
    return manifest


def _check_rows(target: str, entry: Any) -> None:
    if not isinstance(entry, dict) or set(entry) != set(archive_rows.NOTHING) or entry["file"] != ROWS_NAME:
        raise _damaged_error(target, f"its manifest does not describe {ROWS_NAME}")
    try:
        digest, size = _digest(os.path.join(target, ROWS_NAME))
    except OSError as error:
        raise _damaged_error(target, f"{type(error).__name__}: {error}") from error
    if (entry["sha256"], entry["size"]) != (digest, size):
        raise _damaged_error(target, f"{ROWS_NAME} does not match the manifest (SHA-256 {digest}, {size} bytes)")


def _manifest_keys() -> tuple[str, ...]:
    return (
        "cluster",
        "server_uuid",
        "asked",
        "found",
        "missing",
        "missing_gtids",
        "tables",
        "archive",
        "transactions",
    )


def _check_matches_request(request: Request, target: str, existing: Mapping[str, Any], uuid: str) -> None:
    """Raise unless the existing archive satisfies the request.

    A complete archive does, whatever the binlog contains now: it may have been truncated or purged since. An incomplete
    archive does unless more transactions can be found now, or the same GTIDs have different contents.
    """
    for key, value in (("cluster", request.cluster), ("server_uuid", uuid), ("asked", str(request.wanted))):
        if existing[key] != value:
            raise _exists_error(target, f"its {key} is {existing[key]!r}, not {value!r}")
    if not existing["missing"]:
        return
    result = request.search()
    if not request.allow_missing:
        raise _not_found(request, result)
    kept = {each["gtid"]: each["sha256"] for each in existing["transactions"]}
    more = result.found_gtids - GtidSet.parse(existing["found"])
    if more:
        raise _exists_error(target, f"more transactions are available now: {more}")
    for found, digest in _digests(result):
        if kept[str(found.transaction.gtid)] != digest:
            raise _exists_error(target, f"the contents of {found.transaction.gtid} have changed")


def _digests(result: Search) -> Iterator[tuple[Found, str]]:
    for path, group in _by_file(result):
        with BinlogFile.open(path) as file:
            for found in group:
                digest = hashlib.sha256()
                for piece in file.raw(found.transaction.start, found.transaction.end):
                    digest.update(piece)
                yield found, digest.hexdigest()


def _by_file(result: Search) -> list[tuple[str, list[Found]]]:
    groups: dict[str, list[Found]] = {}
    for found in result.found:
        groups.setdefault(found.path, []).append(found)
    return list(groups.items())


# Writing


def _nearest_existing(directory: str) -> str:
    """Return the directory, or its nearest existing ancestor."""
    path = os.path.abspath(directory)
    while not os.path.exists(path):
        path = os.path.dirname(path)
    return path


def _check_directory(directory: str) -> None:
    """Refuse a directory that other users can write to: they could replace the archive."""
    path = os.path.abspath(directory)
    try:
        found = os.stat(path)
    except FileNotFoundError:
        return
    except OSError as error:
        raise _unwritable(path, error) from error
    if not stat.S_ISDIR(found.st_mode) or found.st_mode & (stat.S_IWGRP | stat.S_IWOTH):
        raise HaError(
            "archive_directory_unsafe",
            f"refusing to archive in {path}: it is not a directory writable only by its owner",
            evidence={"path": path, "mode": oct(found.st_mode)},
            next_step=f"Run chmod go-w {path}, or choose another directory.",
        )


def _check_space(directory: str, result: Search) -> None:
    needed = RESERVE + _MAX_MANIFEST_SIZE
    needed += sum(each.transaction.length + 4096 for each in result.found)
    path = _nearest_existing(directory)
    free = _free_bytes(path)
    if free < needed:
        raise _no_space(path, needed, free)


def _free_bytes(path: str) -> int:
    try:
        state = os.statvfs(path)
    except OSError as error:
        raise _unwritable(path, error) from error
    return state.f_bavail * state.f_frsize


def _no_space(path: str, needed: int, free: int) -> HaError:
    return HaError(
        "no_space",
        f"not enough disk space: {path} has {free} bytes free; the archive and a reserve of {RESERVE} need {needed}",
        evidence={"path": path, "needed": needed, "free": free, "reserve": RESERVE},
        next_step="Free disk space (never by deleting binlogs manually), or choose a directory on another disk.",
    )


def _unwritable(path: str, error: OSError) -> HaError:
    if error.errno in (errno.ENOSPC, errno.EDQUOT):
        return HaError(
            "no_space",
            f"no space left while writing {path}",
            evidence={"path": path, "errno": error.errno},
            next_step="Free disk space (never by deleting binlogs manually), or choose a directory on another disk.",
        )
    return HaError(
        "archive_unwritable",
        f"cannot write {path}: {error.strerror or error}",
        evidence={"path": path, "errno": error.errno},
        next_step="Run on the database host as root, and check the directory.",
    )


def _make_directories(path: str) -> None:
    """Create the directory and its missing parents with mode 0700, syncing each parent."""
    if os.path.isdir(path):
        return
    parent = os.path.dirname(path)
    _make_directories(parent)
    try:
        os.mkdir(path, 0o700)
    except FileExistsError:
        return
    sync_directory(parent)


@contextmanager
def _locked(directory: str) -> Iterator[None]:
    """Hold the single-writer lock, and remove partial archives left by a killed run."""
    path = os.path.abspath(directory)
    try:
        _make_directories(path)
        descriptor = os.open(os.path.join(path, _LOCK), os.O_RDWR | os.O_CREAT | os.O_NOFOLLOW | os.O_CLOEXEC, 0o600)
    except OSError as error:
        raise _unwritable(path, error) from error
    try:
        try:
            fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError as error:
            raise HaError(
                "archive_busy",
                f"another run is writing an archive in {path}",
                evidence={"path": path},
                next_step="Wait until it has finished, then run again.",
            ) from error
        for name in os.listdir(path):
            if name.startswith(".") and _PARTIAL in name:
                shutil.rmtree(os.path.join(path, name), ignore_errors=True)
        yield
    finally:
        os.close(descriptor)


def add_rows(target: str) -> dict[str, Any]:
    """Write the rows of an archive that was created without them, and return its manifest.

    :raises HaError: as ``archive``. The archive is then as valid as before.
    """
    manifest = load(target)
    if not manifest.pop(_ROWS_PENDING, False):
        return manifest
    with _locked(os.path.dirname(target)):
        if not (current := load(target)).get(_ROWS_PENDING):
            return current
        try:
            with suppress(FileNotFoundError):
                os.unlink(os.path.join(target, ROWS_NAME))
            key = log_file.key_for_copy(os.path.join(target, LOG_NAME))
            manifest = _write_rows(target, {**manifest, "format": FORMAT}, key)
            replace(os.path.join(target, MANIFEST_NAME), _as_text(manifest)).close()
        except OSError as error:
            raise _unwritable(target, error) from error
        return manifest


def _as_text(manifest: Mapping[str, Any]) -> str:
    return json.dumps(manifest, indent=2, sort_keys=True) + "\n"


def _write(target: str, manifest: dict[str, Any], result: Search, *, defer_rows: bool) -> dict[str, Any]:
    parent, name = os.path.split(target)
    partial = ""
    try:
        partial = tempfile.mkdtemp(prefix=f".{name}{_PARTIAL}", dir=parent)
        key = log_file.key_for_copy(*{each.path for each in result.found})
        manifest = _write_log(partial, manifest, result, key)
        _read_back(os.path.join(partial, LOG_NAME), manifest)
        if defer_rows and manifest["archive"]["size"] > QUICKLY_DECODED:
            manifest = {
                **{name: manifest[name] for name in manifest.keys() - {"rows"}},
                "format": 1,
                _ROWS_PENDING: True,
            }
        else:
            manifest = _write_rows(partial, manifest, key)
        with _new_file(os.path.join(partial, MANIFEST_NAME)) as stream:
            stream.write(_as_text(manifest).encode())
        sync_directory(partial)
        os.rename(partial, target)
        partial = ""
        sync_directory(parent)
    except OSError as error:
        if error.errno in (errno.EEXIST, errno.ENOTEMPTY):
            raise _exists_error(target, "another run created it in the meantime") from error
        raise _unwritable(target, error) from error
    finally:
        if partial:
            shutil.rmtree(partial, ignore_errors=True)
    return manifest


@contextmanager
def _new_file(path: str, key: Optional[Key] = None) -> Iterator[Any]:
    descriptor = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL | os.O_NOFOLLOW | os.O_CLOEXEC, 0o600)
    with os.fdopen(descriptor, "wb") as file, ExitStack() as stack:
        yield stack.enter_context(log_file.writing(file, key))


def _description(candidate: Candidate) -> bytes:
    if candidate.prelude.format is None:
        raise HaError(
            "binlog_unreadable",
            f"cannot read {candidate.path}: it has no FORMAT_DESCRIPTION event",
            evidence={"path": candidate.path},
            next_step="Check the file with mysqlbinlog; its beginning is torn or damaged.",
        )
    return events.format_not_in_use(candidate.prelude.format_event)


def _write_log(directory: str, manifest: dict[str, Any], result: Search, key: Optional[Key]) -> dict[str, Any]:
    """Write the binlog file, and return the manifest with offsets and digests filled in."""
    candidates = {candidate.path: candidate for candidate in result.choice.candidates}
    whole = hashlib.sha256()
    position = 0
    described: Optional[events.FormatDescription] = None
    filled: list[dict[str, Any]] = []
    entries = iter(manifest["transactions"])
    with _new_file(os.path.join(directory, LOG_NAME), key) as stream:

        def put(data: bytes) -> None:
            nonlocal position
            stream.write(data)
            whole.update(data)
            position += len(data)

        put(events.MAGIC)
        for path, group in _by_file(result):
            form = candidates[path].prelude.format
            if described is None or form is None or not form.same_format(described):
                put(_description(candidates[path]))
                described = form
            with BinlogFile.open(path) as file:
                for found in group:
                    digest = hashlib.sha256()
                    start = position
                    for piece in file.raw(found.transaction.start, found.transaction.end):
                        digest.update(piece)
                        put(piece)
                    filled.append({**next(entries), "archive_start": start, "sha256": digest.hexdigest()})
        if described is None:
            put(_description(result.choice.newest))
    archived = {"file": LOG_NAME, "size": position, "sha256": whole.hexdigest()}
    return {**manifest, "transactions": filled, "archive": archived}


def _read_back(path: str, manifest: Mapping[str, Any]) -> None:
    """Verify the written file with a fresh reader: the checksums, and the GTID at each offset."""
    with BinlogFile.open(path) as file:
        actual = [(str(each.gtid), each.start, each.length) for each in file.transactions() if each.complete]
        ending = file.ending
    expected = [(each["gtid"], each["archive_start"], each["end"] - each["start"]) for each in manifest["transactions"]]
    if actual != expected or ending.how != "open" or ending.whole != manifest["archive"]["size"]:
        raise HaError(
            "archive_damaged",
            f"verification failed: {path} differs from what was written",
            evidence={"path": path, "ending": ending.as_result(), "written": len(expected), "read": len(actual)},
            next_step="The source file changed during the copy, or the disk is faulty. Check both, then run again.",
        )
    if _digest(path) != (manifest["archive"]["sha256"], manifest["archive"]["size"]):
        raise HaError(
            "archive_damaged",
            f"verification failed: {path} has an unexpected SHA-256",
            evidence={"path": path},
            next_step="Check the disk, and run again.",
        )


def _write_rows(directory: str, manifest: dict[str, Any], key: Optional[Key]) -> dict[str, Any]:
    """Decode the rows from the archived binlog file, and return the manifest with the outcome.

    The rows may use only the remaining disk space, not the reserve: the raw events are the authoritative copy.
    """
    transactions = manifest["transactions"]
    path = os.path.join(directory, ROWS_NAME)
    limit = _free_bytes(directory) - RESERVE - _MAX_MANIFEST_SIZE - 4096 * len(transactions)
    with BinlogFile.open(os.path.join(directory, LOG_NAME)) as log, _new_file(path, key) as stream:
        written, lines = archive_rows.write(stream, log, transactions, limit=limit)
    mismatch = archive_rows.verify(path, written)
    if mismatch:
        raise HaError(
            "archive_damaged",
            f"verification failed: {path} differs from what was written: {mismatch}",
            evidence={"path": path, "why": mismatch},
            next_step="Check the disk, and run again.",
        )
    filled = [{**each, "lines": count} for each, count in zip(transactions, lines)]
    return {**manifest, "transactions": filled, "rows": written.as_result()}
