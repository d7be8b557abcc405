# SPDX-License-Identifier: BSD-2-Clause
"""Prometheus metrics of the manager, text format 0.0.4. Pure.

A value that is not known gives no sample: an absent sample can be alerted on, a zero that is none cannot.
"""

from __future__ import annotations

from typing import Any, Iterable, Iterator, Optional, Sequence

from ...plain_words import mapping, real
from ...prometheus import Labels, Sample, family
from .. import readiness
from ..verdict import VERDICTS
from . import kept, standing, urgency

Family = tuple[str, str, str, Iterable[Sample]]
"""Name, type, help, samples."""


def render(status: standing.Fields, recoveries: Sequence[standing.Fields], now: float) -> str:
    """The whole answer to ``GET /metrics``: ``status()``, ``recoveries()``, and the time."""
    return "".join(family(*each) for each in _families(status, recoveries, now))


def _families(status: standing.Fields, recoveries: Sequence[standing.Fields], now: float) -> Iterator[Family]:
    yield from _manager(status, now)
    rows = urgency.rows(status, now)
    yield from _clusters(rows, now)
    yield from _members(rows)
    yield from _backups(rows, now)
    yield from _recoveries(rows, recoveries)


def _manager(status: standing.Fields, now: float) -> Iterator[Family]:
    manager = mapping(status.get("manager"))
    about = (("version", str(manager.get("version") or "")), ("host", str(manager.get("host") or "")))
    yield "mysql_ha_manager_info", "gauge", "The manager that answers; always 1.", [(about, 1.0)]
    yield (
        "mysql_ha_manager_up",
        "gauge",
        "1 while the manager's loop ticks in time, as /health says.",
        [((), float(not urgency.trouble(status, now)))],
    )
    for name, kind, about_it, value in (
        ("mysql_ha_manager_start_time_seconds", "gauge", "When it was started, since the epoch.", "started_at"),
        ("mysql_ha_manager_dry_run", "gauge", "1 when it only says what it would do.", "dry_run"),
        ("mysql_ha_manager_clusters", "gauge", "Clusters that it watches.", "clusters"),
        ("mysql_ha_manager_members", "gauge", "Members of all of them.", "members"),
        ("mysql_ha_tick_interval_seconds", "gauge", "Time between two looks at each member.", "tick_s"),
        ("mysql_ha_tick_duration_seconds", "gauge", "How long the last tick took.", "tick_duration_s"),
        ("mysql_ha_process_cpu_seconds_total", "counter", "Processor time of the manager's process.", "cpu_s"),
    ):
        yield name, kind, about_it, [((), _number(manager.get(value)))]
    yield (
        "mysql_ha_tick_late_seconds",
        "gauge",
        "How much later than due the last tick ended, or the next is by now.",
        [((), urgency.lateness(status, now))],
    )


_WRITABLE = {readiness.OPEN: 1.0, readiness.UNSAFE: 1.0, readiness.WAITING: 0.0, readiness.CLOSED: 0.0}


