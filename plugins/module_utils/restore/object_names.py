# SPDX-License-Identifier: BSD-2-Clause
"""Parse the names of tables and schemas as an operator types them. Pure."""

from __future__ import annotations

import json
import re
import shlex
from typing import Iterable, Optional

from ..binlog.statement_names import TableName, name_at, part_at
from ..errors import HaError
from ..sql_text import identifier, tokens_of

_ENTRY = re.compile(r"(?:`[^`]*(?:`|\Z)|[^`,])+")
"""One entry of a comma-separated list. A comma in backticks belongs to the name."""


def parse_table_name(text: str) -> TableName:
    """Parse ``schema.table`` as given by the user. Names with dashes are accepted with or without backticks.

    :raises HaError: ``restore_target_unclear``.
    """
    named = _table(text)
    if named is None:
        raise HaError(
            "restore_target_unclear",
            f"{text!r} is not a valid schema.table name",
            next_step="Write schema.table, with backticks around a name that contains a dot or a comma:"
            " `my.shop`.orders. For a whole schema, use mysql_ha_restore_schema.",
        )
    return named


def parse_table_names(text: str) -> tuple[TableName, ...]:
    """Parse one table name, or several separated by commas. ``shop.a,b`` is the one table ``a,b``.

    :raises HaError: ``restore_target_unclear``.
    """
    found = [_table(entry) for entry in _entries(text)]
    if found and all(found):
        return tuple(dict.fromkeys(filter(None, found)))
    return (parse_table_name(text),)


def parse_schema_names(text: str) -> tuple[TableName, ...]:
    """Parse one schema name, or several separated by commas, into names without a table.

    :raises HaError: ``restore_target_unclear``.
    """
    found = [_schema(entry) for entry in _entries(text)]
    if not found or not all(found):
        raise HaError(
            "restore_target_unclear",
            f"{text!r} is not a valid schema name",
            next_step="Write the name, or several separated by commas. Put a name that contains a comma or a backtick"
            " in backticks, and double each backtick in it.",
        )
    return tuple(TableName(name, "") for name in dict.fromkeys(found))


def parse_names(tables: Optional[str], schemas: Optional[str]) -> tuple[TableName, ...]:
    """Parse the module options ``table`` and ``schema``, of which at most one is set."""
    if schemas is not None:
        return parse_schema_names(schemas)
    return () if tables is None else parse_table_names(tables)


def shown(named: TableName) -> str:
    """Return the name of a table or schema for a message."""
    return ".".join(filter(None, named))


def argument(variable: str, names: Iterable[TableName]) -> str:
    """Return the ansible-playbook argument that sets a variable to these names, quoted for a shell."""
    value = ",".join(map(_spelling, names))
    # Ansible splits a key=value argument at spaces, and interprets quotes and backslashes in it.
    plain = not re.search(r"[\s'\"\\{]", value)
    return "-e " + shlex.quote(f"{variable}={value}" if plain else json.dumps({variable: value}, ensure_ascii=False))


def _spelling(named: TableName) -> str:
    if all(re.fullmatch(r"[\w$-]*", part) for part in named):
        return shown(named)
    return ".".join(identifier(part) for part in named if part)


def _entries(text: str) -> list[str]:
    return [entry.strip() for entry in _ENTRY.findall(text) if entry.strip()]


def _table(text: str) -> Optional[TableName]:
    tokens = list(tokens_of(text)) if "`" in text else text.strip().partition(".")
    named, end = name_at(tokens, 0, "") if "`" in text else (TableName(tokens[0], tokens[2]), len(tokens))
    return None if named is None or not all(named) or end < len(tokens) else named


def _schema(text: str) -> str:
    if "`" not in text:
        return text
    tokens = list(tokens_of(text))
    return part_at(tokens, 0) if len(tokens) == 1 else ""
