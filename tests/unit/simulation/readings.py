# SPDX-License-Identifier: GPL-3.0-or-later
"""What the product's large read queries return for a simulated server."""

from __future__ import annotations

from typing import Any

from ansible_collections.lossless.mysql_ha.plugins.module_utils.clone.progress import COMPLETED, Progress
from ansible_collections.lossless.mysql_ha.plugins.module_utils.housekeeping import findings
from ansible_collections.lossless.mysql_ha.plugins.module_utils.keeper.housekeeping import damage_problems
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.probe import witness_sample
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.sample import Sample
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication.schema_repair_plan import LoggedTerms
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication.situation import ServerFacts
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import receiver_checkpoint, witness
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.settings import DEFERRED_SYNC, MAXIMUM_TIMEOUT_MS
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import (
    ON,
    Applier,
    Fitness,
    HostReport,
    Receiver,
    SemiSync,
    ServerState,
)
from ansible_collections.lossless.mysql_ha.tests.unit.replication.simulated_cluster import GOOD

from .mysqld import Channel, Server, gtid_set
from .world import World


def state(world: World, server: Server, name: str) -> ServerState:
    """Return the result of ``server.read.read_state``."""
    if server.is_witness:
        return witness.as_state(name, server.report(world))
    channel, data, clock = server.channel, server.data, world.scheduler
    found = ServerState(
        name=name,
        server_uuid=server.uuid,
        server_id=server.server_id,
        version="9.7.4",
        executed=gtid_set(data.executed),
        purged=data.purged_gtids,
        read_only=server.read_only,
        super_read_only=server.super_read_only,
        offline_mode=server.offline,
        uptime=int(clock.wall()) - int(server.started_at),
        clock=clock.wall(),
        receiver=_receiver(channel, reports_no_space(server)) if channel else None,
        applier=Applier(channel.applier, channel.delay, *channel.applier_error) if channel else None,
        channels=("",) if channel else (),
        semi_sync=SemiSync(
            source_installed=True,
            source_enabled=server.source_enabled,
            source_active=server.source_enabled,
            clients=server.clients,
            wait_count=server.wait_count,
            timeout_ms=MAXIMUM_TIMEOUT_MS,
            wait_point="AFTER_SYNC",
            wait_no_replica=True,
            no_tx=server.no_tx,
            wait_sessions=server.wait_sessions,
            replica_installed=True,
            replica_enabled=server.replica_enabled,
            replica_active=server.replica_active,
        ),
        term=data.term,
        heartbeats=tuple(data.heartbeats.values()),
        settings=GOOD | _deferred_sync(server),
        asked_at=clock.now,
        answered_at=clock.now,
        out_of_band_heartbeats=tuple(server.out_of_band.values()),
        host_report=host_report(server),
    )
    return receiver_checkpoint.with_checkpoint(found, server.published) if server.published else found


def host_report(server: Server) -> HostReport | None:
    """Return the keeper's report. Only damage and the rejoin service are simulated."""
    damage, awaits = server.data.known_damage, server.automatic_rebuild and bool(server.data.known_damage)
    rejoining, lasted, _gave_up = server.rejoin_activity()
    if not ((damage or rejoining) and server.keeper_runs):
        return None
    found = findings.of_damage(server.name, damage, is_primary=not server.read_only, awaits_rebuild=awaits)
    return HostReport(
        tuple(text for _code, text in found),
        Fitness(damage),
        awaits_rebuild=awaits,
        rejoining=rejoining,
        rejoining_for=lasted,
    )


def reports_no_space(server: Server) -> bool:
    return server.disk_full and not server.disk_hangs


def _heartbeat_state(server: Server) -> str:
    if any(each.heartbeat for each in server.data.waiting):
        return "Waiting for semi-sync ACK from replica"
    return "waiting for handler commit" if server.disk_full and server.serves and server.keeper_runs else ""


