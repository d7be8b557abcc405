# SPDX-License-Identifier: BSD-2-Clause
"""Prometheus metrics of the manager, text format 0.0.4. Pure.

An unknown value produces no sample: an alert can detect an absent sample, but not a false zero.
"""

from __future__ import annotations

from typing import Any, Iterable, Iterator, Optional, Sequence

from ...coerce import mapping, real
from ...services.prometheus import Labels, Sample, family
from .. import readiness
from ..verdict import VERDICTS
from . import backup_status, member_status, offsite_rpo, severity

Family = tuple[str, str, str, Iterable[Sample]]
"""Name, type, help, samples."""


def render(
    status: member_status.Fields,
    recoveries: Sequence[member_status.Fields],
    now: float,
    https_expiry: Optional[float] = None,
) -> str:
    """Render the response to ``GET /metrics`` from ``status()``, ``recoveries()`` and the current time."""
    return "".join(family(*each) for each in _families(status, recoveries, now, https_expiry))


def _families(
    status: member_status.Fields, recoveries: Sequence[member_status.Fields], now: float, https_expiry: Optional[float]
) -> Iterator[Family]:
    yield from _manager(status, now)
    rows = severity.rows(status, now)
    yield from _clusters(rows, now)
    yield from _members(rows)
    yield _certificates(rows, str(mapping(status.get("manager")).get("host") or ""), https_expiry)
    yield from _backups(rows, now)
    yield from _recoveries(rows, recoveries)


def _manager(status: member_status.Fields, now: float) -> Iterator[Family]:
    manager = mapping(status.get("manager"))
    about = (("version", str(manager.get("version") or "")), ("host", str(manager.get("host") or "")))
    yield "mysql_ha_manager_info", "gauge", "Version and host of the manager; always 1.", [(about, 1.0)]
    yield (
        "mysql_ha_manager_up",
        "gauge",
        "1 while the manager polls on schedule, as /health reports.",
        [((), float(not severity.manager_problem(status, now)))],
    )
    for name, kind, help_text, value in (
        ("mysql_ha_manager_start_time_seconds", "gauge", "Start time of the manager, since the epoch.", "started_at"),
        ("mysql_ha_manager_dry_run", "gauge", "1 in dry run mode: actions are only logged.", "dry_run"),
        ("mysql_ha_manager_clusters", "gauge", "Number of monitored clusters.", "clusters"),
        ("mysql_ha_manager_members", "gauge", "Number of members in all clusters.", "members"),
        ("mysql_ha_tick_interval_seconds", "gauge", "Interval between two polls (ticks) of each member.", "tick_s"),
        ("mysql_ha_tick_duration_seconds", "gauge", "Duration of the last poll.", "tick_duration_s"),
        ("mysql_ha_process_cpu_seconds_total", "counter", "CPU time of the manager process.", "cpu_s"),
    ):
        yield name, kind, help_text, [((), _number(manager.get(value)))]
    yield (
        "mysql_ha_tick_late_seconds",
        "gauge",
        "How late the last poll ended, or how overdue the next one is.",
        [((), severity.lateness(status, now))],
    )


_WRITABLE = {readiness.OPEN: 1.0, readiness.UNSAFE: 1.0, readiness.WAITING: 0.0, readiness.CLOSED: 0.0}


