# SPDX-License-Identifier: BSD-2-Clause
"""Preflight checks: all reasons why a group cannot be created, joined or changed. Pure.

A server that cannot join reports why only in its error log, so all requirements are checked beforehand.
"""

from __future__ import annotations

import re
from typing import Collection, Iterator, Sequence

from ..gtid import GtidSet
from ..refusal import Reason, is_operator_name
from ..server import settings as server_settings
from ..server.dialect import Dialect, version_tuple
from ..server.state import database_servers
from ..server.unfit_tables import listed
from . import recovery, settings
from .desired_state import DesiredState
from .state import MULTI_PRIMARY, Node, Snapshot, Tables

MOST_MEMBERS = 9
OLDEST = (8, 0, 27)
"""The first release whose members can communicate over the client port (the MYSQL communication stack)."""
NEWEST_METADATA = (2, 4)
PROBE_CHANNEL = "lossless_probe"
_ONLY_FOR_SEMI_SYNC = ("relay_log_recovery", "skip_replica_start", "binlog_checksum")
_NAME = re.compile(r"\w[\w.-]{0,62}", re.ASCII)
_UUID = re.compile(r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}")


def is_supported_metadata(version: Sequence[int]) -> bool:
    """Return whether this version of the metadata is supported."""
    return (2, 1) <= tuple(version[:2]) <= NEWEST_METADATA


def check_options(snapshot: Snapshot, desired: DesiredState) -> Iterator[Reason]:
    """Yield the problems with the requested options themselves."""
    names = sorted({each.name for each in snapshot.members} - desired.remove)
    named = {desired.primary, *desired.expendable, *(each.member for each in desired.writers)} - {""}
    for name in sorted(named.difference(names)):
        yield Reason(
            "unknown_member",
            f"{name!r} is not a remaining member",
            {"members": names},
            "Name a member that is not being removed.",
        )
    if not names:
        yield Reason("no_members", "cannot remove every member", {}, "To dissolve the cluster, use state=absent.")
    viewed = snapshot.source.view if snapshot.source else ()
    unnamed = sum(not snapshot.by_uuid(each.server_uuid) for each in viewed)
    count = len(names) + max(unnamed - len(snapshot.silent), 0)
    if count > MOST_MEMBERS:
        yield Reason(
            "too_many_members",
            f"{count} members exceed the group's limit of {MOST_MEMBERS}",
            {},
            "Remove some members.",
        )
    if desired.accept_data_loss and not is_operator_name(desired.accept_data_loss):
        yield Reason(
            "loss_accepted_by_nobody",
            f"accept_data_loss is {desired.accept_data_loss!r}, which is not an operator's name",
            next_step="Omit accept_data_loss (mysql_ha_accept_data_loss in a playbook), or set it to the name of the"
            " operator who accepts the data loss.",
        )
    unknown = sorted(set(desired.settings).difference(settings.TUNABLE))
    impossible = list(settings.invalid_values(desired.settings))
    for wrong, message, next_step in (
        (impossible, f"settings has invalid values: {', '.join(impossible)}", "Correct these values."),
        (
            unknown,
            f"settings has unsupported variables: {', '.join(unknown)}",
            f"Supported are: {', '.join(settings.TUNABLE)}.",
        ),
        (
            desired.group_name and not _UUID.fullmatch(desired.group_name),
            "group_name is not a UUID",
            "Omit group_name.",
        ),
        (
            desired.primary and desired.mode == MULTI_PRIMARY,
            "in mode multi_primary every member is a primary",
            "Omit primary.",
        ),
        (
            not _NAME.fullmatch(snapshot.cluster),
            f"MySQL Router does not accept the cluster name {snapshot.cluster!r}",
            "Use at most 63 letters, digits, dots, dashes and underscores.",
        ),
    ):
        if wrong:
            yield Reason("cluster_option_invalid", message, next_step=next_step)


