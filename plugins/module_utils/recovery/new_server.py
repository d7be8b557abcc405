# SPDX-License-Identifier: BSD-2-Clause
"""Make a wiped server a member of the restored cluster: clone it, and on the first primary begin the new term."""

from __future__ import annotations

import contextlib
import dataclasses
from typing import Any, Callable, Optional, Sequence

from ..clone import copy
from ..clone.facts import read_clone_facts
from ..clone.plan import MARGIN, SPARE
from ..errors import HaError, defect
from ..group import metadata
from ..refusal import Reason, Refusal
from ..server import scheduled_events, schema
from ..server.account_change import without_binlog
from ..server.executed import read_executed
from ..server.read import read_state
from ..server.session import CloneLogin, Login, Session
from ..server.state import Member, ServerState, TermRow
from ..services.fault_points import reach
from ..topology import standby
from ..topology.proof import UNPROVEN
from ..units import format_size
from . import plan
from .local_host import WITHIN, LocalHost, inspect
from .model import Checkpoint

_CLONE_WITHIN = 7 * 86_400.0
_RESTART_WITHIN = 3600.0


@dataclasses.dataclass(frozen=True)
class Donor:
    """A clone donor: the restored backup, or a member that was cloned from it."""

    name: str
    host: str
    port: int
    login: CloneLogin


def clone(
    local: LocalHost, checkpoint: Checkpoint, donor: Donor, throttle: copy.Throttle, on_progress: Callable[[str], None]
) -> dict[str, Any]:
    """Clone the donor into this server, unless it already has exactly the restored transactions.

    :raises HaError: the server cannot hold the data; ``clone_incomplete``; the errors of ``clone.copy``.
    """
    host = inspect(local)
    if host.run_id != checkpoint.run_id:
        raise defect(f"{local.name} was not wiped by this restore")
    cloned = not host.gtids or host.transactions != checkpoint.base
    session = local.connect()
    begun = copy.PreparedClone(donor.name, held=str(checkpoint.base))
    if cloned:
        restored = checkpoint.restored
        reasons = [*plan.incompatibilities(host, restored["version"], restored["variables"])]
        free = read_clone_facts(session, "", within=WITHIN).free
        reasons += _space_reasons(local, int(restored["bytes"]), free)
        if reasons:
            raise Refusal.of(reasons).as_error()
        session = _run_clone(local, session, host.server_uuid, donor, throttle, on_progress)
    with contextlib.closing(session):
        copy.finish(session, begun, within=WITHIN)
        more = read_executed(session, within=WITHIN) - checkpoint.base
    if more:
        raise HaError(
            "clone_incomplete",
            f"{local.name} has transactions that were not restored: {more}",
            evidence={"member": local.name, "more": str(more)},
            next_step=f"Something wrote to {donor.name}. Stop it, and run the playbook again.",
        )
    return {"cloned": cloned, "host": dataclasses.asdict(host)}


def _space_reasons(local: LocalHost, data: int, free: Optional[int]) -> list[Reason]:
    needed = int(data * (1 + MARGIN)) + SPARE
    if free is None or free >= needed:
        return []
    message = f"{local.name} has {format_size(free)} free in {local.datadir}, and the data needs {format_size(needed)}"
    return [Reason("disk_space_short", message, {"free": free, "needed": needed}, "Enlarge that file system.")]


def _run_clone(
    local: LocalHost,
    session: Session,
    server_uuid: str,
    donor: Donor,
    throttle: copy.Throttle,
    on_progress: Callable[[str], None],
) -> Session:
    """Run the clone, and return a connection to the restarted server."""
    address, login = (donor.host, donor.port), Login(donor.login.user, donor.login.password, ca=donor.login.ca)
    with contextlib.closing(Session.connect(donor.name, *address, login, within=WITHIN)) as source:
        begun = copy.prepare(session, server_uuid, source, address, donor.login, throttle=throttle, within=WITHIN)
    statement = copy.from_donor(session, address, donor.login, within=_CLONE_WITHIN).start()
    reach("recovery:cloning")
    restarted = copy.follow(
        local.name,
        begun,
        local.connect,
        statement=statement,
        statement_within=WITHIN,
        clone_within=_CLONE_WITHIN,
        restart_within=_RESTART_WITHIN,
        report_progress=lambda line, _progress: on_progress(line),
    )
    if isinstance(restarted, copy.PreparedClone):
        raise defect("monitoring of a clone paused although it was to run to completion")
    return restarted