def _clusters(rows: Sequence[severity.Row], now: float) -> Iterator[Family]:
    yield (
        "mysql_ha_cluster_verdict",
        "gauge",
        "The cluster's health verdict: 1 for the current one.",
        _one_hot(rows, "verdict", VERDICTS, "unknown"),
    )
    yield (
        "mysql_ha_cluster_action",
        "gauge",
        "The manager's response to the verdict: 1 for the current one.",
        _one_hot(rows, "action", severity.ACTIONS, "none"),
    )
    yield (
        "mysql_ha_cluster_needs_attention",
        "gauge",
        "1 when the status is WARNING or CRITICAL, including while the manager is acting.",
        [(_cluster_labels(row), float(row.assessment.needs_attention)) for row in rows],
    )
    yield (
        "mysql_ha_cluster_needs_person",
        "gauge",
        "1 when the status is CRITICAL: writes are unavailable or unsafe, or data was lost; an operator is needed now.",
        [(_cluster_labels(row), float(row.assessment.level == severity.PERSON)) for row in rows],
    )
    steps = ((row, severity.next_action(row.cluster)) for row in rows)
    yield (
        "mysql_ha_cluster_next_step_info",
        "gauge",
        "The next step of a cluster that is not healthy. With automatic=true, the playbook repair takes it.",
        [
            ((*_cluster_labels(row), ("action", step["action"]), ("automatic", str(step["automatic"]).lower())), 1.0)
            for row, step in steps
            if step
        ],
    )
    yield (
        "mysql_ha_cluster_withdrawn_proofs",
        "gauge",
        "Proven failovers that lost acknowledged transactions which no operator has given up yet.",
        [(_cluster_labels(row), float(len(member_status.withdrawn_proofs(row.cluster)))) for row in rows],
    )
    yield (
        "mysql_ha_cluster_writable",
        "gauge",
        "1 while commits complete, 0 while writes are unavailable.",
        [(_cluster_labels(row), _WRITABLE.get(severity.writes(row.cluster))) for row in rows],
    )
    yield (
        "mysql_ha_cluster_failover_possible",
        "gauge",
        "1 when a failover would succeed now, 0 when it would be refused.",
        [(_cluster_labels(row), _number(mapping(row.cluster.get("failover")).get("possible"))) for row in rows],
    )
    for name, about, key in (
        ("mysql_ha_cluster_expected_failover_seconds", "Write outage if the primary crashed now.", "expected_s"),
        ("mysql_ha_cluster_failover_lag_seconds", "Time that a failover would wait for backlog.", "backlog_s"),
        ("mysql_ha_cluster_max_failover_lag_seconds", "The limit of flow control; absent if it is off.", "max_lag_s"),
    ):
        values = [(_cluster_labels(row), _number(mapping(row.cluster.get("failover")).get(key))) for row in rows]
        yield name, "gauge", about, values
    for name, about, key in (
        ("mysql_ha_cluster_commit_delay_seconds", "What the primary adds to each commit.", "commit_delay_s"),
        ("mysql_ha_cluster_verdict_start_time_seconds", "When this verdict began, since the epoch.", "since"),
        (
            "mysql_ha_cluster_updated_time_seconds",
            "When the cluster was last polled, since the epoch.",
            "updated_at",
        ),
        ("mysql_ha_cluster_term", "The term: a counter that each promotion increments.", "term"),
        ("mysql_ha_cluster_acknowledgers", "n: registered semi-sync replicas.", "n"),
        ("mysql_ha_cluster_acknowledgements_required", "k: acknowledgements that a commit waits for.", "k"),
        ("mysql_ha_cluster_semi_sync_clients", "Semi-sync replicas connected to the primary.", "semi_sync_clients"),
        ("mysql_ha_cluster_heartbeat_age_seconds", "Age of the newest heartbeat row seen.", "heartbeat_age_s"),
    ):
        yield name, "gauge", about, [(_cluster_labels(row), _number(row.cluster.get(key))) for row in rows]
    yield (
        "mysql_ha_cluster_standby_rpo_seconds",
        "gauge",
        "Seconds of commits that the standby city has not received.",
        [(_cluster_labels(row), _number(mapping(row.cluster.get("standby")).get("rpo_s"))) for row in rows],
    )
    for name, about, key in (
        ("mysql_ha_cluster_paused", "1 while automatic failover is paused.", "paused"),
        ("mysql_ha_cluster_maintenance", "1 during a maintenance window.", "maintenance"),
    ):
        yield name, "gauge", about, [(_cluster_labels(row), float(bool(row.cluster.get(key)))) for row in rows]
    yield (
        "mysql_ha_cluster_cooldown",
        "gauge",
        "1 during the cooldown after an automatic failover.",
        [(_cluster_labels(row), float((real(row.cluster.get("cooldown_until")) or 0.0) > now)) for row in rows],
    )
    yield (
        "mysql_ha_cluster_group_tolerance",
        "gauge",
        "Simultaneous member failures that an InnoDB Cluster can still tolerate.",
        [(_cluster_labels(row), _number(mapping(row.cluster.get("group")).get("tolerates"))) for row in rows],
    )
    yield (
        "mysql_ha_cluster_members",
        "gauge",
        "Members of a cluster.",
        [(_cluster_labels(row), float(len(member_status.members(row.cluster)))) for row in rows],
    )
    yield (
        "mysql_ha_cluster_members_answering",
        "gauge",
        "Members that responded to the last poll.",
        [
            (
                _cluster_labels(row),
                float(sum(member_status.is_reachable(m) for _name, m in member_status.members(row.cluster))),
            )
            for row in rows
        ],
    )


