"""``migrate_in`` and ``migrate_back`` under writes, each killed at every step."""

from __future__ import annotations

import time
from collections.abc import Iterator
from typing import Any

from ansible_collections.lossless.mysql_ha.plugins.module_utils.services.fault_points import VARIABLE

from drills.core.checks import Check, check
from drills.disaster.stage import Stage, settled
from drills.lifecycle import checks, source_server
from drills.lifecycle.migration import Migration
from drills.lifecycle.source_server import CLUSTER, SOURCE
from harness.hosts import KILLED

_ON_THE_SOURCE, _ON_THE_CLUSTER = "The source takes the writes", "The cluster takes the writes"


def cut_over(stage: Stage) -> Iterator[Check]:
    migration, servers = Migration(stage), stage.servers
    with migration.application as application:
        migration.seed()
        yield from _refusals(stage, migration)
        yield from _killed_cutovers(stage, migration)
        yield from _killed_rollbacks(stage, migration)
        done = migration.cut_over()
        yield application.moved(done.began, SOURCE, CLUSTER)
        stage.facts["write_outage_s"] = application.longest_pause(done.began)
    yield application.is_on(stage.hosts, *servers.names)
    yield source_server.runs_events(stage.hosts, servers.primary())
    migration.drop_accounts_and_events()
    yield settled("replicated", servers.problems, f"{len(servers.names)} members")
    yield stage.is_monitored(servers)
    yield stage.archives(servers)
    # The only backup is from before the first cutover.
    yield checks.backup_verified(stage.playbooks.run("restore_verification"))


def without_key(stage: Stage) -> Iterator[Check]:
    """There, back and there again, with a busy table that has no key."""
    migration, servers = Migration(stage), stage.servers
    stage.hosts.sql(migration.source, "SET sql_require_primary_key = OFF; ALTER TABLE shop.orders DROP PRIMARY KEY")
    with migration.application as application:
        migration.seed()
        # The backup host's checkpoint does not learn of this cutover.
        killed = migration.cut_over(may_fail=True, kill_when=migration.is_fenced, **_killed_at("detached"))
        stage.playbooks.run("migrate_back")
        yield application.moved(killed.began, SOURCE)
        migration.cut_over(mysql_ha_replicate_back=True)
        stage.playbooks.run("migrate_back")
        yield application.is_on(stage.hosts, migration.source)
        migration.cut_over()
        yield application.moved(killed.began, SOURCE, CLUSTER, SOURCE, CLUSTER)
    yield application.is_on(stage.hosts, *servers.names)
    migration.drop_accounts_and_events()
    yield settled("replicated", servers.problems, f"{len(servers.names)} members")


def into_group(stage: Stage) -> Iterator[Check]:
    migration, servers = Migration(stage), stage.servers
    with migration.application as application:
        migration.seed()
        failed = migration.cut_over(may_fail=True, **_killed_at("detached"))
        yield checks.refusal(failed, ("was killed", _ON_THE_SOURCE))
        migration.cut_over(mysql_ha_replicate_back=True)
        stage.playbooks.run("migrate_back")
        yield source_server.runs_events(stage.hosts, migration.source)
        migration.cut_over()
        yield application.moved(failed.began, SOURCE, CLUSTER, SOURCE, CLUSTER)
    yield application.is_on(stage.hosts, *servers.names)
    yield source_server.runs_events(stage.hosts, servers.primary())
    migration.drop_accounts_and_events()
    yield settled("replicated", servers.problems, f"{len(servers.names)} members")
    yield stage.archives(servers)


def _killed_at(point: str) -> dict[str, Any]:
    return {"migration_environment": {VARIABLE: f"migration:{point}"}}


def _refusals(stage: Stage, migration: Migration) -> Iterator[Check]:
    writable = [name for name in stage.servers.names if stage.hosts.sql(name, "SELECT @@super_read_only") != "1"]
    yield check("read_only", writable, "the members are read-only before the cutover")
    yield checks.refusal(stage.playbooks.attempt("site", "--tags=mysql_ha_replication"), ("replication channels",))
    for change, undo, named in (
        ("UPDATE shop.still SET v = 2", "UPDATE shop.still SET v = 1", "still"),
        ("GRANT PROCESS ON *.* TO shop", "REVOKE PROCESS ON *.* FROM shop", "lacks (PROCESS)"),
    ):
        stage.hosts.sql(migration.source, f"SET sql_log_bin = 0; {change}; COMMIT")
        refused = migration.cut_over(may_fail=True)
        fenced = ["the source is read-only"] if migration.is_fenced() else []
        yield checks.refusal(refused, ("migration_differs", named, _ON_THE_SOURCE), fenced)
        stage.hosts.sql(migration.source, f"SET sql_log_bin = 0; {undo}; COMMIT")


def _killed_cutovers(stage: Stage, migration: Migration) -> Iterator[Check]:
    """End with a cluster that takes the writes."""
    application = migration.application
    killed = migration.cut_over(may_fail=True, kill_when=migration.is_fenced, **_killed_at("detached"))
    yield checks.refusal(killed, ("lossless.mysql_ha.migrate_back",), [] if migration.is_fenced() else ["not fenced"])
    stage.playbooks.run("migrate_back")
    yield application.moved(killed.began, SOURCE)
    for point in ("fenced", "recorded", "detached", "connected", "registered", "opened"):
        failed = migration.cut_over(may_fail=True, **_killed_at(point))
        last_words = failed.output.rpartition("[Stop the playbook]")[2]
        # Once the membership record is written, the manager may open the cluster before the rollback begins.
        is_open = point == "opened" or (point == "registered" and _ON_THE_CLUSTER in last_words)
        expected = _ON_THE_CLUSTER if is_open else _ON_THE_SOURCE
        yield checks.refusal(failed, ("was killed",), [] if expected in last_words else [f"not said: {expected}"])
        yield application.moved(failed.began, SOURCE, *([CLUSTER] if is_open else []))
        if is_open and point != "opened":
            migration.cut_over(mysql_ha_replicate_back=True)
            stage.playbooks.run("migrate_back")


def _killed_rollbacks(stage: Stage, migration: Migration) -> Iterator[Check]:
    application, servers, began = migration.application, stage.servers, time.time()
    yield checks.refusal(stage.playbooks.attempt("migrate_back"), ("migration_would_lose_writes", _ON_THE_CLUSTER))
    migration.cut_over(mysql_ha_replicate_back=True)
    yield application.moved(began, CLUSTER)

    # The source must follow a failover, and the loss of the member that it replicates from.
    query = "SELECT SOURCE_UUID FROM performance_schema.replication_connection_status"
    (followed,) = (name for name, uuid in servers.uuids().items() if uuid == stage.hosts.sql(migration.source, query))
    for name in (followed, servers.primary()):
        stage.manager().ready(servers.primary())
        stage.hosts.kill(name)
        application.wait(CLUSTER)
        yield application.is_on(stage.hosts, migration.source)
        stage.hosts.heal(name, KILLED)
        yield settled("replicated", servers.problems, f"{name} has rejoined")
    stage.manager().ready(servers.primary())

    for point in ("stopped", "dropped", "closed"):
        failed = stage.playbooks.attempt("migrate_back", **_killed_at(point))
        yield checks.refusal(failed, ("was killed", "migrate_back"), [] if migration.is_fenced() else ["not fenced"])
    stage.playbooks.run("migrate_back")
    yield application.moved(began, CLUSTER, SOURCE)
    yield application.is_on(stage.hosts, migration.source, *servers.names)
    yield source_server.runs_events(stage.hosts, migration.source)
