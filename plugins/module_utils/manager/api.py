# SPDX-License-Identifier: BSD-2-Clause
"""The interface between the manager and its UI (HTTP, CLI, page), and the shapes of its responses.

The UI uses only ``Api``: it holds no state and makes no decisions. Responses are JSON-serializable mappings. Times are
seconds since the epoch, durations are in seconds unless a key ends in ``_ms``, and unknown values are ``None``.

``status()``::

    manager   {version, host, pid, started_at, now, dry_run, clusters, members, tick_s,
               tick_late_s (how late the last poll ended),
               tick_duration_s (from its queries to the last response or the deadline), cpu_s (of this process)}
    clusters  {name: {
        verdict      healthy | dead | dead_or_isolated | controller_cut | replication_cut | disk_full
                     | writes_stalled | degraded | unknown
        reasons      [sentence]                 the reasons for the verdict
        since        when this verdict began
        action       none | waiting | acting | held (blocked)      the manager's response
        held_by      [sentence]                 what blocks automatic action (pause, maintenance, cooldown, ...)
        primary, primary_uuid, term, n, k
        semi_sync_clients        connected semi-sync replicas, as the primary reports; None if it is unreachable
        heartbeat_age_s          age of the newest heartbeat row on any member: by that server's clock at the time of
                                 its response (the primary's if available), and by the manager's clock since then
        paused       {by, reason, at, until} or None
        maintenance  {reason, from, until} or None
        writes       {state (open|unsafe: commits wait for too few acknowledgements|waiting: commits are blocked|
                      closed: no server is writable|unknown), since, wake_at (when it becomes CRITICAL if it lasts, or
                      None), large_transaction (the transaction that blocks all commits, or ""),
                      unreachable [sentence] (closed, because clients do not get to the primary),
                      stall: None, or {kind (commit|routing|connections|proxies|crawl), cause, since, held_by (the
                      evidence against a move, or ""), limit_s (None if moves are off)}}
        failover     whether a failover would succeed if the primary failed now: {possible (None: not known yet),
                      obstacles [sentence], held_by [sentence] (why it would not be automatic),
                      risks [sentence] (problems that do not block it),
                      looked_at (time of the last full check, or None),
                      expected_s (the write outage after a crash), backlog_s (the backlog's part of that),
                      max_lag_s (the limit for backlog_s; None if it is off), exceeded_since}
        commit_delay_s           what the primary adds to each commit, normally for flow control
        heard_by     [names] semi-sync replicas that receive from a primary that the manager cannot reach, or None
        cooldown_until
        members      {name: {address, zone, city, role (primary|replica|none), answer (ok|refused|timed_out|...),
                      answered_at, writable, receiver (ON|CONNECTING|OFF|""), source, lag_s, message,
                      backlog_s (what a semi-sync replica needs to apply its backlog),
                      acknowledges (registered and enabled as a semi-sync replica; None if primary or unreachable),
                      read_replica (configured as asynchronous), replication_delay_s (lag_s is the lag beyond it),
                      never_promote, errant (its errant transactions at the last full check, or ""),
                      unreplicated (the number of transactions that it lacks and the primary cannot send, or None),
                      witness (it is one), sidecar (it has one), witness_bytes and witness_limit_bytes (or None),
                      certificates ({server|CA|sidecar|witness NAME|Router HOST: expiry}), free_disk_ratio,
                      conntrack_ratio, damage (a clause for each finding), pages_checked_at (or None),
                      out_of_service (why an operator took it out of service, or ""),
                      stuck (why it receives nothing although it is connected, or ""),
                      applier_stopped (its applier does not run, whatever its receiver does),
                      failed_transaction (the GTID at which it has stopped, with the table and the error, or ""),
                      applies_nothing_s (for how long it has been receiving without applying, or None),
                      loose_since (since when it has been reachable but not connected to the primary),
                      returning (an old primary or a new member that is yet to be registered as a semi-sync replica),
                      doing (what its host's services are doing, or why they have given up, or "")}}
        backups      None if no backup host is configured, or {asked_at, known_at (when the catalogue was received),
                     trouble (why the last request failed, or ""), catalogue (the backup host's response: ``as_json``
                     of ``backup/catalogue.py``; None: none yet)}
        layout       the options of ``mysql_layout_info``, for ``mysql-ha layout``; acknowledgements is the configured
                     k, or 0
        schema_damage   [str] how a dump or a statement has damaged the schema lossless_ha, or stopped the appliers
        standby       None, or {city, members, rpo_s (None if unknown), moving (both cities acknowledge)}
        withdrawn_proofs  [{member, server_uuid, old_term, run_id, gtids, archive, evidence, given_up, message,
                     next_step, at}] failovers that lost acknowledged transactions, until an operator gives those up
        advice       None until it is known, or {text, outage, steps [{action, why, instruction, members, variables,
                     cost, unit, automatic, command, text}], otherwise (a step, or None)}: see ``advice/steps.py``
        last_recovery   an entry of recoveries(), or None; a member operation appears only while it runs
        updated_at }}

An InnoDB Cluster has the keys that apply to it, plus ``group`` {status (as MySQL Shell reports it), tolerates (the
member failures it can still tolerate), heartbeat (the newest sequence number), shell (all of
``cluster.status()``)}; each member has ``group_state`` and ``disk_full``. Its elections are recoveries that also have
``{election: true, new_primary_uuid}``, and no ``term`` or ``zero_loss``.

``recoveries()``: newest first::

    {id, cluster, at, ended_at, trigger (automatic|switchover|failover|maintenance|forced), verdict, reasons,
     outcome (running|promoted|refused|failed|yielded|superseded|would_act|done), old_primary, new_primary, term,
     zero_loss, run_id, outage_ms, phases [{name, start_ms, duration_ms}], refusal [sentence], next_step, journal,
     hooks [{name, when, ok, message, duration_ms}], acknowledged {by, at} or None}

A member operation (``maintenance``) ends as done, refused or failed, never moves the primary, and also has
``{member, operation (take_out|bring_back|repoint|start|stop), by, reason, changed, plan [sentence],
survives [sentence], notes [sentence]}``.

A withdrawn proof changes the failover's ``zero_loss`` to ``withdrawn``, and adds an entry with the trigger
``withdrawal``, the outcome ``withdrawn``, the failover's ``run_id``, and ``withdrawal`` as in ``withdrawn_proofs``.
"""

