# SPDX-License-Identifier: BSD-2-Clause
"""Atomically swap the restored table in, and keep the live table under another name.

Foreign keys, triggers and the AUTO_INCREMENT counter do not follow a table's name, so they are created on the restored
table first. A swap interrupted before the RENAME TABLE starts over; after it, only the cleanup is repeated.
"""

from __future__ import annotations

from typing import Optional

from ...binlog.statement_names import TableName
from ...errors import HaError
from ...refusal import Refusal
from . import orphans, policy
from .definition import Definition, Facts, ForeignKey, TableSnapshot, quote_table
from .names import StagingNames
from .staging_table import Primary, no_restored_table_error


class Swap:
    """One swap. After ``run``, ``renamed`` lists the triggers and constraints that have new names."""

    def __init__(self, primary: Primary, staging: StagingNames, snapshot: Optional[TableSnapshot]) -> None:
        self._primary = primary
        self._staging = staging
        self._snapshot = snapshot
        self._schema = primary.table.schema
        self.renamed: list[str] = []

    def _named(self, name: str) -> TableName:
        return TableName(self._schema, name)

    def run(self, *, dry: bool = False) -> bool:
        """Swap the tables. Return False if they were already swapped.

        :raises HaError: the swap was refused; all reasons are in the evidence.
        """
        existing = self._primary.names()
        live = self._primary.facts(self._primary.table.table)
        if self._staging.restored not in existing:
            if live is None:
                raise no_restored_table_error(self._primary.table)
            if self._staging.before in existing and not dry:
                self._release_previous_table()
            return False
        restored = self._primary.require_facts(self._staging.restored)
        keys = self._foreign_keys(live)
        against = policy.swap_refusals(live, restored, orphans.count(self._primary, restored, keys))
        if against:
            raise Refusal(against).as_error()
        if not dry:
            self._swap(live, restored, keys)
        return True

    def _foreign_keys(self, live: Optional[Facts]) -> tuple[ForeignKey, ...]:
        definition = self._definition(live)
        if definition is not None:
            return definition.foreign_keys
        raise HaError(
            "recover_copy_gone",
            f"cannot swap: {self._schema}.{self._primary.table.table} was dropped, and the restored copy that has its"
            " triggers and foreign keys no longer exists",
            next_step="Run recover_table with the recovery target again to recreate the copy, then swap.",
        )

    def _swap(self, live: Optional[Facts], restored: Facts, keys: tuple[ForeignKey, ...]) -> None:
        self._copy_triggers(live, restored)
        self._name_checks(live)
        self._primary.drop_foreign_keys(restored)
        self._add_foreign_keys(live, restored, keys)
        try:
            late = orphans.count(self._primary, restored, keys)
            if any(late.values()):
                raise Refusal(policy.swap_refusals(None, restored, late)).as_error()
            self._exchange(live, restored)
        except HaError:
            # Left on the staging table, the foreign keys would block changes to the parent tables.
            if self._primary.session.usable:
                left = self._primary.facts(self._staging.restored)
                if left is not None:
                    self._primary.drop_foreign_keys(left)
            raise
        self._release_previous_table()

    # --- triggers and constraints ------------------------------------------------------------------------------------
    def _new_name(self, name: str, live: Optional[Facts]) -> str:
        """Return the name for a trigger or constraint: a new one if the live table still uses the original."""
        if live is None:
            return name
        own = self._staging.unique_name(name)
        self.renamed.append(f"{name} is now {own}")
        return own

    def _name_checks(self, live: Optional[Facts]) -> None:
        """Record the new names that explicitly named CHECK constraints got when the staging table was created."""
        definition = self._definition(live)
        if definition is None:
            return
        self.renamed += [f"{name} is now {self._staging.unique_name(name)}" for name in definition.named_checks]

    def _definition(self, live: Optional[Facts]) -> Optional[Definition]:
        """Return the definition to match: the live table's, or the copy's if the live table was dropped."""
        if live is not None:
            return live.definition
        return self._snapshot.definition if self._snapshot is not None else None

    def _copy_triggers(self, live: Optional[Facts], restored: Facts) -> None:
        primary = self._primary
        for trigger in restored.triggers:
            primary.execute(f"DROP TRIGGER IF EXISTS {quote_table(self._named(trigger.name))}")
        triggers_to_create = (
            live.triggers if live is not None else self._snapshot.triggers if self._snapshot is not None else ()
        )
        for trigger in triggers_to_create:
            primary.create_trigger(trigger, restored.named, self._new_name(trigger.name, live))

    def _add_foreign_keys(self, live: Optional[Facts], staged: Facts, keys: tuple[ForeignKey, ...]) -> None:
        if not keys:
            return
        restored, definition = staged.named, self._definition(live)
        added = []
        for key in keys:
            # A generated constraint name changes automatically when the table is renamed.
            generated = definition is not None and definition.is_generated(key.name)
            name = "" if generated else self._new_name(key.name, live)
            added.append(key.add(name, restored if key.parent == self._primary.table else key.parent))
        self._primary.accept_old_definitions()
        self._primary.alter_unchecked(staged.definition.alter(restored, ", ".join(added)))

    # --- the rename --------------------------------------------------------------------------------------------------
    def _exchange(self, live: Optional[Facts], staged: Facts) -> None:
        restored, now = quote_table(self._named(self._staging.restored)), quote_table(self._primary.table)
        if live is None:
            self._primary.execute(f"RENAME TABLE {restored} TO {now}")
            return
        before = quote_table(self._named(self._staging.before))
        self._primary.execute(f"LOCK TABLES {now} WRITE, {restored} WRITE")
        try:
            # Do not reuse AUTO_INCREMENT values that were assigned after the restore point.
            counters = [
                self._primary.next_auto_increment(each) for each in (live.named, self._named(self._staging.restored))
            ]
            if counters[0] > counters[1]:
                self._primary.execute(staged.definition.alter(staged.named, f"AUTO_INCREMENT = {counters[0]}"))
            self._primary.execute(f"RENAME TABLE {now} TO {before}, {restored} TO {now}")
        finally:
            if self._primary.session.usable:
                self._primary.execute("UNLOCK TABLES")

    def _release_previous_table(self) -> None:
        """Drop the foreign keys of the previous table, so that it does not block changes to its parent tables."""
        before = self._primary.facts(self._staging.before)
        if before is not None:
            self._primary.drop_foreign_keys(before)