def _clusters(rows: Sequence[urgency.Row], now: float) -> Iterator[Family]:
    yield (
        "mysql_ha_cluster_verdict",
        "gauge",
        "The verdict on a cluster: 1 for the one that holds.",
        _one_hot(rows, "verdict", VERDICTS, "unknown"),
    )
    yield (
        "mysql_ha_cluster_action",
        "gauge",
        "What the manager does about it: 1 for what holds.",
        _one_hot(rows, "action", urgency.ACTIONS, "none"),
    )
    yield (
        "mysql_ha_cluster_needs_attention",
        "gauge",
        "1 when somebody should look: a person is needed, the manager acts, or something is not well.",
        [(_of(row), float(row.look.needs_attention)) for row in rows],
    )
    yield (
        "mysql_ha_cluster_needs_person",
        "gauge",
        "1 when a person is needed now: nobody can write, or not safely, and that does not end by itself.",
        [(_of(row), float(row.look.level == urgency.PERSON)) for row in rows],
    )
    yield (
        "mysql_ha_cluster_writable",
        "gauge",
        "1 while commits return, 0 while nobody can write.",
        [(_of(row), _WRITABLE.get(urgency.writes(row.cluster))) for row in rows],
    )
    yield (
        "mysql_ha_cluster_failover_possible",
        "gauge",
        "1 when a failover would succeed now, 0 when it would be refused.",
        [(_of(row), _number(mapping(row.cluster.get("failover")).get("possible"))) for row in rows],
    )
    for name, about, key in (
        ("mysql_ha_cluster_verdict_start_time_seconds", "When this verdict began, since the epoch.", "since"),
        (
            "mysql_ha_cluster_updated_time_seconds",
            "When the cluster was last looked at, since the epoch.",
            "updated_at",
        ),
        ("mysql_ha_cluster_term", "The term: promotions add one.", "term"),
        ("mysql_ha_cluster_acknowledgers", "n: members that may acknowledge.", "n"),
        ("mysql_ha_cluster_acknowledgements_required", "k: acknowledgements that a commit waits for.", "k"),
        ("mysql_ha_cluster_semi_sync_clients", "Acknowledgers attached to the primary.", "semi_sync_clients"),
        ("mysql_ha_cluster_heartbeat_age_seconds", "Age of the newest heartbeat row seen.", "heartbeat_age_s"),
    ):
        yield name, "gauge", about, [(_of(row), _number(row.cluster.get(key))) for row in rows]
    for name, about, key in (
        ("mysql_ha_cluster_paused", "1 when somebody paused automatic failover.", "paused"),
        ("mysql_ha_cluster_maintenance", "1 during a maintenance window.", "maintenance"),
    ):
        yield name, "gauge", about, [(_of(row), float(bool(row.cluster.get(key)))) for row in rows]
    yield (
        "mysql_ha_cluster_cooldown",
        "gauge",
        "1 while a second automatic failover is held back.",
        [(_of(row), float((real(row.cluster.get("cooldown_until")) or 0.0) > now)) for row in rows],
    )
    yield (
        "mysql_ha_cluster_group_tolerance",
        "gauge",
        "Members of an InnoDB Cluster that may still fail at once.",
        [(_of(row), _number(mapping(row.cluster.get("group")).get("tolerates"))) for row in rows],
    )
    yield (
        "mysql_ha_cluster_members",
        "gauge",
        "Members of a cluster.",
        [(_of(row), float(len(standing.members(row.cluster)))) for row in rows],
    )
    yield (
        "mysql_ha_cluster_members_answering",
        "gauge",
        "Members that answered in the last tick.",
        [(_of(row), float(sum(standing.answers(m) for _name, m in standing.members(row.cluster)))) for row in rows],
    )


def _members(rows: Sequence[urgency.Row]) -> Iterator[Family]:
    every = [
        ((("cluster", row.name), ("member", name)), member, row.cluster.get("primary") == name)
        for row in rows
        for name, member in standing.members(row.cluster)
    ]
    yield (
        "mysql_ha_member_up",
        "gauge",
        "1 when the member answered in the last tick.",
        [(labels, float(standing.answers(member))) for labels, member, _primary in every],
    )
    yield (
        "mysql_ha_member_primary",
        "gauge",
        "1 for the primary of record.",
        [(labels, float(primary)) for labels, _member, primary in every],
    )
    yield (
        "mysql_ha_member_writable",
        "gauge",
        "1 when the member takes writes, as it said last.",
        [(labels, _number(member.get("writable"))) for labels, member, _primary in every],
    )
    yield (
        "mysql_ha_member_attached",
        "gauge",
        "1 when a replica follows the primary of record and receives what it sends.",
        [(labels, float(standing.link(member, cluster)[0] == "on")) for labels, member, cluster in _replicas(rows)],
    )
    yield (
        "mysql_ha_member_out_of_service",
        "gauge",
        "1 while a person has the member out of service.",
        [(labels, float(standing.is_out(member))) for labels, member, _primary in every],
    )
    yield (
        "mysql_ha_member_lag_seconds",
        "gauge",
        "How far a member's data is behind, beyond its replication delay.",
        [(labels, _number(member.get("lag_s"))) for labels, member, _primary in every],
    )


def _replicas(rows: Sequence[urgency.Row]) -> Iterator[tuple[Labels, standing.Fields, standing.Fields]]:
    for row in rows:
        for name, member in standing.members(row.cluster):
            if name != row.cluster.get("primary") and standing.answers(member):
                yield (("cluster", row.name), ("member", name)), member, row.cluster