from __future__ import annotations

from typing import Any, Mapping, Optional, Protocol, Sequence


class Api(Protocol):
    """The manager's API. Any method may raise ``HaError``: ``unknown_cluster``, ``unknown_recovery`` or as noted."""

    def status(self) -> Mapping[str, Any]: ...

    def throttle(self, cluster: str) -> Mapping[str, Any]:
        """Return whether a batch job may write, in freno's shape: {StatusCode, Message, Value, Threshold}."""

    def recoveries(self, cluster: str = "", limit: int = 100) -> Sequence[Mapping[str, Any]]: ...

    def pause(self, cluster: str, by: str, reason: str, until: Optional[float]) -> Mapping[str, Any]:
        """Pause automatic actions until resumed, or until the given time. An empty name means all clusters."""

    def resume(self, cluster: str, by: str) -> Mapping[str, Any]: ...

    def acknowledge(self, recovery: str, by: str) -> Mapping[str, Any]:
        """Record that an operator has reviewed a recovery, which ends its cooldown."""

    def switchover(self, cluster: str, to: str, by: str, long_writers: str = "") -> Mapping[str, Any]:
        """Run a planned switchover to ``to`` (a member, or auto) and return its entry of ``recoveries()``.

        :param long_writers: refuse, wait or end; empty for the default.
        :raises HaError: the refusal of the failover procedure, with its evidence and next step.
        """

    def failover(self, cluster: str, to: str, by: str) -> Mapping[str, Any]:
        """Like ``switchover``, but run an emergency failover, even if the primary is alive."""

    def maintain(self, cluster: str, member: str, operation: str, by: str, reason: str) -> Mapping[str, Any]:
        """Run an operation on one member and return its entry of ``recoveries()``.

        :raises HaError: ``unknown_member``, or the refusal with all reasons, evidence and next step.
        """

    def explain(self, cluster: str) -> Mapping[str, Any]:
        """Return what the manager would do if the primary failed now, and what would prevent it.

        The shape: {cluster, verdict, reasons, would (sentence), expected_s, plan [sentence], obstacles [{code, message,
        next_step}], durability [sentence]}.
        """
