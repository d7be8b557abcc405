# SPDX-License-Identifier: BSD-2-Clause
"""Make staged tables live in one atomic RENAME TABLE, and keep the live ones under other names.

A table with triggers cannot change its schema. The tables therefore first move into the live schemas under temporary
names, and get their triggers and foreign keys there: no client ever sees one without them. Each has a note meanwhile.
``settle`` moves them back if the RENAME did not happen, and cleans up if it did.
"""

from __future__ import annotations

from typing import Any, Collection, Mapping, Sequence

from ...binlog.statement_names import TableName
from ...errors import HaError
from ...refusal import Refusal
from ..object_names import shown
from ..table import orphans, policy
from ..table.definition import identifier, quote_table
from . import notes
from .plan import TablePlan
from .staging import FOREIGN_KEYS, TRIGGERS, Staging
from .survey import Survey


def publish(survey: Survey, tables: Sequence[TablePlan], coming: Collection[TableName] = ()) -> list[str]:
    """Make these tables live. Their schemas must exist.

    :param coming: live tables into which staged rows are still to be merged.
    :returns: a line for each trigger or constraint that has a new name.
    :raises HaError: the live tables are unchanged, unless the RENAME itself got no response.
    """
    if not tables:
        return []
    primary, journal = survey.primary, survey.primary.notes(survey.snapshot)
    publication = _Publication(survey, tables)
    try:
        publication.enter(journal)
        publication.check_parents(coming)
        publication.exchange()
    except HaError:
        if primary.session.usable:
            settle(primary, journal)
        raise
    return [*publication.renamed, *settle(primary, journal)]


class _Publication:
    def __init__(self, survey: Survey, tables: Sequence[TablePlan]) -> None:
        self._survey = survey
        self._primary = survey.primary
        self._names = survey.names
        self._tables = tables
        self._entering = {each.named: survey.names.entering(each.named) for each in tables}
        self.renamed: list[str] = []

    def enter(self, journal: notes.Notes) -> None:
        """Move the tables into the live schemas under temporary names, with their triggers and foreign keys."""
        primary = self._primary
        schemas = {each.named.schema for each in self._tables}
        keys = {schema: primary.names_in_use(FOREIGN_KEYS, schema) for schema in schemas}
        triggers = {schema: primary.names_in_use(TRIGGERS, schema) for schema in schemas}
        key_names = {each.named: self._key_names(each, keys[each.named.schema]) for each in self._tables}
        for table in self._tables:
            borrowed = {new: old for old, new in key_names[table.named].items() if new == self._names.unique_name(old)}
            note = {
                "staged": table.staged.named,
                "entering": self._entering[table.named],
                "before": self._names.before(table.named) if table.live else None,
                "keys": borrowed,
            }
            journal.add(notes.TABLE, table.named, note)
        primary.rename([(each.staged.named, self._entering[each.named]) for each in self._tables])
        primary.accept_old_definitions()
        for table in self._tables:
            self._add_triggers(table, triggers[table.named.schema])
            self._add_foreign_keys(table, key_names[table.named])
            checks = table.staged.definition.named_checks
            self.renamed += [
                _renamed(table.named, "constraint", name, self._names.unique_name(name))
                for name in table.snapshot.definition.named_checks
                if self._names.unique_name(name) in checks
            ]

    def _free_name(self, name: str, taken: Collection[str]) -> str:
        while name.lower() in taken:
            name = self._names.unique_name(name)
        return name

    def _key_names(self, table: TablePlan, taken: Collection[str]) -> dict[str, str]:
        """Return the name under which each foreign key is created. A generated name follows the table's name."""
        source, entering = table.key_source, self._entering[table.named].table
        return {
            key.name: entering + key.name[len(table.named.table) :]
            if source.is_generated(key.name)
            else self._free_name(key.name, taken)
            for key in source.foreign_keys
        }

    def _add_triggers(self, table: TablePlan, taken: Collection[str]) -> None:
        # Triggers fire in the order in which they are created.
        for trigger in table.triggers:
            name = self._free_name(trigger.name, taken)
            self._primary.create_trigger(trigger, self._entering[table.named], name)
            if name != trigger.name:
                self.renamed.append(_renamed(table.named, "trigger", trigger.name, name))

    def _add_foreign_keys(self, table: TablePlan, names: Mapping[str, str]) -> None:
        added = [
            key.add(names[key.name], self._entering.get(key.parent, key.parent))
            for key in table.key_source.foreign_keys
        ]
        if added:
            self._primary.alter_unchecked(table.staged.definition.alter(self._entering[table.named], ", ".join(added)))

    def check_parents(self, coming: Collection[TableName]) -> None:
        """Check the keys to live tables again. From now on the server enforces them.

        :raises HaError: ``recover_rows_orphaned``.
        """
        primary = self._primary
        for table in self._tables:
            keys = [key for key in table.key_source.foreign_keys if key.parent not in self._entering]
            entering = primary.read(self._entering[table.named]) if keys else None
            if entering is None:
                continue
            for key in keys:
                number = orphans.count_for_key(primary, entering, key, self._survey.parent_tables(key, (), coming))
                number -= self._survey.old_orphans(table.named, key)
                if number > 0:
                    raise Refusal.of(policy.orphan_refusals(table.staged, {key.parent: number})).as_error()

    def exchange(self) -> None:
        primary, entering = self._primary, self._entering
        replaced = [each.named for each in self._tables if each.live is not None]
        moves = [
            *((each, self._names.before(each)) for each in replaced),
            *((new, old) for old, new in entering.items()),
        ]
        if not replaced:
            primary.rename(moves)
            return
        # Under LOCK TABLES, a table can only become the parent of tables that are locked too.
        children = {child for each in self._tables for child in each.children}
        locked = sorted({*replaced, *entering.values(), *children})
        primary.execute("LOCK TABLES " + ", ".join(f"{quote_table(each)} WRITE" for each in locked))
        try:
            # Do not reuse AUTO_INCREMENT values that were assigned after the restore point.
            for table in self._tables:
                if table.live is not None and any(
                    "AUTO_INCREMENT" in part.text for part in table.live.definition.parts
                ):
                    counter = primary.next_auto_increment(table.named)
                    if counter > table.staged.definition.auto_increment:
                        primary.execute(
                            table.staged.definition.alter(entering[table.named], f"AUTO_INCREMENT = {counter}")
                        )
            primary.rename(moves)
        finally:
            if primary.session.usable:
                primary.execute("UNLOCK TABLES")


