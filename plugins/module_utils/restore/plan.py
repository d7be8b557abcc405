# SPDX-License-Identifier: BSD-2-Clause
"""Plan a restore: choose the full backup and the archived binlogs, or list the reasons to refuse. Pure."""

from __future__ import annotations

import dataclasses
import math
from typing import Collection, Iterator, Mapping, Optional, Sequence, Union

from ..backup.contents import Contents, FullBackup
from ..backup.coverage import ArchivedBinlog, RestorableRange, RollForwardFile, production_ranges
from ..backup.lineage import Lineage
from ..backup.manifest import CLONE, MYDUMPER, MYSQLDUMP, PHYSICAL, XTRABACKUP, Manifest
from ..coerce import utc
from ..errors import HaError
from ..gtid import EMPTY, GtidSet
from ..refusal import Reason, Refusal
from ..server.dialect import version_tuple
from ..units import format_free_space, format_size
from .backup_choice import by_preference, failed_verification, reaching_furthest, suits_donor, verification_warnings
from .target import Before, Moment, Newest, Target, Through
from .timeline_choice import choose_timeline

_CLIENT = "mysql"
LOADERS: Mapping[str, str] = {CLONE: "", XTRABACKUP: "", MYDUMPER: _CLIENT, MYSQLDUMP: _CLIENT}
"""The program, besides mysqld, that loads a backup of each method."""
RELAY_LOGS, MYSQLBINLOG = "relay_logs", "mysqlbinlog"
"""The methods of replaying the archived binlogs."""
PROGRAMS = (_CLIENT, MYSQLBINLOG)
"""The programs that a restore may need, besides mysqld."""
SPARE = 1.1
REDO = 1 << 30
"""Redo log capacity in bytes during the restore."""
_LAST_SERIES = frozenset({(8, 4), (9, 7)})
"""The only release series whose data directories can be upgraded to the next major release."""


def missing_programs(method: str, programs: Collection[str]) -> tuple[str, ...]:
    """Return the programs needed to load a backup of this method that are not in ``programs``."""
    loader = LOADERS[method]
    return (loader,) if loader and loader not in programs else ()


@dataclasses.dataclass(frozen=True)
class HostFacts:
    """Facts about the restore host.

    ``mysqld``: its version; empty if it is not installed. ``loaders``: the installed programs. ``free``: free bytes in
    the copy's file system; ``reserved``: those that the copy must leave.
    ``keyring``: its mysqld has ``component_keyring_file``.
    """

    mysqld: str
    loaders: frozenset[str]
    free: int
    has_key: bool = False
    keyring: bool = True
    reserved: int = 0


@dataclasses.dataclass(frozen=True)
class RestoreSpec:
    """What to restore.

    :param backup: name of the full backup; empty to have one chosen: see ``backup_choice``.
    :param timeline: 0 for the one that contains the target, or without a target the current one.
    :param for_donor: choose only among physical backups that did not fail verification.
    """

    target: Target
    backup: str = ""
    replay: str = RELAY_LOGS
    timeline: int = 0
    for_donor: bool = False


@dataclasses.dataclass(frozen=True)
class RestorePlan:
    """A restore plan.

    ``files``: all archived binlogs after the backup; they are read until the target is reached. ``ends_early``: for a
    restore of the latest state, why they do not reach the present. ``skipped``: transactions after the backup that are
    empty on this timeline. ``warnings``: about backups that failed verification. ``fallbacks``: plans that reach the
    same state from other backups, the best first.
    """

    full: Manifest
    files: tuple[RollForwardFile, ...]
    ends_early: str = ""
    timeline: int = 1
    skipped: GtidSet = EMPTY
    warnings: tuple[str, ...] = ()
    fallbacks: tuple[RestorePlan, ...] = dataclasses.field(default=(), repr=False)

    @property
    def sentence(self) -> str:
        size = format_size(self.full.data_size)
        timeline = f" of timeline {self.timeline}" if self.timeline > 1 else ""
        return f"restore {self.full.name} ({size}), then {len(self.files)} archived binlog files{timeline}"


