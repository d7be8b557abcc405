# SPDX-License-Identifier: BSD-2-Clause
"""The repair of a damaged schema ``lossless_ha``, and of appliers that a dump has stopped. It precedes convergence."""

from __future__ import annotations

import contextlib
import uuid
from typing import Callable, Iterator, Optional, Union

from ..binlog import remote_file, stream_protocol
from ..errors import HaError
from ..gtid import GtidSet
from ..refusal import Refusal
from ..server import binlog_listing, schema
from ..server.executed import read_executed
from ..server.session import Login, Session, Statement
from ..server.state import GIVEN_UP, ON, VERIFIED, WITHDRAWN, ServerState
from ..topology import schema_damage
from ..topology.observe import Members
from ..topology.schema_damage import Traces
from ..topology.schema_damage_queries import read_dump_transaction
from . import logged_terms, repoint, schema_repair_plan
from .effects import ExecutionOptions, StepExecutor
from .schema_repair_plan import LoggedTerms, RepairSchema, ResumeApplier
from .situation import DesiredState, Situation, account_of, apply_standby

_VERIFY = f"""UPDATE {schema.SCHEMA}.rejoin SET state = '{VERIFIED}', detail = 'a semi-sync replica at the repair'
    WHERE server_uuid IN %s AND state NOT IN {VERIFIED, WITHDRAWN, GIVEN_UP}"""