@dataclasses.dataclass(frozen=True)
class Layout:
    """The new cluster. ``group``: an InnoDB Cluster, which needs a membership record only to replace an old one."""

    members: Sequence[Member]
    k: int
    acknowledgement: str
    group: bool


def register(local: LocalHost, checkpoint: Checkpoint, layout: Layout) -> bool:
    """Commit the first transactions of the new timeline on its primary. Return whether anything was done.

    They are in the binlog, so that a backup from before the restore can be rolled forward through them. Semi-sync is
    not enabled yet, and nothing can be lost: every member has the same data, and applications cannot write.
    """
    with local.session() as session:
        state = read_state(session, within=WITHIN)
        if state.server_uuid != checkpoint.members[local.name] or not checkpoint.base <= state.executed:
            raise HaError(
                "restore_superseded",
                f"{local.name} has lost the data that this restore gave it",
                evidence={"member": local.name},
                next_step=f"Start over with -e mysql_ha_restore_again={checkpoint.run_id}.",
            )
        if state.term is not None and any(each.server_uuid == state.server_uuid for each in state.term.members):
            return False
        # This opens the server for administrators only, and closes it again.
        with without_binlog(
            session, Login("root", unix_socket=local.socket), follows=False, read_only=True, within=WITHIN
        ):
            session.execute("SET SESSION sql_log_bin = 1", within=WITHIN)
            for account in checkpoint.restored["obsolete_accounts"]:
                session.execute(f"DROP USER IF EXISTS {account}", within=WITHIN)
            metadata.drop(session, within=WITHIN)
            reach("recovery:registering")
            if state.term is not None or not layout.group:
                schema.create(session, within=WITHIN)
                schema.write_term(session, first_record(checkpoint, layout, state), within=WITHIN)
    return True


def first_record(checkpoint: Checkpoint, layout: Layout, primary: ServerState) -> TermRow:
    """Return the first membership record of the restored cluster.

    It is ``unproven``, so that no surviving server treats the transactions that it alone has as unacknowledged.
    """
    restored = primary.term or TermRow(0, 0, "", (), 0)
    timelines = max(checkpoint.timeline - int(checkpoint.restored["timeline"]), 0)
    members = tuple(
        dataclasses.replace(each, server_uuid=checkpoint.members[each.name], read_replica=not each.acknowledges)
        for each in standby.with_roles(layout.members, primary.name)
        if each.name in checkpoint.members
    )
    return TermRow(
        revision=plan.first_number(restored.revision, checkpoint.revision, timelines),
        term=plan.first_number(restored.term, checkpoint.term, timelines),
        primary_uuid=primary.server_uuid,
        members=members,
        k=layout.k,
        acknowledgement=layout.acknowledgement,
        no_tx_base=primary.semi_sync.no_tx,
        proof=UNPROVEN,
        run_id=checkpoint.run_id,
        reason=f"restored from {checkpoint.restored['backup']} as of {checkpoint.restored['moment']}",
        inherited=str(checkpoint.base),
    )


def enable_events(local: LocalHost, disabled: Sequence[Sequence[str]] = ()) -> tuple[list[str], list[str]]:
    """Enable the scheduled events except those in ``disabled``, if the server is writable.

    :returns: the same as ``scheduled_events.enable``.
    """
    with local.session() as session:
        if not read_state(session, within=WITHIN).writable:
            return [], []
        _changed, failures = scheduled_events.keep_disabled(session, disabled, within=WITHIN)
        return ([], failures) if failures else scheduled_events.enable(session, within=WITHIN)