def _members(rows: Sequence[severity.Row]) -> Iterator[Family]:
    every = [
        ((("cluster", row.name), ("member", name)), member, row.cluster.get("primary") == name)
        for row in rows
        for name, member in member_status.members(row.cluster)
    ]
    yield (
        "mysql_ha_member_up",
        "gauge",
        "1 when the member responded to the last poll.",
        [(labels, float(member_status.is_reachable(member))) for labels, member, _primary in every],
    )
    yield (
        "mysql_ha_member_primary",
        "gauge",
        "1 for the primary named in the membership record.",
        [(labels, float(primary)) for labels, _member, primary in every],
    )
    yield (
        "mysql_ha_member_writable",
        "gauge",
        "1 when the member was writable at the last poll.",
        [(labels, _number(member.get("writable"))) for labels, member, _primary in every],
    )
    yield (
        "mysql_ha_member_attached",
        "gauge",
        "1 when a replica is connected to the current primary and receiving from it.",
        [
            (labels, float(member_status.link(member, cluster)[0] == "on"))
            for labels, member, cluster in _replicas(rows)
        ],
    )
    yield (
        "mysql_ha_member_out_of_service",
        "gauge",
        "1 while an operator has taken the member out of service.",
        [(labels, float(member_status.is_out(member))) for labels, member, _primary in every],
    )
    yield (
        "mysql_ha_member_disk_full",
        "gauge",
        "1 while a member of an InnoDB Cluster has no disk space left.",
        [(labels, _number(member.get("disk_full"))) for labels, member, _primary in every],
    )
    yield (
        "mysql_ha_member_damaged",
        "gauge",
        "1 while the member has a damaged file, or a hole in its GTID set.",
        [(labels, float(bool(member.get("damage")))) for labels, member, _primary in every],
    )
    yield (
        "mysql_ha_member_pages_checked_time_seconds",
        "gauge",
        "When the last complete check of the member's pages began.",
        [(labels, _number(member.get("pages_checked_at"))) for labels, member, _primary in every],
    )
    yield (
        "mysql_ha_member_disk_free_ratio",
        "gauge",
        "Free share of the fullest file system with the member's data or logs.",
        [(labels, _number(member.get("free_disk_ratio"))) for labels, member, _primary in every],
    )
    yield (
        "mysql_ha_member_conntrack_used_ratio",
        "gauge",
        "Used share of the connection tracking table on the member's host.",
        [(labels, _number(member.get("conntrack_ratio"))) for labels, member, _primary in every],
    )
    yield (
        "mysql_ha_member_lag_seconds",
        "gauge",
        "Replication lag, beyond any configured replication delay.",
        [(labels, _number(member.get("lag_s"))) for labels, member, _primary in every],
    )
    yield (
        "mysql_ha_member_unreplicated_transactions",
        "gauge",
        "Transactions that a member lacks and that are in none of the primary's binlogs, at the last full check.",
        [(labels, _number(member.get("unreplicated"))) for labels, member, _primary in every],
    )
    yield (
        "mysql_ha_witness_bytes",
        "gauge",
        "Size of the files of a witness; of a member's sidecar witness, at the last full check.",
        [(labels, _number(member.get("witness_bytes"))) for labels, member, _primary in every],
    )
    yield (
        "mysql_ha_witness_limit_bytes",
        "gauge",
        "The size at which that witness stops acknowledging.",
        [(labels, _number(member.get("witness_limit_bytes"))) for labels, member, _primary in every],
    )
    yield (
        "mysql_ha_witness_acknowledging",
        "gauge",
        "1 while a witness, or the sidecar witness of a replica, is registered and enabled to acknowledge.",
        [
            (labels, float(member.get("acknowledges") is True))
            for labels, member, primary in every
            if (member.get("witness") or member.get("sidecar")) and not primary and not member_status.is_out(member)
        ],
    )