def check_identity(snapshot: Snapshot, desired: DesiredState) -> Iterator[Reason]:
    """Check that these servers belong to this cluster and form one group."""
    source, metadata = snapshot.source, snapshot.metadata
    if metadata and (not is_supported_metadata(metadata.version) or metadata.in_cluster_set):
        what = (
            "belongs to a ClusterSet"
            if metadata.in_cluster_set
            else f"has version {'.'.join(map(str, metadata.version))}"
        )
        yield Reason(
            "metadata_not_understood",
            f"the metadata {what}; only a single cluster with version 2.1 to 2.{NEWEST_METADATA[1]} is supported",
            {"version": list(metadata.version)},
            "Use MySQL Shell, or a newer release of the collection. For an older version or 0.0.0, run"
            " dba.upgradeMetadata().",
        )
        return
    reported = {
        "the metadata": metadata.group_name if metadata else "",
        "the group": source.group_name if source else "",
        "group_name": desired.group_name,
    }
    names = [name for name in reported.values() if name]
    if len(set(names)) > 1:
        yield Reason(
            "group_name_differs",
            "; ".join(f"{origin}: {name}" for origin, name in reported.items() if name),
            reported,
            "Check that these are the right servers. The name of a group cannot be changed.",
        )
    for each in snapshot.nodes.values():
        other = each.metadata.cluster if each.metadata and each.metadata.cluster != snapshot.cluster else ""
        may_overwrite = each.name in desired.expendable and not each.active
        if not may_overwrite and (other or (each.active and names and each.group_name not in names)):
            yield Reason(
                "member_of_another_cluster",
                f"{each.name} belongs to {other or 'the group ' + each.group_name}, not to {snapshot.cluster}",
                {"member": each.name, "group_name": each.group_name},
                "To adopt that cluster, use its name. To move the server, remove it from that cluster and list it in"
                " expendable.",
            )
    if source and snapshot.apart:
        yield Reason(
            "split_brain",
            f"split brain: {source.name} and {', '.join(each.name for each in snapshot.apart)} are two groups with the"
            " same name",
            {"executed": {name: str(each.server.executed) for name, each in snapshot.nodes.items()}},
            "Stop the applications, and compare the rows: the same GTID may stand for different transactions.",
        )
    for what in ("server_uuid", "server_id"):
        values = [getattr(each.server, what) for each in snapshot.nodes.values()]
        twice = [name for name, value in zip(snapshot.nodes, values) if values.count(value) > 1]
        if twice:
            yield Reason(f"duplicate_{what}", f"{', '.join(twice)} share a {what}", {}, "Give each a unique one.")


def check_new_group(snapshot: Snapshot, desired: DesiredState, seed: Node) -> Iterator[Reason]:
    if snapshot.silent:
        yield unreachable_members(snapshot)
    serving = [each.name for each in snapshot.nodes.values() if each.server.writable and each.tables.count]
    replicas = [each.name for each in snapshot.nodes.values() if each.server.receiver]
    if len(serving) > 1:
        yield Reason(
            "several_writable",
            f"several servers are writable: {', '.join(serving)}",
            {"writable": serving},
            "Set super_read_only on those that applications do not use.",
        )
    if (serving or replicas) and not desired.migrate:
        yield Reason(
            "migration_not_asked_for",
            f"{', '.join(dict.fromkeys(serving + replicas))} are in use, and writes would stop for some seconds",
            next_step="Set migrate=true (mysql_ha_migrate).",
        )
    registered = seed.server.term.members if seed.server.term else ()
    if seed.server.term and seed.server.term.has_witnesses:
        yield Reason(
            "witnesses_in_use",
            "the semi-sync cluster has witnesses, which an InnoDB Cluster cannot use",
            next_step="First run the playbook lossless.mysql_ha.site for the semi-sync cluster, without witness hosts"
            " and with mysql_ha_acknowledgement set to disk.",
        )
    missing = [each.name for each in database_servers(registered) if not snapshot.by_uuid(each.server_uuid)]
    if missing and not snapshot.silent:
        yield Reason(
            "members_unread",
            f"{', '.join(missing)} belong to the semi-sync cluster, but are not among the members",
            next_step="Add them to the members, or first run the playbook lossless.mysql_ha.site without them.",
        )


def check_view(snapshot: Snapshot, source: Node, registered: Collection[str]) -> Iterator[Reason]:
    """Refuse group members that are neither read nor registered.

    Any member of the group may be elected. If it is not registered, Router does not find it and no recovery reads it.

    :param registered: the UUIDs of the members that stay in the metadata.
    """
    unread = [p.address for p in source.view if not snapshot.by_uuid(p.server_uuid) and p.server_uuid not in registered]
    if unread:
        yield Reason(
            "members_unread",
            f"{', '.join(unread)} are running in the group, but were not read and would not be in the metadata",
            {"members": unread},
            "Add them to the members, even to remove them, or stop their mysqld.",
        )


