# SPDX-License-Identifier: BSD-2-Clause
"""The source of the binlog: find the primary, read its binlog state, and open the stream.

There are two engines: ``native.Native`` and ``client.Client``.
"""

from __future__ import annotations

import abc
import dataclasses
import functools
from typing import Any, Callable, Mapping, Optional, Protocol, Sequence, Union

from ...errors import HaError
from ...gtid import GtidSet
from ...mysql_errors import ER
from ...server import binlog_listing, schema, skipped_transactions
from ...server.applier_errors import FAILED_TRANSACTIONS
from ...server.pool import in_parallel
from ...server.read import IN_QUORUM
from ...server.session import ConnectFailed, Row, StatementFailed
from ...server.state import LOGIN_FAILED, MIGRATION_CHANNEL, NOT_SUPPORTED, TLS_FAILED, Member
from ..unappliable import Reading
from .admission import NEXT_STEP, Admission
from .plan import LogFile, Source

WITHIN = 5.0
"""Statement timeout in seconds."""
HEARTBEAT = 1.0
"""Heartbeat period of an idle source in seconds."""
_FACTS = (
    "SELECT @@GLOBAL.server_uuid AS uuid, @@GLOBAL.gtid_mode AS gtid_mode, @@GLOBAL.gtid_executed AS executed,"
    " @@GLOBAL.gtid_purged AS purged, @@GLOBAL.log_bin AS log_bin"
)
_GROUP_TABLES = (
    "SELECT TABLE_NAME FROM information_schema.TABLES WHERE TABLE_SCHEMA = 'performance_schema'"
    " AND TABLE_NAME IN ('replication_group_members', 'replication_connection_status')"
)
_GROUP = (
    f"SELECT ({IN_QUORUM}) AS in_quorum, RECEIVED_TRANSACTION_SET AS received"
    " FROM performance_schema.replication_connection_status WHERE CHANNEL_NAME = 'group_replication_applier'"
)
_MIGRATES = (
    "SELECT CHANNEL_NAME FROM performance_schema.replication_connection_status"
    f" WHERE CHANNEL_NAME = '{MIGRATION_CHANNEL}' AND SERVICE_STATE = 'ON'"
)
_APPLIERS = {
    "replication_applier_status_by_worker": FAILED_TRANSACTIONS,
    "skipped_transaction": f"SELECT gtid, committed_at AS at FROM {skipped_transactions.TABLE}",
    "unappliable_transaction": f"SELECT gtid, committed_at AS at FROM {schema.UNAPPLIABLE_TABLE}",
}
"""The queries for the failed, the skipped and the unappliable transactions, by their table."""
_VISIBLE = (
    "SELECT TABLE_NAME AS name FROM information_schema.TABLES"
    f" WHERE TABLE_SCHEMA IN ('performance_schema', '{schema.SCHEMA}')"
)
_NEEDS_OPERATOR = (LOGIN_FAILED, NOT_SUPPORTED, TLS_FAILED)
"""These failures do not clear up without an operator."""
_DENIED = ER.TABLEACCESS_DENIED
"""An account without privileges gets this error even for a table that does not exist."""
_WRITABLE = "SELECT @@GLOBAL.server_uuid AS uuid, @@GLOBAL.super_read_only = 0 AND @@GLOBAL.read_only = 0 AS writable"


@dataclasses.dataclass(frozen=True)
class _Role:
    server_uuid: str
    writable: bool
    revision: int = 0
    primary: str = ""
    in_group: bool = False
    in_quorum: bool = False
    migrates: bool = False


Connect = Callable[[Member], "Connection"]
"""Raises ``ConnectFailed``, or another ``HaError`` if this host lacks something."""


