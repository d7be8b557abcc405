# SPDX-License-Identifier: BSD-2-Clause
"""The relay log part of the pre-start check: read, report, save, repair, in that order.

New files are added before anything is cut, and files are cut from the newest to the oldest. After a crash at any point,
the first damage is therefore still in place: the applier cannot pass it, and the next check finds it again.
"""

from __future__ import annotations

import contextlib
import dataclasses
import itertools
import os
from typing import Callable, Iterable

from ..binlog import log_file, relay_index, relay_scanner, relay_writer, tail
from ..binlog.archive import server_uuid
from ..binlog.events import MAGIC, malformed
from ..binlog.files import BinlogFile
from ..binlog.index import read_index
from ..binlog.relay_index import RelayIndex
from ..binlog.relay_parts import Head, Hole, Run, Scan
from ..errors import HaError
from ..files import relay_log_report
from ..files.relay_log_report import RelayLogReport
from ..gtid import EMPTY, GtidSet, union
from ..services.fault_points import reach
from . import relay_store, rewind
from .config import Config
from .relay_plan import Repair, find_executed_since, plan_repair
from .stopped_server import ServerPaths, last_file

DEFAULT_INDEX = "relay-bin.index"
WITHHELD = "intact-transactions.binlog"

Log = Callable[[str], None]


def check_relay_logs(settings: Config, log: Log, *, now: float) -> None:
    """Report on the default channel's relay logs, and repair them. A failure is reported as damage, not raised."""
    report = RelayLogReport(server_uuid(settings.paths.data_directory))
    try:
        index = _find_index(settings)
        if not index.numbers:
            damage = f"{index.path} is damaged, and there is no relay log" if index.content else ""
            relay_log_report.write(dataclasses.replace(report, damage=damage), settings.reports)
            return
        with contextlib.ExitStack() as stack:
            try:
                stack.enter_context(rewind.block_startup(settings.paths.data_directory))
            except HaError as error:
                # The system tablespace may be in another directory. Then only systemd excludes a running mysqld.
                if error.code == "server_runs":
                    log("relay logs not checked: mysqld is running")
                    return
            _check(settings, index, report, log, now)
    except (HaError, OSError) as error:
        damage = f"the relay log check failed ({error.message if isinstance(error, HaError) else error})"
        log(f"{damage}; this server counts in a failover again once it has caught up with a live primary")
        try:
            relay_log_report.write(dataclasses.replace(report, damage=damage), settings.reports)
        except OSError as unwritable:
            log(f"cannot write the report on the relay logs: {unwritable}; check the disk of {settings.reports}")


def index_path(settings: Config) -> str:
    """Return the path of the default channel's index."""
    return settings.relay_log_index or os.path.join(settings.paths.data_directory, DEFAULT_INDEX)


def _find_index(settings: Config) -> RelayIndex:
    index = relay_index.read(index_path(settings), settings.paths.data_directory)
    if not settings.relay_log_index and not index.numbers:
        raise FileNotFoundError("their location is not configured: run the playbook lossless.mysql_ha.site")
    return index


def _check(settings: Config, index: RelayIndex, report: RelayLogReport, log: Log, now: float) -> None:
    scan, repair = _examine(index, settings.paths)
    last = next((part.last.event for part in reversed(scan.parts) if isinstance(part, Run)), None)
    report = dataclasses.replace(
        report,
        complete=repair.complete,
        damage=repair.damage,
        last_committed_at=last.original_commit_timestamp / 1e6 if last else 0.0,
        closed=scan.closed,
    )
    relay_log_report.write(report, settings.reports)
    reach("relay_report:after")
    description = scan.description or _binlog_description(settings.paths)
    if not repair.cuts and index.content == index.render():
        if not scan.sealed:
            _repair(index, scan, repair, description)
        return
    saved = _save(settings.records, index, scan, repair, description, now)
    relay_log_report.write(dataclasses.replace(report, saved=saved), settings.reports)
    reach("relay_save:after")
    _repair(index, scan, repair, description)
    relay_store.prune(saved)
    log(f"relay logs repaired: {_describe(index, scan, repair)}; the removed bytes are in {saved}")
    if repair.damage:
        withheld = repair.complete - repair.received
        where = f" {withheld} followed the damage, and are in {saved}/{WITHHELD}." if repair.withheld else ""
        log(f"unapplied transactions may be missing; a live primary sends them again.{where} Check this host's disk")


def _describe(index: RelayIndex, scan: Scan, repair: Repair) -> str:
    holes = (f"{os.path.basename(index.files[part.file])} {part.why}" for part in scan.parts if isinstance(part, Hole))
    other = "the last transaction was incomplete" if scan.unfinished else "the index was incomplete"
    return repair.damage or next(holes, other)