def unreachable_members(snapshot: Snapshot) -> Reason:
    """Return one reason that lists all unreachable members."""
    return Reason(
        "member_does_not_answer",
        "; ".join(each.message for each in snapshot.silent.values()),
        {"silent": sorted(snapshot.silent)},
        " ".join(dict.fromkeys(each.next_step for each in snapshot.silent.values())),
    )


def check_tables(tables: Tables, mode: str) -> Iterator[Reason]:
    """Yield the tables to which Group Replication refuses every change (error 3098)."""
    if tables.without_key:
        yield _tables(
            "tables_without_primary_key", "without a primary key", tables.without_key, "Add a primary key to each."
        )
    if tables.not_innodb:
        yield _tables("tables_not_innodb", "that are not InnoDB", tables.not_innodb, "ALTER TABLE ... ENGINE=InnoDB.")
    if tables.cascading and mode == MULTI_PRIMARY:
        how = "Keep a single primary, or let the application perform the cascading changes."
        yield _tables("tables_with_cascades", "whose foreign keys cascade", tables.cascading, how)


def check_tables_for_semi_sync(tables: Tables) -> Iterator[Reason]:
    """Yield the tables that semi-sync would refuse after a dissolution, when no server is writable to fix them."""
    if names := tables.not_innodb:
        message = f"semi-sync requires InnoDB: {listed(names)}"
        yield Reason("tables_not_innodb", message, {"tables": list(names)}, "Convert them first.")


def _tables(code: str, what: str, names: Sequence[str], next_step: str) -> Reason:
    return Reason(code, f"tables {what} cannot be written: {listed(names)}", {"tables": list(names)}, next_step)


def check_isolation(node: Node) -> Iterator[Reason]:
    """Check the isolation level for multi-primary mode."""
    if node.variables["transaction_isolation"] == "SERIALIZABLE":
        yield _member_reason(
            "isolation_serializable",
            node,
            "uses the isolation level SERIALIZABLE, in which a multi-primary group commits nothing",
            "Use READ-COMMITTED, or one primary.",
        )


def _member_reason(code: str, node: Node, message: str, next_step: str) -> Reason:
    return Reason(code, f"{node.name} {message}", {"member": node.name, "server_uuid": node.uuid}, next_step)


def check_filters(node: Node) -> Iterator[Reason]:
    """Refuse binlog filters: the group replicates only what is written to the binlog."""
    if node.filters:
        message = f"has {', '.join(node.filters)}: filtered commits are acknowledged but reach no other member"
        yield _member_reason(
            "replication_filters", node, message, "Remove the filter from its option file, and restart it."
        )


def drift(node: Node) -> list[str]:
    """Describe the member's drift from the settings that safety depends on."""
    return [
        f"{each.name}={each.actual} (must be {each.expected})"
        for each in server_settings.drift(node.server.settings, "memory")
        if each.safety and each.spoils != server_settings.LATER and each.name.split()[-1] not in _ONLY_FOR_SEMI_SYNC
    ]


def check_server(node: Node, source: Node) -> Iterator[Reason]:
    """Check a server that will join the source, or that is the source and will bootstrap the group."""
    wrong = drift(node)
    equal = {name: source.variables[name] for name in ("lower_case_table_names", "default_table_encryption")}
    equal["report_port"] = node.variables["port"]
    wrong += [f"{name}={node.variables[name]} (must be {to})" for name, to in settings.differing(node, equal).items()]
    if wrong:
        yield _member_reason(
            "settings_drift", node, f"has {', '.join(wrong)}", "Correct its option file, and restart it."
        )
    if node.disk_full:
        how = "Free space there. It then rejoins by itself."
        yield _member_reason("member_disk_full", node, f"has no disk space left in {node.disk_full}", how)
    channels = [name for name in node.server.other_channels if name != PROBE_CHANNEL]
    if channels:
        yield _member_reason("other_channels", node, f"has the channels {', '.join(channels)}", "Remove them.")
    lowest = min(_release(each) for each in [source.server.version, *(p.version for p in source.view if p.version)])
    if version_tuple(node.server.version) < OLDEST or _release(node.server.version) < lowest:
        needed = ".".join(map(str, max(OLDEST, lowest)))
        yield _member_reason(
            "member_too_old", node, f"runs {node.server.version}, but needs {needed}", "Upgrade it first."
        )
    for where in {node.name: node, source.name: source}.values():
        for user in sorted({node.recovery_user, source.recovery_user}.difference(where.accounts.locked)):
            how = "Run the role server on all members, with mysql_ha_innodb_cluster=true."
            yield _member_reason("recovery_account_missing", where, f"has no account {user}", how)