def find_primary(
    members: Sequence[Member], connect: Connect, current: str = "", admission: Optional[Admission] = None
) -> Member:
    """Return the primary: the one a group elected, or the newest membership record names, or the only writable server.

    :param current: preferred if a group has several primaries.
    :param admission: servers that it rejects are ignored, and so are their membership records.
    :raises HaError: ``primary_unknown``: there is no single primary, or it is unreachable; ``timeline_foreign``: the
        same, and a server is not on the current timeline; and the errors of ``connect`` about this host.
    """
    roles: dict[str, _Role] = {}
    unreachable: list[str] = []
    rejected: list[str] = []
    next_step = "No action is needed on this host: archiving resumes when a primary is reachable."
    probes = {member.name: functools.partial(_read_role, member, connect, admission) for member in members}
    for name, outcome in in_parallel(probes, within=WITHIN).items():
        if isinstance(outcome, _Role):
            roles[name] = outcome
        elif isinstance(outcome, str):
            rejected.append(outcome)
        elif outcome is None or isinstance(outcome, (ConnectFailed, StatementFailed)):
            unreachable.append(outcome.message if outcome else f"{name}: no response within {WITHIN:g} s")
            if isinstance(outcome, ConnectFailed) and outcome.kind in _NEEDS_OPERATOR:
                next_step = outcome.next_step
        else:
            raise outcome
    primaries = _primaries(roles, current)
    if rejected and not primaries:
        raise foreign_source("; ".join(["no primary of the current timeline is reachable", *rejected, *unreachable]))
    if len(primaries) != 1:
        listed = ", ".join(sorted(primaries)) or "none"
        raise HaError(
            "primary_unknown",
            "; ".join(
                [f"cannot determine the primary (primaries among the reachable servers: {listed})", *unreachable]
            ),
            evidence={"answer": sorted(roles), "primary": sorted(primaries)},
            next_step=next_step,
        )
    return next(member for member in members if member.name == primaries[0])


def _primaries(roles: Mapping[str, _Role], current: str) -> list[str]:
    elected = sorted(name for name, each in roles.items() if each.in_quorum and each.writable)
    if elected:
        return [current if current in elected else elected[0]]
    # A group member that was not elected is not the primary, whatever a membership record from before the group says.
    others = {name: each for name, each in roles.items() if not each.in_group}
    newest = max(roles.values(), key=lambda each: each.revision, default=None)
    if newest and newest.revision:
        return [name for name, each in others.items() if each.server_uuid == newest.primary]
    # Until the cutover of a migration, every member logs all transactions of its source.
    migrating = sorted(
        (name for name, each in others.items() if each.migrates), key=lambda name: (name != current, name)
    )
    return [name for name, each in others.items() if each.writable] or migrating[:1]


def foreign_source(why: str) -> HaError:
    return HaError("timeline_foreign", why, next_step=NEXT_STEP)


def _read_role(member: Member, connect: Connect, admission: Optional[Admission]) -> Union[_Role, str]:
    """Return a server's role, or why it is not on the current timeline.

    :raises HaError:
    """
    connection = connect(member)
    try:
        objection = connection.objection(admission) if admission and admission.timeline > 1 else ""
        return objection or connection.role()
    finally:
        connection.close()


class SqlSession(Protocol):
    """The part of ``Session`` that the archiver uses."""

    @property
    def version(self) -> str: ...

    def query(self, sql: str, values: Sequence[Any] = (), *, within: float) -> list[Row]: ...

    def one(self, sql: str, values: Sequence[Any] = (), *, within: float) -> Row: ...

    def close(self) -> None: ...


class PacketReader(Protocol):
    """A source of replication protocol packets, such as a socket."""

    def settimeout(self, value: Optional[float], /) -> None: ...

    def recv_into(self, buffer: memoryview, /) -> int: ...

    def close(self) -> None: ...


