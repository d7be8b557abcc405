# SPDX-License-Identifier: BSD-2-Clause
"""List the definitions that the table files of an export lack, for an operator to choose from. Pure."""

from __future__ import annotations

from typing import Iterator, Mapping

from ...backup.definition_text import is_utf8
from ..table.definition import identifier, quote_table
from .snapshot import ROUTINES, SelectionSnapshot, StoredObject

_HEAD = """-- Foreign keys, triggers, routines, views and events as they were at {}.
-- These statements name the live schemas. Events are disabled.
SET NAMES utf8mb4;
SET foreign_key_checks = 0;
DELIMITER ;;
"""


def definitions(snapshot: SelectionSnapshot) -> str:
    """Return statements for the mysql client, in an order in which they can be executed."""
    return _HEAD.format(snapshot.moment) + "".join(f"{statement}\n;;\n" for statement in _statements(snapshot))


def _statements(snapshot: SelectionSnapshot) -> Iterator[str]:
    for each in snapshot.objects:
        if each.kind in ROUTINES:
            yield from _create(each)
    for table in snapshot.tables:
        for key in table.definition.foreign_keys:
            yield f"ALTER TABLE {quote_table(table.named)} {key.add(key.name, key.parent)}"
        for trigger in table.triggers:
            yield _set(trigger.settings)
            yield trigger.create(table.named, trigger.name)
    for each in snapshot.objects:
        if each.kind not in ROUTINES:
            yield from _create(each)


def _create(stored: StoredObject) -> Iterator[str]:
    yield f"USE {identifier(stored.schema)}"
    yield _set(stored.settings)
    statement = stored.statement()
    yield statement.decode("utf-8" if is_utf8(statement) else "cp1252", "replace")
    yield from (grant.statement(stored.kind, stored.named) for grant in stored.grants)


def _set(settings: Mapping[str, str]) -> str:
    """Return the SET statement, without the client character set: the file is UTF-8."""
    return "SET " + ", ".join(
        f"{name} = '{value}'" for name, value in settings.items() if name != "character_set_client"
    )