def _release(version: str) -> tuple[int, ...]:
    """Return the part of a version that a group compares. From 8.4 on, releases of one series can be mixed."""
    numbers = version_tuple(version)
    return numbers if numbers < (8, 4) else numbers[:2]


def _was_removed_unread(node: Node, source: Node, snapshot: Snapshot) -> bool:
    """Return whether the server was removed from the cluster while it was unreachable.

    The removal deletes its metadata entry with ``Instance.trusted``, but its recovery account stays locked.
    """
    was = node.metadata.instance(node.uuid) if node.metadata else None
    removed = snapshot.metadata is not None and not snapshot.metadata.instance(node.uuid)
    return bool(was and removed and source.accounts.locked.get(was.recovery_user))


def errant(node: Node, source: Node, snapshot: Snapshot) -> GtidSet:
    if _was_removed_unread(node, source, snapshot):
        return node.holds
    trusted = snapshot.trusted(node.uuid)
    return recovery.errant_gtids(node.holds, source) if trusted is None else node.holds - trusted


def check_rebuilds(snapshot: Snapshot, desired: DesiredState, source: Node) -> Iterator[Reason]:
    if desired.rebuild & set(snapshot.silent):
        yield unreachable_members(snapshot)
    if source.name in desired.rebuild:
        how = (
            "Run the playbook lossless.mysql_ha.switchover first. In multi-primary mode, stop Group Replication on it."
        )
        yield _member_reason("member_is_primary", source, "cannot be rebuilt: it is the primary", how)


def why_cloned(node: Node, source: Node, snapshot: Snapshot, desired: DesiredState) -> str:
    """Return why the server must be cloned, or "" if the binlogs can bring it up to date."""
    if node.name in desired.rebuild:
        return "it is to be rebuilt"
    if _was_removed_unread(node, source, snapshot):
        return "it was removed while unreachable, and its GTIDs may stand for other transactions than the group's"
    own = errant(node, source, snapshot)
    if own:
        return f"it has errant transactions {own}"
    # Otherwise the member retries the join: the error may be temporary, and an operator may need its rows.
    if node.applier_failed and node.name in desired.expendable:
        return "its applier has stopped with an error"
    if not node.holds and node.tables.count:
        return f"it has {node.tables.count} tables but no GTIDs"
    if source.server.purged - node.holds:
        return f"it lacks {source.server.purged - node.holds}, which was purged from the binlogs"
    # Data that was loaded without logging is in no binlog.
    return "it is empty" if source.tables.count and not node.holds else ""


def check_data(node: Node, source: Node, snapshot: Snapshot, desired: DesiredState) -> Iterator[Reason]:
    """Check that no data of a joining server is overwritten without consent, and that it can be cloned if needed."""
    why = why_cloned(node, source, snapshot, desired)
    if not why:
        return
    if node.name not in desired.expendable:
        how = f"If its data may be overwritten, list {node.name} in expendable (mysql_ha_expendable) to clone it."
        if errant(node, source, snapshot):
            how = f"Archive them (mysql_binlog_archive). {how}"
            yield _member_reason("errant_transactions", node, f"cannot join: {why}", how)
        elif node.tables.count and not node.holds:
            yield _member_reason("data_without_transactions", node, f"cannot join: {why}", how)
    if not Dialect(version_tuple(node.server.version)).clone_compatible(version_tuple(source.server.version)):
        yield _member_reason(
            "member_cannot_be_cloned",
            node,
            f"runs {node.server.version} and cannot clone from {source.server.version}, but {why}",
            "Install the group's MySQL release on it.",
        )