def _examine(index: RelayIndex, paths: ServerPaths) -> tuple[Scan, Repair]:
    """Scan the relay logs and plan their repair.

    At first, only the part that may be unapplied is read. If anything is wrong with it, all relay logs are read, and
    the binlog too.
    """
    files = index.files
    names = [os.path.basename(path) for path in files]
    passed = _passed_by_applier(paths)
    scan = relay_scanner.scan(files, passed)
    repair = plan_repair(scan, names, scan.skipped)
    intact = not repair.damage and not any(isinstance(part, Hole) for part in scan.parts)
    if intact and find_executed_since(repair.received, passed) <= repair.received:
        return scan, repair
    if scan.skipped and not intact:
        scan = relay_scanner.scan(files)
    newest = scan.parts[-1]
    if isinstance(newest, Hole) and newest.file == len(files) - 1 and _was_never_used(index, scan):
        scan.parts[-1] = newest._replace(held=EMPTY)
    executed = _executed(paths)
    # Its own transactions were not received, and a rewind may yet remove them.
    return scan, plan_repair(scan, names, (executed - executed.of([server_uuid(paths.data_directory)])) | scan.skipped)


def _was_never_used(index: RelayIndex, scan: Scan) -> bool:
    """Return whether mysqld stopped while it was creating the newest relay log.

    mysqld lists a file in the index only after it has synced the file's header.
    """
    has_head = any(isinstance(part, Head) and part.file == len(index.numbers) - 1 for part in scan.parts)
    return index.intact and index.numbers[-1] not in index.listed and not has_head


def _passed_by_applier(paths: ServerPaths) -> GtidSet:
    """Return GTIDs that the applier, which commits in order, has passed. Reads only both ends of the newest binlog."""
    try:
        end = tail.read_tail(last_file(paths), lambda _gtid: True)
    except HaError:
        return EMPTY
    gtids = (each.gtid for each in end.transactions if each.gtid)
    return end.previous | GtidSet({(gtid.uuid, gtid.tag): [(1, gtid.number)] for gtid in gtids})


def _executed(paths: ServerPaths) -> GtidSet:
    """Return the GTIDs in the binlog that crash recovery keeps; empty if it is unreadable."""
    with contextlib.suppress(HaError, OSError):
        for path in reversed(read_index(paths.index, paths.data_directory)):
            head, *rest = relay_scanner.scan([path]).parts
            if isinstance(head, Head):
                intact = itertools.takewhile(lambda part: not isinstance(part, Hole), rest)
                return head.previous | union(part.gtids for part in intact if isinstance(part, Run))
    return EMPTY


def _binlog_description(paths: ServerPaths) -> bytes:
    with BinlogFile.open(last_file(paths)) as file:
        description = file.prelude().format_event
    if not description:
        raise malformed(file.path, "neither it nor any relay log has a readable header")
    return description


def _save(records: str, index: RelayIndex, scan: Scan, repair: Repair, description: bytes, now: float) -> str:
    paths = index.files
    files: dict[str, Iterable[bytes]] = {os.path.basename(index.path): [index.content]}
    size = sum(piece.end - piece.start for run in repair.withheld for piece in run.pieces)
    for file, kept in repair.cuts.items():
        if scan.sizes[file] > kept:
            name = relay_store.name_part(paths[file], kept)
            files[name] = relay_writer.read_range(paths[file], kept, scan.sizes[file])
            size += scan.sizes[file] - kept
    if repair.withheld:
        files[WITHHELD] = relay_writer.copy(description, EMPTY, repair.withheld, paths)
    kind = relay_store.DAMAGED if repair.damage else relay_store.REPAIRED
    return relay_store.save(records, kind, files, size, now=now, key=log_file.key_for_copy(*paths))


def _repair(index: RelayIndex, scan: Scan, repair: Repair, description: bytes) -> None:
    paths = index.files
    owner = os.stat(next(filter(os.path.exists, [*paths, index.path])))
    seal = [relay_writer.seal(description, repair.received, scan.source)]
    contents: list[Iterable[bytes]] = [seal]
    if repair.moved:
        # After a crash, the first seal shows in place of the emptied files that the damage was harmless.
        previous = repair.received - union(run.gtids for run in repair.moved)
        contents += [relay_writer.copy(description, previous, repair.moved, paths), seal]
    added = dict(enumerate(contents, index.numbers[-1] + 1))
    key = next(filter(None, map(log_file.key_of, reversed(paths))), None)
    for number, content in added.items():
        relay_store.write(index.file(number), content, owner, key)
        reach("relay_add:after")
    relay_store.write(index.path, [index.render(*added)], owner)
    reach("relay_index:after")
    for file, kept in sorted(repair.cuts.items(), reverse=True):
        if kept:
            rewind.truncate(paths[file], kept, scan.sizes[file])
        else:
            relay_store.write(paths[file], [MAGIC], owner)
        reach("relay_cut:after")