def _replicas(rows: Sequence[severity.Row]) -> Iterator[tuple[Labels, member_status.Fields, member_status.Fields]]:
    for row in rows:
        for name, member in member_status.members(row.cluster):
            if name != row.cluster.get("primary") and member_status.is_reachable(member):
                yield (("cluster", row.name), ("member", name)), member, row.cluster


def _certificates(rows: Sequence[severity.Row], manager_host: str, https_expiry: Optional[float]) -> Family:
    found = [
        (row, host, name, at)
        for row in rows
        for host, member in member_status.members(row.cluster)
        for name, at in mapping(member.get("certificates")).items()
    ]
    found += [(row, manager_host, "manager", https_expiry) for row in rows]
    return (
        "mysql_ha_certificate_expiry_time_seconds",
        "gauge",
        "When the certificate of a server, its CA, a witness, a Router or the manager expires, since the epoch.",
        [
            ((*_cluster_labels(row), ("member", host), ("certificate", name)), _number(at))
            for row, host, name, at in found
        ],
    )


def _backups(rows: Sequence[severity.Row], now: float) -> Iterator[Family]:
    """Yield the backup metrics of the clusters that have a backup host configured."""
    known = [(row, backup_status.catalogue(row.cluster)) for row in rows if row.cluster.get("backups")]
    yield (
        "mysql_ha_backup_host_up",
        "gauge",
        "1 when the backup host responded to the last request.",
        [
            (_cluster_labels(row), float(not mapping(row.cluster["backups"]).get("trouble")))
            for row, _catalogue in known
        ],
    )
    yield (
        "mysql_ha_backup_known_time_seconds",
        "gauge",
        "When the backup catalogue was last received, since the epoch.",
        [(_cluster_labels(row), _number(mapping(row.cluster["backups"]).get("known_at"))) for row, _catalogue in known],
    )
    catalogues = [(row, catalogue) for row, catalogue in known if catalogue]
    yield (
        "mysql_ha_backup_promise",
        "gauge",
        "State of the PITR window (kept: covered, young: still filling, broken: not covered): 1 for the current one.",
        [
            ((("cluster", row.name), ("state", state)), float(mapping(catalogue.get("promise")).get("state") == state))
            for row, catalogue in catalogues
            for state in backup_status.STATES
        ],
    )
    for name, about, read in (
        (
            "mysql_ha_backup_last_full_time_seconds",
            "When the newest restorable full backup finished, since the epoch.",
            backup_status.last_full,
        ),
        (
            "mysql_ha_backup_last_restored_time_seconds",
            "When a full backup last passed restore verification, since the epoch.",
            backup_status.last_verified,
        ),
        (
            "mysql_ha_backup_missing_seconds",
            "Seconds in the PITR window that cannot be restored.",
            backup_status.missing_seconds,
        ),
    ):
        yield name, "gauge", about, [(_cluster_labels(row), read(catalogue)) for row, catalogue in catalogues]
    yield (
        "mysql_ha_backup_behind_seconds",
        "gauge",
        "Lag of the binlog archiver, plus the time for which the backup host has been unreachable.",
        [(_cluster_labels(row), backup_status.archiver_lag(row.cluster, now)) for row, _catalogue in catalogues],
    )
    copied = [(row, mapping(catalogue["offsite"])) for row, catalogue in catalogues if catalogue.get("offsite")]
    for name, about, key in (
        (
            "mysql_ha_backup_offsite_whole_time_seconds",
            "When the off-site copy was last complete, since the epoch.",
            "whole_at",
        ),
        (
            "mysql_ha_backup_offsite_through_time_seconds",
            "Latest point in time that the off-site copy alone can restore, since the epoch.",
            "through",
        ),
        ("mysql_ha_backup_offsite_behind_parts", "Files and full backups that are not off-site yet.", "behind"),
    ):
        yield name, "gauge", about, [(_cluster_labels(row), _number(offsite.get(key))) for row, offsite in copied]
    yield (
        "mysql_ha_backup_offsite_rpo_seconds",
        "gauge",
        "Age of the latest point in time that the off-site copy alone can restore; +Inf if there is none.",
        [(_cluster_labels(row), offsite_rpo.measured(row.cluster, now)) for row, _offsite in copied],
    )
    yield (
        "mysql_ha_backup_offsite_rpo_limit_seconds",
        "gauge",
        "The configured off-site RPO.",
        [(_cluster_labels(row), offsite_rpo.limit(row.cluster)) for row, _offsite in copied],
    )
    yield (
        "mysql_ha_backup_disk_free_ratio",
        "gauge",
        "Free share of the file system with the full backups.",
        [(_cluster_labels(row), _number(catalogue.get("free_disk_ratio"))) for row, catalogue in catalogues],
    )
    yield (
        "mysql_ha_backup_damaged_parts",
        "gauge",
        "Unreadable parts of the repository, and full backups with missing files.",
        [(_cluster_labels(row), float(backup_status.count_damaged(catalogue))) for row, catalogue in catalogues],
    )
    yield (
        "mysql_ha_backup_failed_restores",
        "gauge",
        "Full backups whose last restore verification failed.",
        [
            (_cluster_labels(row), float(len(backup_status.failed_verifications(catalogue))))
            for row, catalogue in catalogues
        ],
    )
    yield (
        "mysql_ha_backup_failed_schedules",
        "gauge",
        "Schedules whose last full backup failed.",
        [
            (_cluster_labels(row), float(len(backup_status.failed_schedules(catalogue))))
            for row, catalogue in catalogues
        ],
    )