def _receiver(channel: Channel, disk_full: bool) -> Receiver:
    options = channel.options
    return Receiver(
        state=channel.receiver,
        source_host=channel.source,
        source_port=options["SOURCE_PORT"],
        source_uuid=channel.source_uuid,
        user=options["SOURCE_USER"],
        retrieved=channel.retrieved_gtids,
        auto_position=bool(options.get("SOURCE_AUTO_POSITION")),
        ssl=bool(options["SOURCE_SSL"]),
        ssl_verify=bool(options["SOURCE_SSL_VERIFY_SERVER_CERT"]),
        connect_retry=options["SOURCE_CONNECT_RETRY"],
        retry_count=options["SOURCE_RETRY_COUNT"],
        heartbeat_period=options["SOURCE_HEARTBEAT_PERIOD"],
        heartbeats=channel.heartbeats,
        last_heartbeat_at=channel.last_heartbeat_at,
        last_queued_at=channel.last_queued_at,
        last_queued_committed_at=channel.last_queued.written_at if channel.last_queued else 0.0,
        error_number=channel.receiver_error[0],
        error=channel.receiver_error[1],
        no_space=disk_full and channel.receiver == ON,
    )


def facts(world: World, server: Server) -> ServerFacts:
    """Return the result of ``replication.facts.read_facts``."""
    data = server.data
    return ServerFacts(
        user_tables=int(bool(data.log)),
        own_schema=bool(data.log),
        replication_accounts={account: account in data.locked for account in sorted(world.accounts)},
        dump_users=tuple(sorted({dump.user for dump in server.dumps.values()})),
        returns=data.rejoin_states,
        promotions=tuple(row for row in data.terms if row.inherited),
    )


def clone_progress(server: Server) -> Progress:
    """Return the result of ``clone.facts.read_progress``."""
    return Progress(COMPLETED, str(server.cloned_at), "a donor") if server.cloned_at else Progress()


def sample(world: World, server: Server) -> Sample:
    """Return the result of the manager's poll, ``manager.probe``."""
    channel, term, clock = server.channel, server.data.term, world.scheduler
    if server.is_witness:
        return witness_sample(server.name, server.report(world), clock.now, clock.now)
    beat = server.data.heartbeats.get(term.primary_uuid) if term else None
    more: dict[str, Any] = {}
    if report := host_report(server):
        more.update(keeper_problems=tuple(damage_problems(report)))
    if beat:
        more.update(beat_term=beat.term, beat_sequence=beat.sequence, beat_written_at=beat.written_at)
    if channel:
        last = channel.last_queued
        more.update(
            receiver=channel.receiver,
            applier_stopped=channel.applier != ON,
            source_uuid=channel.source_uuid,
            heartbeats=channel.heartbeats,
            last_queued=f"{last.origin}:{last.number}" if last else "",
            error_number=channel.receiver_error[0],
            error=channel.receiver_error[1],
        )
    if server.source_enabled:
        more.update(
            source_active=True,
            clients=server.clients,
            wait_sessions=server.wait_sessions,
            no_tx=server.no_tx,
            uptime=int(clock.wall()) - int(server.started_at),
        )
    return Sample(
        server.name,
        clock.now,
        clock.now,
        server.uuid,
        not server.read_only,
        server.offline,
        clock.wall(),
        term,
        source_enabled=server.source_enabled,
        wait_count=server.wait_count,
        replica_enabled=server.replica_enabled or server.acknowledges,
        keeper_ok=server.keeper_runs and not report,
        waits=_heartbeat_state(server),
        no_space=reports_no_space(server) and (server.serves or (channel is not None and channel.receiver == ON)),
        executed=str(gtid_set(server.data.executed)) if server.serves else "",
        applied=str(gtid_set(server.data.executed)) if server.read_only else "",
        **more,
    )


def _deferred_sync(server: Server) -> dict[str, str]:
    """Return the settings that the backlog fetch of a failover changes."""
    if server.sync_relay_log != DEFERRED_SYNC:
        return {}
    acknowledges = "ON" if server.replica_enabled else "OFF"
    names = ("rpl_semi_sync_replica_enabled", "rpl_semi_sync_replica_status")
    return {"sync_relay_log": str(DEFERRED_SYNC), **dict.fromkeys(names, acknowledges)}


def logged_terms(server: Server) -> LoggedTerms:
    """Return the terms in the binlog, including those of commits that still wait. No history damages the schema."""
    log = server.data.log[server.data.purged :]
    records = [each.term for each in log if each.term]
    primaries = {(row.term, row.primary_uuid) for row in records}
    primaries |= {(each.heartbeat.term, each.origin) for each in log if each.heartbeat}
    return LoggedTerms(primaries, max((row.revision for row in records), default=0))