def decide(
    contents: Contents, spec: RestoreSpec, host: HostFacts, without: GtidSet = EMPTY
) -> Union[RestorePlan, Refusal]:
    """Return the restore plan, or a ``Refusal`` with all reasons.

    :param without: transactions to skip, which requires a backup older than they are.
    """
    timeline = choose_timeline(Lineage(contents), spec.target, spec.timeline)
    if isinstance(timeline, Reason):
        return Refusal((timeline,))
    stream = ArchivedBinlog(contents, timeline)
    usable = [full for full in contents.fulls if not full.problem and stream.serves(full)]
    if spec.for_donor and not spec.backup:
        usable = [full for full in usable if suits_donor(full)]
    named = [full for full in usable if spec.backup in ("", full.name)]
    reaches = {full.name: stream.reach(full) for full in named}
    received = contents.status.durable if contents.status else EMPTY
    candidates = [
        full for full in named if _reaches(full, reaches[full.name], stream.path(full), received, spec.target)
    ]
    if not candidates:
        return Refusal(
            (_other_timeline_reason(contents, spec, stream) or _unreachable_reason(contents, spec, reaches),)
        )
    candidates = [full for full in candidates if not without & full.manifest.gtids] or candidates
    if isinstance(spec.target, Newest):
        candidates = reaching_furthest(candidates, stream, received)
    ordered = by_preference(candidates, has_key=host.has_key)
    plans = [
        RestorePlan(
            full.manifest,
            stream.path(full),
            reaches[full.name].why if isinstance(spec.target, Newest) else "",
            timeline,
            stream.lineage.skipped(timeline) - full.manifest.gtids,
            verification_warnings(full, candidates),
        )
        for full in ordered
    ]
    reasons = [tuple(_refusal_reasons(plan, contents, spec, host)) for plan in plans]
    return _first_possible(ordered, plans, reasons, host.has_key)


def _first_possible(
    fulls: Sequence[FullBackup], plans: Sequence[RestorePlan], reasons: Sequence[tuple[Reason, ...]], has_key: bool
) -> Union[RestorePlan, Refusal]:
    """Return the first plan without reasons against it, with the others as its fallbacks.

    What this host lacks for a good backup is refused rather than avoided with a backup that failed verification,
    or, if it has a key, with an unsigned one.
    """
    possible = [number for number, against in enumerate(reasons) if not against]
    if not possible or (failed_verification(fulls[possible[0]]) and not failed_verification(fulls[0])):
        return Refusal(reasons[0])
    if has_key and fulls[0].manifest.signature and not fulls[possible[0]].manifest.signature:
        return Refusal(reasons[0])
    return dataclasses.replace(plans[possible[0]], fallbacks=tuple(plans[number] for number in possible[1:]))


def _can_upgrade(mysqld: str, full: Manifest) -> bool:
    """Return whether this mysqld is not too new for the backup. It can upgrade data directories of few older series."""
    if not mysqld or full.method not in PHYSICAL:
        return True
    ours, theirs = version_tuple(mysqld), version_tuple(full.server_version)
    return ours[0] <= theirs[0] + (theirs[:2] in _LAST_SERIES)


def files_up_to(files: Sequence[RollForwardFile], target: Target) -> Iterator[RollForwardFile]:
    """Yield the binlog files that will be read, according to the binlog index."""
    for passage in files:
        yield passage
        entry = passage.entry
        if entry is not None and entry.gtids & passage.without:
            continue
        if entry is not None and isinstance(target, Moment) and entry.last > target.at:
            return
        if entry is not None and isinstance(target, (Through, Before)) and target.gtid.as_set() <= entry.gtids:
            return


def _reaches(
    full: FullBackup, reach: RestorableRange, path: Sequence[RollForwardFile], received: GtidSet, target: Target
) -> bool:
    """Return whether the target can be reached from this backup.

    :param received: a GTID set that includes the binlog still being received.
    """
    if isinstance(target, Moment):
        # A backup cannot restore any time before its own.
        return reach.span.start <= target.at / 1e6 <= reach.span.end
    if isinstance(target, (Through, Before)):
        gtid = target.gtid.as_set()
        if gtid <= full.manifest.gtids:
            return False
        return any(gtid <= (received if each.entry is None else each.entry.gtids - each.without) for each in path)
    return True


