# SPDX-License-Identifier: BSD-2-Clause
"""Read the staged and the live state of a selection on the primary, and check what an action would break."""

from __future__ import annotations

import functools
from typing import Collection, Iterator, Optional, Sequence

from ...binlog.statement_names import TableName
from ...refusal import Reason
from ..object_names import shown
from ..table import facts, orphans, policy
from ..table.definition import Facts, ForeignKey, quote_table
from ..table.merge import keys_are_free
from . import catalog, notes, plan
from .plan import ObjectPlan, TablePlan
from .snapshot import VIEW, SelectionSnapshot, StoredObject
from .staging import CHECKS, Staging

_VIEWS = "SELECT TABLE_NAME AS name FROM information_schema.VIEWS WHERE TABLE_SCHEMA = %s"
_ACCOUNTS = "SELECT CONCAT(User, '@', Host) AS name FROM mysql.user"


class Survey:
    """A view of the primary at one moment. Create a new one after changing tables."""

    def __init__(self, primary: Staging, snapshot: SelectionSnapshot) -> None:
        self.primary = primary
        self.snapshot = snapshot
        self.names = snapshot.names
        self._snapshots = {each.named: each for each in snapshot.tables}
        self._plans: dict[TableName, Optional[TablePlan]] = {}

    def table(self, named: TableName) -> Optional[TablePlan]:
        """Return a table's plan; None if it is not staged, because it went live or the operator dropped it."""
        if named not in self._plans:
            self._plans[named] = self._read(named) if named in self._snapshots else None
        return self._plans[named]

    def _read(self, named: TableName) -> Optional[TablePlan]:
        primary = self.primary
        staged = primary.read(self.names.staged(named))
        if staged is None:
            return None
        children = facts.children(primary.session, named, within=primary.within)
        return TablePlan(self._snapshots[named], staged, primary.read(named), children)

    def tables(self, names: Optional[Sequence[TableName]] = None) -> list[TablePlan]:
        """Return the plans of the staged tables, by default of all."""
        return [each for each in map(self.table, self._snapshots if names is None else names) if each is not None]

    @functools.cached_property
    def live_tables(self) -> set[TableName]:
        return {table for schema in self.primary.selection.schemas for table in self.primary.tables(schema)}

    @functools.cached_property
    def objects(self) -> ObjectPlan:
        primary = self.primary
        schemas = primary.selection.schemas if primary.selection.whole else ()
        live = catalog.objects(primary.session, schemas, within=primary.within)
        return plan.compare_objects(self.snapshot.objects, live)

    def live_collation(self, schema: str) -> str:
        """Return the schema's collation; empty if it does not exist."""
        found = catalog.options(self.primary.session, schema, within=self.primary.within)
        return found.collation if found else ""

    def missing_definers(self) -> list[str]:
        """Return the definers of the restore point that no longer exist."""
        accounts = {str(row["name"]) for row in self.primary.session.query(_ACCOUNTS, within=self.primary.within)}
        definers = {trigger.definer for table in self.snapshot.tables for trigger in table.triggers}
        return sorted(definers.union(each.definer for each in self.snapshot.objects) - accounts)

    # --- reasons to refuse -------------------------------------------------------------------------------------------
    def swap_refusals(self) -> list[Reason]:
        tables = self.tables()
        found = [*plan.swap_refusals(tables), *self._name_refusals(tables, self.objects.to_create(replace=True))]
        return [*found, *self.publish_orphans(tables)]

    def merge_refusals(self, tables: Sequence[TablePlan], *, fire_triggers: bool) -> list[Reason]:
        """Return the reasons to refuse a merge. ``tables``: those that are missing or lack rows."""
        missing = [each for each in tables if each.live is None]
        found = [
            *plan.merge_refusals(tables, fire_triggers=fire_triggers),
            *self._name_refusals(missing, self.objects.to_create(replace=False)),
        ]
        coming = {each.named for each in tables}
        found += self.publish_orphans(missing, coming)
        for table in tables:
            if table.live is not None and policy.same_key(table.live.layout, table.staged.layout):
                found += self._orphans(table, table.merge_keys, (), coming, lacking_in=table.live)
        return found

    def cycle_refusals(self, tables: Sequence[TablePlan]) -> Iterator[Reason]:
        """Yield the reasons not to merge these tables without foreign key checks: any row that would be skipped."""
        cycle = {each.named for each in tables}
        for table in tables:
            if table.live is None:
                continue
            yield from self._orphans(table, table.merge_keys, (), cycle, lacking_in=table.live)
            conditions = [
                orphans.is_lacking(table.staged, table.live),
                f"NOT ({keys_are_free(table.live, table.staged)})",
            ]
            blocked = orphans.count_where(self.primary, table.staged, conditions)
            if blocked:
                yield Reason(
                    "recover_rows_orphaned",
                    f"{blocked} missing rows of {shown(table.named)} cannot be inserted, because other rows now have"
                    " their unique keys, and rows in a cycle of foreign keys may need them",
                    {"parent": shown(table.named), "rows": blocked},
                    f"UPDATE or DELETE these rows in {quote_table(table.staged.named)}, or swap.",
                )

    def publish_orphans(self, tables: Sequence[TablePlan], coming: Collection[TableName] = ()) -> Iterator[Reason]:
        """Yield a reason for each foreign key that would be violated if these tables went live.

        :param coming: live tables into which the staged rows are still to be merged.
        """
        going = {each.named for each in tables}
        for table in tables:
            yield from self._orphans(table, table.key_source.foreign_keys, going, coming)
            if table.live is None:
                yield from self._adopted_orphans(table, going)

    def _orphans(
        self,
        table: TablePlan,
        keys: Sequence[ForeignKey],
        going: Collection[TableName],
        coming: Collection[TableName],
        *,
        lacking_in: Optional[Facts] = None,
    ) -> Iterator[Reason]:
        columns = {column.name for column in table.staged.layout.columns}
        for key in keys:
            # A key on a newer column is a change of the definition, which has its own reason.
            if not set(key.columns) <= columns:
                continue
            parents = self.parent_tables(key, going, coming)
            number = orphans.count_for_key(self.primary, table.staged, key, parents, lacking_in)
            number -= self.old_orphans(table.named, key)
            yield from policy.orphan_refusals(table.staged, {key.parent: max(number, 0)})

    def parent_tables(
        self, key: ForeignKey, going: Collection[TableName], coming: Collection[TableName]
    ) -> list[TableName]:
        """Return the tables that will provide the key's parent rows."""
        staged = self.table(key.parent) if key.parent in going or key.parent in coming else None
        candidates = [staged.staged if staged else None, None if key.parent in going else self.primary.read(key.parent)]
        return [
            each.named
            for each in candidates
            if each and set(key.parent_columns) <= {column.name for column in each.layout.columns}
        ]

    def _adopted_orphans(self, table: TablePlan, going: Collection[TableName]) -> Iterator[Reason]:
        """Check the live tables that still reference a dropped table, as after DROP without foreign key checks."""
        for child in filter(None, (self.primary.read(each) for each in table.children if each not in going)):
            for key in child.definition.foreign_keys:
                if key.parent == table.named:
                    number = orphans.count_for_key(self.primary, child, key, [table.staged.named])
                    number -= self.old_orphans(child.named, key)
                    if number > 0:
                        yield Reason(
                            "recover_rows_orphaned",
                            f"{number} rows of {shown(child.named)} reference rows that the restored"
                            f" {shown(table.named)} does not have",
                            {"parent": shown(table.named), "rows": number},
                            f"Choose a later target, or INSERT the parent rows into {quote_table(table.staged.named)}.",
                        )

    def old_orphans(self, table: TableName, key: ForeignKey) -> int:
        """Return the number of rows that already violated the key at the restore point."""
        return self._old_orphans.get((*table, *key.parent, *key.columns), 0)

    @functools.cached_property
    def _old_orphans(self) -> dict[tuple[str, ...], int]:
        return {tuple(key): int(number) for key, number in self.primary.notes(self.snapshot).read(notes.ORPHANS)}

    def _name_refusals(self, tables: Sequence[TablePlan], objects: Sequence[StoredObject]) -> Iterator[Reason]:
        """Yield the reasons why these tables and objects cannot be created in the live schemas."""
        primary, schemas = self.primary, self.primary.selection.schemas
        rows = (
            (schema, row)
            for schema in schemas
            for row in primary.session.query(_VIEWS, (schema,), within=primary.within)
        )
        views = {TableName(schema, str(row["name"])) for schema, row in rows}
        checks = {schema: primary.names_in_use(CHECKS, schema) for schema in schemas}
        for table in tables:
            before = self.names.before(table.named)
            if table.named in views:
                yield plan.name_taken(f"{shown(table.named)} is now a view", "Move it away with RENAME TABLE.")
            if table.live is not None and before in self.live_tables:
                yield plan.name_taken(
                    f"{shown(before)} is left from an earlier swap to the same target", "Drop or rename that table."
                )
            for name in table.staged.definition.named_checks:
                if name.lower() in checks[table.named.schema]:
                    yield plan.name_taken(
                        f"a CHECK constraint {name} was created in {table.named.schema} after the load",
                        "Run the action discard, then load again; the restored constraint gets another name.",
                    )
        for each in objects:
            if each.kind == VIEW and each.named in self.live_tables:
                yield plan.name_taken(f"the {each} is now a table", "Move it away with RENAME TABLE.")
        trust = "SELECT @@GLOBAL.log_bin_trust_function_creators OR NOT @@GLOBAL.log_bin AS trusted"
        if not int(primary.session.one(trust, within=primary.within)["trusted"]):
            yield from plan.untrusted_functions(objects)
