# SPDX-License-Identifier: BSD-2-Clause
"""Parse SHOW CREATE TABLE output, to recreate a table under another name and to compare two definitions. Pure."""

from __future__ import annotations

import dataclasses
import re
from typing import Any, Mapping, Sequence

from ...binlog.statement_names import TableName, part_at, tokens_of
from ...rows.definitions import normalize_definition
from ...rows.layout import Layout
from ...rows.lookup import quoted
from .names import StagingNames

_PIECE = re.compile(
    r"`[^`]*(?:``[^`]*)*`|'[^'\\]*(?:(?:\\.|'')[^'\\]*)*'|\"[^\"\\]*(?:(?:\\.|\"\")[^\"\\]*)*\"|[(),]|[^`'\"(),]+",
    re.DOTALL,
)
_UNIQUE = ("PRIMARY KEY", "UNIQUE KEY")
_GENERATED = re.compile(r"_(?:ibfk|chk)_\d+")
_ENCRYPTED = re.compile(r"ENCRYPTION\s*=\s*'Y'", re.IGNORECASE)
_BEFORE_BODY = re.compile(r'(?:`[^`]*`|"[^"]*"|[^`"])*? FOR EACH ROW ')
_LABEL = re.compile(r"'(?:[^'\\]|\\.|'')*'", re.DOTALL)
_LABELS = re.compile(rf"(?:`[^`]*`)+ (?:enum|set)\(((?:{_LABEL.pattern},?)+)\)", re.DOTALL)

COLUMN, KEY, CHECK, FOREIGN = "column", "key", "check", "foreign"


def identifier(name: str) -> str:
    """Quote an identifier for a statement without bound values."""
    return quoted(name).replace("%%", "%")


def quote_table(named: TableName) -> str:
    """Return the quoted table name. Without a schema it refers to the default database."""
    return ".".join(identifier(name) for name in named if name)


@dataclasses.dataclass(frozen=True)
class Part:
    """A column, key or constraint. ``name``: of the column or constraint; ``text``: without the constraint name."""

    kind: str
    name: str
    text: str


@dataclasses.dataclass(frozen=True)
class KeyPart:
    """One column of an index. ``prefix``: the indexed prefix length; 0 for the whole column."""

    column: str
    prefix: int = 0


@dataclasses.dataclass(frozen=True)
class ForeignKey:
    """A foreign key. ``rest``: its ON DELETE and ON UPDATE clauses."""

    name: str
    columns: tuple[str, ...]
    parent: TableName
    parent_columns: tuple[str, ...]
    rest: str


@dataclasses.dataclass(frozen=True)
class Trigger:
    """A trigger. ``definer``: ``user@host``. ``sql_mode``, ``charset``, ``collation``: the context of its body."""

    name: str
    timing: str
    event: str
    body: str
    definer: str
    sql_mode: str
    charset: str
    collation: str

    def create(self, named: TableName, name: str) -> str:
        """Return the CREATE TRIGGER statement for the given table and trigger name."""
        user, _at, host = self.definer.rpartition("@")
        definer_account = f"{identifier(user)}@{identifier(host)}"
        trigger_name = quote_table(TableName(named.schema, name))
        where = f"{self.timing} {self.event} ON {quote_table(named)}"
        return f"CREATE DEFINER={definer_account} TRIGGER {trigger_name} {where} FOR EACH ROW {self.body}"


@dataclasses.dataclass(frozen=True)
class Definition:
    """A parsed table definition. ``tail``: the options after the columns and keys: engine, charset, partitions."""

    named: TableName
    parts: tuple[Part, ...]
    tail: str

    @property
    def encrypted(self) -> bool:
        return bool(_ENCRYPTED.search(self.tail))

    @property
    def foreign_keys(self) -> tuple[ForeignKey, ...]:
        return tuple(_foreign(self.named.schema, part) for part in self.parts if part.kind == FOREIGN)

    @property
    def unique(self) -> tuple[tuple[KeyPart, ...], ...]:
        """Return the columns of each unique key, except functional indexes."""
        keys = (_key_parts(part.text) for part in self.parts if part.kind == KEY and part.text.startswith(_UNIQUE))
        return tuple(key for key in keys if key)

    def is_generated(self, name: str) -> bool:
        """Return whether the server generated this constraint name, and so changes it when the table is renamed."""
        return name.startswith(self.named.table) and bool(_GENERATED.fullmatch(name[len(self.named.table) :]))

    def create(self, staging: StagingNames, name: str, *, encrypted: bool) -> str:
        """Return CREATE TABLE for the same table under another name in its schema.

        Foreign keys are omitted, because they would block changes to the parent tables.

        :param encrypted: add ENCRYPTION='Y', so that the rows are not stored in clear text.
        """
        lines = []
        for part in self.parts:
            own = part.kind == CHECK and not self.is_generated(part.name)
            if part.kind != FOREIGN:
                lines.append(
                    f"CONSTRAINT {identifier(staging.unique_name(part.name))} {part.text}" if own else part.text
                )
        tail = self.tail
        if encrypted and not self.encrypted:
            tail = f"ENCRYPTION='Y' {tail}"
        return f"CREATE TABLE {quote_table(TableName(self.named.schema, name))} ({', '.join(lines)}) {tail}"


def parse(schema: str, table: str, text: str) -> Definition:
    """Parse the output of SHOW CREATE TABLE, with identifiers in backticks."""
    parts: list[str] = []
    depth, current, position = 0, "", 0
    for piece in _PIECE.finditer(text):
        token, position = piece[0], piece.end()
        if token == ")":
            depth -= 1
            if not depth:
                break
        if depth == 1 and token == ",":
            parts.append(current)
            current = ""
        elif depth:
            current += token
        if token == "(":
            depth += 1
    return Definition(
        TableName(schema, table), tuple(_part(each.strip()) for each in [*parts, current]), text[position:].strip()
    )