# --- reasons to refuse -----------------------------------------------------------------------------------------------
def _other_timeline_reason(contents: Contents, spec: RestoreSpec, stream: ArchivedBinlog) -> Optional[Reason]:
    """Return a reason if there are restorable backups to choose from, but none of them serves the timeline."""
    named = [full for full in contents.fulls if not full.problem and spec.backup in ("", full.name)]
    if not named or any(map(stream.serves, named)):
        return None
    if not spec.backup:
        return Reason(
            "no_backup",
            f"there is no full backup from which timeline {stream.timeline} can be restored",
            {"timeline": stream.timeline},
            "Download one from the off-site copy, or choose another timeline that mysql-ha backups lists.",
        )
    own = stream.lineage.of_backup(named[0])
    return Reason(
        "timeline_mismatch",
        f"{spec.backup} was taken on timeline {own}, and has changes that timeline {stream.timeline} does not have",
        {"backup": spec.backup, "wanted": stream.timeline, "timeline": own},
        f"Omit the backup to have one chosen, or set mysql_ha_restore_timeline (module option timeline) to {own}.",
    )


def _unreachable_reason(contents: Contents, spec: RestoreSpec, reaches: Mapping[str, RestorableRange]) -> Reason:
    target = spec.target
    if spec.backup and not reaches:
        known = [full.name for full in contents.fulls]
        return Reason(
            "backup_unknown",
            f"there is no full backup {spec.backup} that can be restored",
            {"backup": spec.backup, "there": known},
            "Set mysql_ha_restore_backup to one that mysql-ha backups lists, or omit it to have one chosen.",
        )
    if not reaches:
        return Reason(
            "no_backup",
            "there is no full backup that can be restored",
            {},
            "Check mysql_ha_backup_directory, or download the off-site copy: see docs/backup-offsite.md.",
        )
    if isinstance(target, Moment):
        moment = target.at / 1e6
        ranges = tuple(reaches.values()) if spec.backup or spec.timeline else production_ranges(contents)
        before = max((reach.span.end for reach in ranges if reach.span.end < moment), default=None)
        after = min((reach.span.start for reach in ranges if reach.span.start > moment), default=None)
        # Round into the PITR window, so that each suggestion can be typed as shown.
        whole = [rounded(each) for each, rounded in ((before, math.floor), (after, math.ceil)) if each is not None]
        nearest = " and ".join(map(utc, whole))
        why = next((reach.why for reach in ranges if reach.span.end == before and reach.why), "")
        return Reason(
            "restore_unreachable",
            f"{utc(moment)} cannot be restored{f': {why}' if why else ''}; the nearest restorable time is {nearest}",
            {"wanted": moment, "before": before, "after": after},
            "Set mysql_ha_restore_until to a suggested time. mysql-ha backups shows the whole PITR window."
            + "".join(
                f" {name} has no binlog after it: to restore it, give only mysql_ha_restore_backup={name}."
                for name, reach in reaches.items()
                if reach.why and reach.span.start == reach.span.end and reach.span.end in (before, after)
            ),
        )
    gtid = target.gtid if isinstance(target, (Through, Before)) else ""
    return Reason(
        "restore_unreachable",
        f"cannot restore to {gtid}: no older full backup has continuous archived binlogs up to it",
        {"gtid": str(gtid)},
        "Give a time instead (mysql_ha_restore_until); mysql-ha backups shows the PITR window.",
    )


def is_after_archive(error: HaError) -> bool:
    """Return whether a restore was refused for a target that may lie after the end of the archived binlog."""
    reasons = error.evidence.get("reasons", ())
    return error.code == "restore_unreachable" and all(each["evidence"].get("after") is None for each in reasons)


