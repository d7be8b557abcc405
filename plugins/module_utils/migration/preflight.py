# SPDX-License-Identifier: BSD-2-Clause
"""Decide whether a server outside the inventory can be migrated into the cluster. Pure."""

from __future__ import annotations

import dataclasses
from typing import Collection, Iterator, Mapping, Sequence

from ..refusal import Reason
from ..server.dialect import Dialect, version_tuple
from ..server.state import ON, ServerState

_LISTED = 20
_REQUIRED = {"gtid_mode": ON, "binlog_format": "ROW", "binlog_row_image": "FULL"}
PRIVILEGES = (
    *("SELECT", "SHOW VIEW", "TRIGGER", "EVENT", "PROCESS", "FLUSH_TABLES", "REPLICATION CLIENT", "REPLICATION SLAVE"),
    *("CREATE TEMPORARY TABLES", "BACKUP_ADMIN", "XA_RECOVER_ADMIN", "SYSTEM_VARIABLES_ADMIN"),
)
"""What the account on the source needs: to copy it, to replicate from it, and to make it read-only."""


@dataclasses.dataclass(frozen=True)
class SourceFacts:
    """``filters``: its binlog filters."""

    state: ServerState
    has_clone_plugin: bool = True
    unfit_tables: Sequence[str] = ()
    filters: Sequence[str] = ()


def check_privileges(user: str, privileges: Collection[str]) -> Iterator[Reason]:
    """Check the account's global privileges, without which the other facts cannot be read."""
    missing = [each for each in PRIVILEGES if each not in privileges and "ALL PRIVILEGES" not in privileges]
    if missing:
        yield _unfit(f"the account {user} lacks privileges", f"GRANT {', '.join(missing)} ON *.* TO that account.")


def find_reasons(facts: SourceFacts, *, clones: bool, mysqld: str) -> Iterator[Reason]:
    """Yield every reason against the migration.

    :param clones: the source is still to be copied with the clone plugin.
    :param mysqld: the version on the backup host, which is the cluster's.
    """
    state = facts.state
    wrong = [f"{name}={value}" for name, value in _REQUIRED.items() if state.settings.get(name, value).upper() != value]
    if wrong:
        yield _unfit(f"it needs {', '.join(wrong)}", "Set that on the source. MySQL can change these online.")
    if facts.filters:
        yield _unfit(f"its binlog is filtered: {', '.join(facts.filters)}", "Remove the filters, and restart it.")
    if facts.unfit_tables:
        yield _unfit(
            f"{len(facts.unfit_tables)} tables are not InnoDB or have no primary key:"
            f" {', '.join(facts.unfit_tables[:_LISTED])}",
            "Alter them on the source.",
        )
    if state.in_group or (state.receiver is not None and state.receiver.state != "OFF") or state.other_channels:
        yield _unfit(
            "it replicates from other servers, so making it read-only would not stop the writes",
            "Name the primary, and stop any replication into it.",
        )
    if state.term is not None:
        yield _unfit(
            "it has been a member of a cluster of this collection",
            "Use replace_server to move that cluster, or drop the schema lossless_ha if it is left over.",
        )
    ours, theirs = version_tuple(mysqld), version_tuple(state.version)
    if ours < theirs:
        yield _unfit(
            f"it runs {state.version}, newer than the cluster's {mysqld}", "Install that release or a later one."
        )
    elif clones and not (facts.has_clone_plugin and Dialect(ours).clone_compatible(theirs)):
        yield _unfit(
            f"CLONE needs the clone plugin on it, and the series of the cluster ({state.version}, {mysqld})",
            "Run INSTALL PLUGIN clone SONAME 'mysql_clone.so' on it, or set mysql_ha_source_method to a dump.",
        )


def check_accounts(
    source: Mapping[str, tuple[str, str]], member: Mapping[str, tuple[str, str]], plugins: Collection[str]
) -> Iterator[Reason]:
    """Check that every account of the source can log in to a member.

    :param source: the authentication plugin and password hash of each account; ``member``: the same there.
    :param plugins: the member's active plugins.
    """
    different = sorted(name for name, how in source.items() if member.get(name) != how)
    if different:
        yield Reason(
            "migration_differs",
            f"accounts are missing on the members, or have another password: {', '.join(different[:_LISTED])}",
            {"accounts": different},
            "Drop and create them again on the source, which replicates.",
        )
    unusable = sorted(f"{name} ({plugin})" for name, (plugin, _hash) in source.items() if plugin not in plugins)
    if unusable:
        yield _unfit(
            f"accounts use a plugin that the members do not load: {', '.join(unusable[:_LISTED])}",
            "Change them on the source to caching_sha2_password, or enable the plugin in server_settings.",
        )


def _unfit(problem: str, next_step: str) -> Reason:
    return Reason("migration_source_unfit", f"the source: {problem}", {}, next_step)