def _backups(rows: Sequence[urgency.Row], now: float) -> Iterator[Family]:
    """Of the clusters whose backup host is known."""
    known = [(row, kept.catalogue(row.cluster)) for row in rows if row.cluster.get("backups")]
    yield (
        "mysql_ha_backup_host_up",
        "gauge",
        "1 when the backup host answered the last time it was asked.",
        [(_of(row), float(not mapping(row.cluster["backups"]).get("trouble"))) for row, _said in known],
    )
    yield (
        "mysql_ha_backup_known_time_seconds",
        "gauge",
        "When the backup host last said what it has, since the epoch.",
        [(_of(row), _number(mapping(row.cluster["backups"]).get("known_at"))) for row, _said in known],
    )
    told = [(row, said) for row, said in known if said]
    yield (
        "mysql_ha_backup_promise",
        "gauge",
        "Whether any second of the promised days can be restored: 1 for the state that holds.",
        [
            ((("cluster", row.name), ("state", state)), float(mapping(said.get("promise")).get("state") == state))
            for row, said in told
            for state in kept.STATES
        ],
    )
    for name, about, read in (
        (
            "mysql_ha_backup_last_full_time_seconds",
            "When the newest full backup that can be restored was done, since the epoch.",
            kept.last_full,
        ),
        (
            "mysql_ha_backup_last_restored_time_seconds",
            "When a full backup was last restored and found right, since the epoch.",
            kept.last_proven,
        ),
        ("mysql_ha_backup_missing_seconds", "Seconds of the promised days that cannot be restored.", kept.missing),
    ):
        yield name, "gauge", about, [(_of(row), read(said)) for row, said in told]
    yield (
        "mysql_ha_backup_behind_seconds",
        "gauge",
        "How far the stream of the binary log is behind, or how long nobody knows.",
        [(_of(row), kept.behind(row.cluster, now)) for row, _said in told],
    )
    copied = [(row, mapping(said["offsite"])) for row, said in told if said.get("offsite")]
    for name, about, key in (
        (
            "mysql_ha_backup_offsite_whole_time_seconds",
            "When everything that has to be off-site last was there, since the epoch.",
            "whole_at",
        ),
        (
            "mysql_ha_backup_offsite_through_time_seconds",
            "Up to when everything can be restored from off-site alone, since the epoch.",
            "through",
        ),
        ("mysql_ha_backup_offsite_behind_parts", "Files and full backups that are not off-site yet.", "behind"),
    ):
        yield name, "gauge", about, [(_of(row), _number(offsite.get(key))) for row, offsite in copied]
    yield (
        "mysql_ha_backup_damaged_parts",
        "gauge",
        "Parts of the repository that cannot be read, and full backups that lack files.",
        [(_of(row), float(kept.damaged(said))) for row, said in told],
    )
    yield (
        "mysql_ha_backup_failed_restores",
        "gauge",
        "Full backups that could not be restored and compared at the last try.",
        [(_of(row), float(len(kept.unrestored(said)))) for row, said in told],
    )
    yield (
        "mysql_ha_backup_failed_schedules",
        "gauge",
        "Timers whose last full backup was not taken.",
        [(_of(row), float(len(kept.failed(said)))) for row, said in told],
    )


def _recoveries(rows: Sequence[urgency.Row], recoveries: Sequence[standing.Fields]) -> Iterator[Family]:
    counted = {(row.name, outcome): 0 for row in rows for outcome in urgency.OUTCOMES}
    for recovery in recoveries:
        if urgency.is_maintenance(recovery):
            continue
        place = (str(recovery.get("cluster")), str(recovery.get("outcome")))
        counted[place] = counted.get(place, 0) + 1
    yield (
        "mysql_ha_recoveries",
        "gauge",
        "Recoveries in the manager's history, by outcome.",
        [
            ((("cluster", cluster), ("outcome", outcome)), float(number))
            for (cluster, outcome), number in counted.items()
        ],
    )
    last = [(_of(row), mapping(row.cluster.get("last_recovery"))) for row in rows]
    yield (
        "mysql_ha_last_recovery_time_seconds",
        "gauge",
        "When the last recovery began, since the epoch.",
        [(labels, _number(recovery.get("at"))) for labels, recovery in last],
    )
    yield (
        "mysql_ha_last_recovery_outage_seconds",
        "gauge",
        "How long the last recovery interrupted writes.",
        [(labels, _thousandth(recovery.get("outage_ms"))) for labels, recovery in last],
    )
    yield (
        "mysql_ha_last_recovery_unacknowledged",
        "gauge",
        "1 when nobody has acknowledged the last recovery.",
        [(labels, float(urgency.is_open(recovery))) for labels, recovery in last if recovery],
    )


# --- the format ------------------------------------------------------------------------------------------------------
def _number(value: Any) -> Optional[float]:
    """A number, or a truth as 0 or 1."""
    return float(value) if isinstance(value, bool) else real(value)


def _thousandth(value: Any) -> Optional[float]:
    number = real(value)
    return None if number is None else number / 1000


def _of(row: urgency.Row) -> Labels:
    return (("cluster", row.name),)


def _one_hot(rows: Sequence[urgency.Row], field: str, values: Sequence[str], otherwise: str) -> Iterator[Sample]:
    """One sample for each value of the field, of which exactly one is 1: ``otherwise`` stands for what is not known."""
    for row in rows:
        given = row.cluster.get(field)
        holds = given if given in values else otherwise
        for value in values:
            yield (("cluster", row.name), (field, value)), float(value == holds)