def _refusal_reasons(found: RestorePlan, contents: Contents, spec: RestoreSpec, host: HostFacts) -> Iterator[Reason]:
    full, files = found.full, tuple(files_up_to(found.files, spec.target))
    writers = [full.server_version, *_versions(contents, files)]
    newest = max(writers, key=version_tuple)
    if not host.mysqld:
        yield Reason(
            "backup_program_missing", "this host has no mysqld", {}, "Install the cluster's MySQL version on this host."
        )
    elif not _can_upgrade(host.mysqld, full):
        yield Reason(
            "versions_differ",
            f"this host has mysqld {host.mysqld}, which is too new for a backup of {full.server_version}",
            {"here": host.mysqld, "backup": full.server_version},
            "Install a release of the backup's series or the next series on this host, or name a dump in"
            " mysql_ha_restore_backup.",
        )
    elif version_tuple(host.mysqld) < version_tuple(newest):
        yield Reason(
            "versions_differ",
            f"this host has mysqld {host.mysqld}, older than version {newest}, which wrote the data to restore",
            {"here": host.mysqld, "written_by": newest},
            "Install that version, or a later release of its series, on this host.",
        )
    missing = " and no ".join(missing_programs(full.method, host.loaders))
    if missing:
        yield Reason(
            "backup_program_missing",
            f"this host has no {missing}, which is required to load a {full.method} backup",
            {"program": missing},
            "Install it, or name a backup taken by clone in mysql_ha_restore_backup.",
        )
    if spec.replay == MYSQLBINLOG and not {MYSQLBINLOG, _CLIENT} <= host.loaders:
        yield Reason(
            "backup_program_missing",
            f"replay with {MYSQLBINLOG} needs both {MYSQLBINLOG} and {_CLIENT}, and at least one is not installed",
            {"program": MYSQLBINLOG},
            f"Install them, or set mysql_ha_restore_replay={RELAY_LOGS}.",
        )
    if full.encrypted and not host.has_key:
        yield Reason(
            "stored_key_missing",
            f"{full.name} is encrypted",
            {},
            "Set mysql_ha_backup_key in the vault to its key, and run the playbook lossless.mysql_ha.backup. If the"
            " backup host already has the key, set backup_key_file (module option key_file) to its path instead.",
        )
    if full.needs_keyring and host.mysqld and not host.keyring:
        yield Reason(
            "keyring_missing",
            f"{full.name} has encrypted tablespaces, and this host's mysqld lacks component_keyring_file",
            {},
            "Install the complete MySQL server package on this host.",
        )
    data, logs, needed = disk_space(found, contents, spec.target)
    if host.free - host.reserved < needed:
        yield Reason(
            "disk_space_short",
            f"not enough disk space: {format_free_space(host.free, host.reserved)}, {format_size(needed)} needed for"
            f" {format_size(data)} of data, {format_size(logs)} of binlogs and {format_size(REDO)} of redo log",
            {"free": host.free, "reserved": host.reserved, "needed": needed},
            "Free disk space, or restore to a larger file system: -e mysql_ha_restore_into=/mnt/large/restored/copy.",
        )


def disk_space(found: RestorePlan, contents: Contents, target: Target) -> tuple[int, int, int]:
    """Return the bytes of the copy's data, of the binlogs, and of all that the restore needs."""
    received = contents.status.position if contents.status else 0
    logs = sum(received if each.entry is None else each.entry.size for each in files_up_to(found.files, target))
    # A dump's size excludes indexes.
    data = max(found.full.data_size - found.full.hole_size, found.full.source_size)
    return data, logs, int((data + logs) * SPARE) + REDO


def _versions(contents: Contents, files: Sequence[RollForwardFile]) -> Iterator[str]:
    used = {passage.entry.epoch for passage in files if passage.entry is not None}
    current_epoch: Optional[str] = contents.status.epoch if contents.status else None
    for epoch in contents.epochs:
        if epoch.name in used or (epoch.name == current_epoch and any(passage.entry is None for passage in files)):
            yield epoch.version
