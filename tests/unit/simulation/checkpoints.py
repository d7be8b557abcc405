# SPDX-License-Identifier: GPL-3.0-or-later
"""The receiver checkpoints of one host. The decisions are the product's; samples and files are simulated."""

from __future__ import annotations

from ansible_collections.lossless.mysql_ha.plugins.module_utils.files.relay_log_report import RelayLogReport
from ansible_collections.lossless.mysql_ha.plugins.module_utils.keeper.checkpoint_plan import (
    INTERVAL,
    PrimarySample,
    Tracker,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import ON, Contact, ReceiverCheckpoint

from .mysqld import RUNNING, Channel, Server, gtid_set
from .world import World


def check_relay_logs(server: Server, fault: str) -> None:
    """Report on the relay logs as the pre-start check does.

    :param fault: ``damaged``: their second half is unreadable; ``sanitized``: mysqld cuts it off after the check.
    """
    channel = server.channel or Channel()
    if fault == "damaged":
        channel.cut_relay_log(len(channel.relay) // 2)
    report = RelayLogReport(
        server.uuid,
        channel.retrieved_gtids,
        "its relay log is damaged" if fault == "damaged" else "",
        server.transactions[-1].written_at if channel.retrieved else 0.0,
        server.shut_down_cleanly,
    )
    server.relay_log_report = report.after(server.relay_log_report)
    if fault == "sanitized":
        channel.cut_relay_log(len(channel.relay) // 2)


class Checkpoints:
    """The keeper's checkpoint thread, during one boot of the host."""

    def __init__(self, world: World, server: Server) -> None:
        self._world = world
        self._server = server
        self._tracker = Tracker(server.checkpoint_file)
        self._boot = str(server.boots)
        self._due = 0.0

    def tick(self) -> None:
        server, term, now = self._server, self._server.data.term, self._world.scheduler.now
        if server.status != RUNNING or term is None or (server.published and now < self._due):
            return
        is_primary = term.primary_uuid == server.uuid and not server.read_only
        server.published = new = self._tracker.record(self._sample(), server.relay_log_report, is_primary=is_primary)
        if not server.disk_full:
            server.checkpoint_file, server.relay_log_report = new, None
        self._due = now if new.forgotten or (server.channel and not new.retrieved) else now + INTERVAL
        member = self._tracker.primary_to_ask(term)
        primary = self._world.servers[member.name] if member else None
        if primary and self._world.answers(server.name, primary) and (row := primary.data.heartbeats.get(primary.uuid)):
            executed = gtid_set(primary.data.executed)
            self._tracker.record_primary(
                PrimarySample(primary.uuid, row.term, row.sequence, row.source_active, executed)
            )

    def _sample(self) -> ReceiverCheckpoint:
        server, channel = self._server, self._server.channel or Channel()
        contact = Contact(
            channel.source_uuid,
            channel.receiver == ON,
            channel.last_heartbeat_at,
            channel.last_queued_at,
            channel.last_queued.written_at if channel.last_queued else 0.0,
        )
        retrieved = channel.retrieved_gtids
        stored, synced = gtid_set(server.data.executed) | retrieved, server.sync_relay_log == 1
        return ReceiverCheckpoint(server.uuid, server.boots, self._boot, stored, retrieved, synced, contact)