class Connection(abc.ABC):
    """A connection to one server, through either engine."""

    silence = 4.0
    """Seconds without data after which the connection counts as dead."""

    def __init__(self, member: Member, session: SqlSession) -> None:
        self.member = member
        self._session = session

    def role(self) -> _Role:
        """Read what determines whether this server is the primary.

        :raises HaError: a statement failed.
        """
        row = self._session.one(_WRITABLE, within=WITHIN)
        group, migrates, term = self._channel(_GROUP), bool(self._channel(_MIGRATES)), self._term()
        return _Role(
            str(row["uuid"]),
            bool(int(row["writable"])),
            int(term.get("revision", 0)),
            str(term.get("primary_uuid", "")),
            in_group=bool(group),
            in_quorum=bool(int(group.get("in_quorum", 0))),
            migrates=migrates,
        )

    def objection(self, admission: Admission) -> str:
        """Return why this server is not on the current timeline; empty if it is.

        :raises HaError: a statement failed.
        """
        facts = self._session.one(_FACTS, within=WITHIN)
        return admission.objection(self.member.name, str(facts["uuid"]), GtidSet.parse(str(facts["executed"])))

    def appliers(self) -> Reading:
        """Read the transactions at which an applier has stopped, and those that are recorded as unappliable.

        :raises HaError: a statement failed.
        """
        visible = {row["name"] for row in self._session.query(_VISIBLE, within=WITHIN)}
        answers = (
            self._session.query(sql, within=WITHIN) if name in visible else () for name, sql in _APPLIERS.items()
        )
        failed, skipped, of_group = ({str(row["gtid"]): float(row["at"]) for row in rows} for rows in answers)
        executed = GtidSet.parse(str(self._session.one(_FACTS, within=WITHIN)["executed"]))
        return Reading(executed, failed, {**skipped, **of_group})

    def _channel(self, query: str) -> Row:
        """Read the state of a channel; empty if there is none, or if the account may not see it."""
        granted = len(self._session.query(_GROUP_TABLES, within=WITHIN)) == 2
        return self._session.one(query, within=WITHIN) if granted else {}

    def _term(self) -> Row:
        """Read the membership record. This must be the session's last statement: ``mysql`` exits on an error."""
        try:
            return self._session.one(schema.SELECT_TERM, within=WITHIN)
        except StatementFailed as error:
            if error.errno not in (ER.TABLE_MISSING | {_DENIED}):
                raise
            return {}

    def source(self) -> Source:
        """Read the server's binlog files and GTID sets.

        :raises HaError: a statement failed.
        """
        facts = self._session.one(_FACTS, within=WITHIN)
        files: Sequence[Mapping[str, object]] = []
        if int(facts["log_bin"]):
            files = binlog_listing.readable(self._session.query("SHOW BINARY LOGS", within=WITHIN * 4))
        return Source(
            self.member.name,
            str(facts["uuid"]),
            self._session.version,
            str(facts["gtid_mode"]),
            GtidSet.parse(str(facts["executed"])),
            tuple(
                LogFile(str(row["Log_name"]), int(str(row["File_size"])), row.get("Encrypted") == "Yes")
                for row in files
            ),
            GtidSet.parse(str(facts["purged"] or "")),
            GtidSet.parse(str(self._channel(_GROUP).get("received") or "")),
        )

    def previous(self, file: str) -> GtidSet:
        """Return the Previous_gtids of a binlog file.

        :raises HaError: a statement failed.
        """
        for row in self._session.query("SHOW BINLOG EVENTS IN %s LIMIT 2", (file,), within=WITHIN * 4):
            if str(row["Event_type"]) == "Previous_gtids":
                return GtidSet.parse(str(row["Info"]))
        raise HaError("binlog_event_malformed", f"{self.member.name}: {file} has no Previous_gtids event")

    @abc.abstractmethod
    def stream(self, file: str, position: int, has: Callable[[], GtidSet]) -> PacketReader:
        """Request the binlog, and return the packet source for ``Copier``.

        :param has: returns the archived transactions.
        :raises HaError: the server refuses to send it.
        """

    def close(self) -> None:
        self._session.close()