def settle(primary: Staging, journal: notes.Notes) -> list[str]:
    """Undo or finish the publication in the notes. Return a line for each foreign key that keeps a new name."""
    pending = [(TableName(*key), note) for key, note in journal.read(notes.TABLE)]
    found = ((primary.read(TableName(*note["entering"])), note) for _table, note in pending)
    entered = [(table, TableName(*note["staged"])) for table, note in found if table is not None]
    for table, _staged in entered:
        primary.drop_foreign_keys(table)
        for trigger in table.triggers:
            primary.execute(f"DROP TRIGGER {quote_table(TableName(table.named.schema, trigger.name))}")
    primary.rename([(table.named, staged) for table, staged in entered])
    live = [(table, note) for table, note in pending if primary.read(TableName(*note["staged"])) is None]
    for _table, note in live:
        # Its foreign keys would block changes to the parent tables.
        before = primary.read(TableName(*note["before"])) if note["before"] else None
        if before is not None:
            primary.drop_foreign_keys(before)
    renamed = [line for table, note in live if note["keys"] for line in _restore_key_names(primary, table, note)]
    for named, _note in pending:
        journal.remove(notes.TABLE, named)
    return renamed


def _restore_key_names(primary: Staging, named: TableName, note: Mapping[str, Any]) -> list[str]:
    """Give the foreign keys the names that the previous table had in use."""
    table, taken, original = primary.read(named), primary.names_in_use(FOREIGN_KEYS, named.schema), note["keys"]
    keys = [key for key in table.definition.foreign_keys if key.name in original] if table else []
    free = [key for key in keys if original[key.name].lower() not in taken]
    if table and free:
        primary.accept_old_definitions()
        changes = (
            f"DROP FOREIGN KEY {identifier(key.name)}, {key.add(original[key.name], key.parent)}" for key in free
        )
        primary.alter_unchecked(table.definition.alter(named, ", ".join(changes)))
    return [_renamed(named, "foreign key", original[key.name], key.name) for key in keys if key not in free]


def _renamed(table: TableName, kind: str, old: str, new: str) -> str:
    return f"The {kind} {old} of {shown(table)} is now {new}, because its name was in use."