def _recoveries(rows: Sequence[severity.Row], recoveries: Sequence[member_status.Fields]) -> Iterator[Family]:
    counted = {(row.name, outcome): 0 for row in rows for outcome in severity.OUTCOMES}
    for recovery in recoveries:
        if severity.is_maintenance(recovery) or recovery.get("withdrawal"):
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
    last = [(_cluster_labels(row), mapping(row.cluster.get("last_recovery"))) for row in rows]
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
        "1 until an operator acknowledges the last recovery.",
        [(labels, float(severity.is_unacknowledged(recovery))) for labels, recovery in last if recovery],
    )


# --- value conversion ------------------------------------------------------------------------------------------------
def _number(value: Any) -> Optional[float]:
    """Convert a number to float, and a boolean to 0 or 1."""
    return float(value) if isinstance(value, bool) else real(value)


def _thousandth(value: Any) -> Optional[float]:
    number = real(value)
    return None if number is None else number / 1000


def _cluster_labels(row: severity.Row) -> Labels:
    return (("cluster", row.name),)


def _one_hot(rows: Sequence[severity.Row], field: str, values: Sequence[str], otherwise: str) -> Iterator[Sample]:
    """Yield one sample for each value of the field; exactly one is 1. An unknown value counts as ``otherwise``."""
    for row in rows:
        given = row.cluster.get(field)
        holds = given if given in values else otherwise
        for value in values:
            yield (("cluster", row.name), (field, value)), float(value == holds)