def body_of(trigger: str) -> str:
    """Return the trigger body from the output of SHOW CREATE TRIGGER."""
    head = _BEFORE_BODY.match(trigger)
    if head is None:
        raise AssertionError("SHOW CREATE TRIGGER always includes FOR EACH ROW")
    return trigger[head.end() :]


def garbled_labels(column: Part) -> list[int]:
    """Return the 0-based positions of ENUM or SET values that may be garbled: a 4-byte character is shown as ``?``."""
    found = _LABELS.match(column.text)
    return [position for position, label in enumerate(_LABEL.findall(found[1])) if "?" in label] if found else []


def with_labels(column: Part, labels: Mapping[int, str]) -> str:
    """Return the column definition with the ENUM or SET values at these positions replaced."""
    found = _LABELS.match(column.text)
    if found is None:
        return column.text
    shown = _LABEL.findall(found[1])
    for position, label in labels.items():
        shown[position] = "'" + label.replace("\\", "\\\\").replace("'", "''") + "'"
    return f"{column.text[: found.start(1)]}{','.join(shown)}{column.text[found.end(1) :]}"


def _part(text: str) -> Part:
    if text.startswith("`"):
        return Part(COLUMN, _first_name(text), text)
    if text.startswith("CONSTRAINT "):
        name = _first_name(text[len("CONSTRAINT ") :])
        rest = text[len("CONSTRAINT ") + len(identifier(name)) :].strip()
        return Part(FOREIGN if rest.startswith("FOREIGN") else CHECK, name, rest)
    return Part(KEY, "", text)


def _first_name(text: str) -> str:
    return part_at([next(tokens_of(text))], 0)


def _foreign(schema: str, part: Part) -> ForeignKey:
    tokens = list(tokens_of(part.text))
    columns, position = _names(tokens, tokens.index("("))
    position += 1  # REFERENCES
    parent = TableName(schema, part_at(tokens, position))
    if tokens[position + 1] == ".":
        parent, position = TableName(parent.table, part_at(tokens, position + 2)), position + 2
    parent_columns, position = _names(tokens, position + 1)
    return ForeignKey(part.name, columns, parent, parent_columns, " ".join(tokens[position:]))


def _key_parts(text: str) -> tuple[KeyPart, ...]:
    tokens = list(tokens_of(text))
    found, depth = [], 0
    for position, token in enumerate(tokens):
        depth += {"(": 1, ")": -1}.get(token, 0)
        if depth == 1 and token in ("(", ","):
            name = part_at(tokens, position + 1)
            if not name:
                return ()
            prefix = tokens[position + 3] if tokens[position + 2] == "(" else "0"
            found.append(KeyPart(name, int(prefix)))
        if depth == 0 and found:
            break
    return tuple(found)


def _names(tokens: Sequence[str], position: int) -> tuple[tuple[str, ...], int]:
    end = tokens.index(")", position)
    return tuple(part_at(tokens, at) for at in range(position + 1, end, 2)), end + 1


@dataclasses.dataclass(frozen=True)
class Facts:
    """A table's metadata on one server.

    ``children``: other tables whose foreign keys reference it. ``size``: in bytes. ``estimate``: estimated row count.
    """

    definition: Definition
    layout: Layout
    triggers: tuple[Trigger, ...] = ()
    children: tuple[TableName, ...] = ()
    engine: str = "InnoDB"
    size: int = 0
    estimate: int = 0

    @property
    def named(self) -> TableName:
        return self.definition.named


@dataclasses.dataclass(frozen=True)
class TableSnapshot:
    """A table's definition in the restored copy, passed to the primary's host. The fields are JSON keys.

    ``text``: the output of SHOW CREATE TABLE. ``mark``: the name suffix, see ``names.py``. ``moment``: the restore
    time, for display.
    """

    schema: str
    table: str
    text: str
    triggers: tuple[Trigger, ...]
    engine: str
    size: int
    mark: str
    moment: str

    @property
    def named(self) -> TableName:
        return TableName(self.schema, self.table)

    @property
    def staging(self) -> StagingNames:
        return StagingNames(self.table, self.mark)

    @property
    def definition(self) -> Definition:
        return parse(self.schema, self.table, self.text)

    @classmethod
    def from_dict(cls, given: Mapping[str, Any]) -> TableSnapshot:
        """Build an instance from the output of ``dataclasses.asdict``.

        :raises KeyError, TypeError: the input has another form.
        """
        triggers = tuple(Trigger(**each) for each in given["triggers"])
        plain = {field.name: given[field.name] for field in dataclasses.fields(cls)}
        return cls(**{**plain, "triggers": triggers, "size": int(given["size"])})


# --- comparing definitions -------------------------------------------------------------------------------------------
def differences(live: Definition, restored: Definition) -> tuple[str, ...]:
    """Describe the differences between two definitions; empty if there are none.

    Foreign keys are not compared: a restored table has none, and gets those of the live table in a swap.
    """
    now, then = _normalized_parts(live), _normalized_parts(restored)
    found = [
        *(f"live: {each}" for each in now if each not in then),
        *(f"restored: {each}" for each in then if each not in now),
    ]
    if not found and now != then:
        # An INSERT without a column list depends on the order.
        found.append("the order of columns and keys")
    return tuple(found)


def _normalized_parts(definition: Definition) -> list[str]:
    return [normalize_definition(each.text) for each in definition.parts if each.kind != FOREIGN] + [
        normalize_definition(definition.tail)
    ]
