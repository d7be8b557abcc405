# SPDX-License-Identifier: BSD-2-Clause
"""Let the source replicate from the cluster after the cutover, so that a rollback loses nothing.

It logs in with its own migration account, which came to the members with the data.
"""

from __future__ import annotations

import dataclasses

from ..errors import HaError
from ..server.dialect import version_tuple
from ..server.state import MIGRATION_CHANNEL, Member
from ..upgrade.series import series_between
from . import channel, facts, fencing, obstacle, preflight
from .model import STALL, Migration


def _candidates(migration: Migration) -> list[Member]:
    return [each for each in migration.members if not each.replication_delay]


def _require_supported(source: str, cluster: str) -> None:
    if len(series_between(version_tuple(source), version_tuple(cluster))) > 1:
        raise HaError(
            "migration_source_unfit",
            f"MySQL {source} cannot replicate from {cluster}: a rollback reaches only the previous LTS series",
            next_step="Set mysql_ha_replicate_back to false.",
        )


def probe(migration: Migration) -> None:
    """Check that the source can replicate from each member."""
    with migration.connect() as source, migration.pool() as pool:
        for each in _candidates(migration):
            _require_supported(source.version, pool.session(each.name).version)
            channel.probe(source, MIGRATION_CHANNEL, each, dataclasses.replace(migration.login, ca=""))


def start(migration: Migration) -> bool:
    """Start replication to the source, and wait until it has caught up. Return whether it had to be started.

    It prefers a replica: a primary also sends transactions that a failover may drop.
    """
    writable, unreachable = fencing.writable_members(migration)
    servers = sorted(_candidates(migration), key=lambda each: (each.name in unreachable, each.name in writable))
    with migration.connect() as source, migration.pool() as pool:
        member, found = pool.session(servers[0].name), facts.read_source(source, ())
        _require_supported(source.version, member.version)
        if obstacles := [*preflight.check_privileges(found, True), *preflight.check_as_replica(found)]:
            error = obstacle.refusal(obstacles, ())
            error.next_step += " For a GRANT, turn off super_read_only and sql_log_bin on the source meanwhile."
            raise error
        started = channel.attach(source, servers[0], dataclasses.replace(migration.login, ca=""), alternatives=servers)
        channel.catch_up(member, [source], STALL)
    return started