class SchemaRepair:
    def __init__(self, pool: Callable[[], Members], desired: DesiredState, options: ExecutionOptions) -> None:
        self._pool, self._desired, self._options = pool, desired, options
        self._within = options.statement
        self._logged: dict[str, LoggedTerms] = {}

    def plan(self, situation: Situation) -> Union[RepairSchema, Refusal, None]:
        """Return the repair or its refusal, if the schema needs one.

        The binlog is read at most once, and only on suspicion.

        :raises HaError: the damage is evident, and the binlog cannot be read.
        """
        primary = schema_damage.acting_primary(situation.observation)
        if primary is None or primary.name not in self._desired.names:
            return None
        traces = situation.facts_of(primary.name).traces
        is_evident = bool(schema_damage.of_record(situation.observation, {primary.name: traces}))
        # After restarts, only the binlog tells a dropped schema from an interrupted first deployment.
        is_evident |= primary.term is None and bool(primary.executed) and primary.super_read_only and traces != Traces()
        # A dump from the same primary leaves a plausible record, but in a newer table. So does OPTIMIZE TABLE.
        if not is_evident and not (primary.term and traces.is_newer_than(primary.term)):
            return None
        if primary.name not in self._logged:
            try:
                found = logged_terms.search(self._binlogs(primary), None if is_evident else traces.changed_at)
            except HaError:
                if is_evident:
                    raise
                return None
            self._logged[primary.name] = found
        logged = self._logged[primary.name]
        if not is_evident and primary.term and logged.damaged_at <= primary.term.written_at:
            return None
        return schema_repair_plan.decide(situation, apply_standby(self._desired, primary.name), primary, logged)

    def _binlogs(self, primary: ServerState) -> Iterator[logged_terms.Events]:
        pool, within = self._pool(), self._within
        member = pool.member(primary.name)
        login = Login(account_of(self._desired, primary), self._options.replication_password, ca=pool.login.ca)
        for name in reversed(binlog_listing.files(pool.session(primary.name), within=within)):
            session = Session.connect(
                member.name, member.host, primary.port_for(member, login.user), login, within=within
            )
            session.execute(stream_protocol.prepare(1.0), (str(uuid.uuid4()),) * 2, within=within)
            with contextlib.closing(session.take_socket()) as connection:
                connection.settimeout(self._options.stall)
                yield remote_file.read_events(connection, name)

    def write(self, step: RepairSchema, situation: Situation, still_locked: Callable[[], None]) -> None:
        """Execute the repair. The records come last and in one transaction, so an interrupted one is repeated."""
        pool, within, row = self._pool(), self._within, step.rows[-1]
        session, state = pool.session(step.name), situation.observation.states[step.name]
        still_locked()
        if state.super_read_only:
            session.execute("SET GLOBAL super_read_only = OFF", within=within)
        lacks_row = state.term and all(each.server_uuid != state.server_uuid for each in state.heartbeats)
        if lacks_row or "heartbeat" in situation.facts_of(step.name).traces.missing_tables:
            # After a drop or a load without logging, the replicas would reject the new row as a duplicate.
            session.execute(f"DROP TABLE IF EXISTS {schema.SCHEMA}.heartbeat", within=within)
        schema.create(session, within=within)
        executor = StepExecutor(pool, self._desired, self._options)
        executor.lock_out(session, step.accounts)
        statements = [*self._lost_rows(step.history_from)] if step.history_from else []
        statements.append((_VERIFY, ([row.primary_uuid, *(m.server_uuid for m in row.acknowledgers)],)))
        statements += [schema.insert_term(each) for each in step.rows[:-1]]
        still_locked()
        if row.written_at:
            session.execute("SET SESSION timestamp = %s", (int(row.written_at),), within=within)
        schema.write_term(session, row, within=within, after=statements)
        session.execute("SET SESSION timestamp = DEFAULT", within=within)

    def _lost_rows(self, name: str) -> Iterator[Statement]:
        """Yield the statements that copy the history from a replica that has not applied the damage."""
        for table in (f"{schema.SCHEMA}.term", f"{schema.SCHEMA}.rejoin"):
            select = f"SELECT UNIX_TIMESTAMP(written_at) AS epoch, t.* FROM {table} t"
            for row in schema.query_if_exists(self._pool().session(name), select, within=self._within) or ():
                del row["written_at"]
                epoch = row.pop("epoch")
                values = f"({', '.join(row)}, written_at) VALUES ({'%s, ' * len(row)}FROM_UNIXTIME(%s))"
                yield f"REPLACE INTO {table} {values}", (*row.values(), epoch)

    def plan_appliers(self, situation: Situation, repair: Optional[RepairSchema]) -> list[ResumeApplier]:
        """Return the stopped appliers, and after a repair all those that must pass the damage before convergence."""
        term = repair.rows[-1] if repair else situation.term
        return [
            ResumeApplier(name, state.server_uuid)
            for name, state in situation.observation.database_servers.items()
            if name in self._desired.names - self._desired.rebuild and state.applier and term
            if situation.facts_of(name).traces.stopped_at
            or (repair and state.server_uuid in {m.server_uuid for m in term.acknowledgers})
        ]

    def resume(self, step: ResumeApplier, situation: Situation) -> None:
        """Apply the relay log. The skipped statements concern only a table that each applier keeps for itself."""
        pool, within, state = self._pool(), self._within, situation.observation.states[step.name]
        session, source = pool.session(step.name), situation.observation.by_uuid(state.source_uuid)
        repoint.require_same_read_only_server(session, step.server_uuid, within=within)
        wanted = state.stored
        if source and state.receiver and state.receiver.state == ON:
            wanted = read_executed(pool.session(source.name), within=within)
        skipped = [""]
        while True:
            gtid = read_dump_transaction(session, within=within)
            if gtid:
                for statement in (f"SET gtid_next = '{gtid}'", "BEGIN", "COMMIT", "SET gtid_next = AUTOMATIC"):
                    session.execute(statement, within=within)
                skipped.append(gtid)
                if state.applier and state.applier.delay:
                    wanted = _soon_after(gtid) & state.stored
            repoint.start_applier(session, within=within)
            try:
                repoint.wait_executed(session, wanted, within=within, stall=self._options.stall)
                return
            except HaError as error:
                if error.code != "applier_broken":
                    raise
                if read_dump_transaction(session, within=within) in skipped:
                    return  # another error, which convergence reports


def _soon_after(gtid: str) -> GtidSet:
    """Return GTIDs that include the dump's other statements on that table. A delayed replica cannot apply many more."""
    return GtidSet.parse(f"{gtid}-{int(gtid.rpartition(':')[2]) + 10}")
