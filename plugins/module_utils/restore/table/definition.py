# SPDX-License-Identifier: BSD-2-Clause
"""Parse SHOW CREATE TABLE output, to recreate a table under another name and to compare two definitions. Pure."""

from __future__ import annotations

import dataclasses
import re
from typing import Any, Mapping, Sequence

from ...backup.definition_text import comparable
from ...binlog.statement_names import TableName, part_at
from ...rows.layout import Layout
from ...rows.lookup import quoted
from ...sql_text import BACKTICKED, DOUBLE_QUOTED, SINGLE_QUOTED, tokens_of
from .names import StagingNames

_PIECE = re.compile(rf"{BACKTICKED}|{SINGLE_QUOTED}|{DOUBLE_QUOTED}|[(),]|[^`'\"(),]+", re.DOTALL)
_UNIQUE = ("PRIMARY KEY", "UNIQUE KEY")
_GENERATED = re.compile(r"_(?:ibfk|chk)_\d+")
_COUNTER = re.compile(r"AUTO_INCREMENT=(\d+)")
_FLOAT_DEFAULT = re.compile(r"(?:`[^`]*`)+ float\b[^']*? DEFAULT ('[^']*')")
_ENCRYPTED = re.compile(r"ENCRYPTION\s*=\s*'Y'", re.IGNORECASE)
_BEFORE_BODY = re.compile(r'(?:`[^`]*`|"[^"]*"|[^`"])*? FOR EACH ROW ')
_CHARSET = re.compile(r"^((?:`[^`]*`)+ \w+(?:\((?:'(?:[^'\\]|\\.)*'|[^')])*\))?) CHARACTER SET \w+(?= COLLATE )")
"""The server adds a column's character set to its collation once that was given explicitly, as in a recreated table."""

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

    def add(self, name: str, parent: TableName) -> str:
        """Return the ALTER TABLE clause that adds this key under this name; empty lets the server choose one."""
        columns, others = (", ".join(map(identifier, each)) for each in (self.columns, self.parent_columns))
        constraint = f"CONSTRAINT {identifier(name)} " if name else ""
        return (
            f"ADD {constraint}FOREIGN KEY ({columns}) REFERENCES {quote_table(parent)} ({others}) {self.rest}".strip()
        )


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

    @property
    def settings(self) -> dict[str, str]:
        """Return the session variables under which it was created."""
        return {"character_set_client": self.charset, "collation_connection": self.collation, "sql_mode": self.sql_mode}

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
    def auto_increment(self) -> int:
        """Return the next AUTO_INCREMENT value; 0 if none is shown."""
        found = _COUNTER.search(self.tail)
        return int(found[1]) if found else 0

    @property
    def checks(self) -> tuple[str, ...]:
        """Return the names of the CHECK constraints."""
        return tuple(part.name for part in self.parts if part.kind == CHECK)

    @property
    def named_checks(self) -> tuple[str, ...]:
        """Return the names of the CHECK constraints that the server did not generate."""
        return tuple(name for name in self.checks if not self.is_generated(name))

    @property
    def foreign_keys(self) -> tuple[ForeignKey, ...]:
        return tuple(_foreign(self.named.schema, part) for part in self.parts if part.kind == FOREIGN)

    @property
    def unique(self) -> tuple[tuple[KeyPart, ...], ...]:
        """Return the columns of each unique key, except functional indexes."""
        keys = (_key_parts(part.text) for part in self.parts if part.kind == KEY and part.text.startswith(_UNIQUE))
        return tuple(key for key in keys if key)

    def alter(self, named: TableName, changes: str) -> str:
        """Return ALTER TABLE for a table with these columns. It repeats FLOAT defaults, which ALTER would round."""
        floats = ((part.name, _FLOAT_DEFAULT.match(part.text)) for part in self.parts if part.kind == COLUMN)
        defaults = (f"ALTER COLUMN {identifier(name)} SET DEFAULT {found[1]}" for name, found in floats if found)
        return f"ALTER TABLE {quote_table(named)} {', '.join([changes, *defaults])}"

    def is_generated(self, name: str) -> bool:
        """Return whether the server generated this constraint name, and so changes it when the table is renamed."""
        return name.startswith(self.named.table) and bool(_GENERATED.fullmatch(name[len(self.named.table) :]))

    def create(self, staging: StagingNames, name: str, *, encrypted: bool) -> str:
        """Return CREATE TABLE for the same table under another name in its schema; see ``create_as``."""
        checks = {each: staging.unique_name(each) for each in self.named_checks}
        return self.create_as(TableName(self.named.schema, name), checks, encrypted=encrypted)

    def create_as(self, named: TableName, checks: Mapping[str, str], *, encrypted: bool) -> str:
        """Return CREATE TABLE for the same table under another name.

        Foreign keys are omitted, because they would block changes to the parent tables.

        :param checks: the new name of each CHECK constraint. The server generates the names of the others.
        :param encrypted: add ENCRYPTION='Y', so that the rows are not stored in clear text.
        """
        lines = []
        for part in self.parts:
            if part.kind == CHECK and part.name in checks:
                lines.append(f"CONSTRAINT {identifier(checks[part.name])} {part.text}")
            elif part.kind != FOREIGN:
                lines.append(part.text)
        tail = self.tail
        if encrypted and not self.encrypted:
            tail = f"ENCRYPTION='Y' {tail}"
        return f"CREATE TABLE {quote_table(named)} ({', '.join(lines)}) {tail}"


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
def differences(
    live: Definition, restored: Definition, labels: tuple[str, str] = ("live", "restored")
) -> tuple[str, ...]:
    """Describe the differences between two definitions; empty if there are none.

    Foreign keys are not compared: a restored table has none, and gets those of the live table in a swap.
    """
    now, then = _normalized_parts(live), _normalized_parts(restored)
    found = [
        *(f"{labels[0]}: {each}" for each in now if each not in then),
        *(f"{labels[1]}: {each}" for each in then if each not in now),
    ]
    columns = [[part.name for part in each.parts if part.kind == COLUMN] for each in (live, restored)]
    if not found and columns[0] != columns[1]:
        # An INSERT without a column list depends on the order.
        found.append("the order of columns and keys")
    return tuple(found)


def _normalized_parts(definition: Definition) -> list[str]:
    texts = [*(_CHARSET.sub(r"\1", each.text) for each in definition.parts if each.kind != FOREIGN), definition.tail]
    return [comparable(text.encode()) for text in texts]
