# SPDX-License-Identifier: BSD-2-Clause
"""Read the exact definitions of schemas, tables, views, routines, triggers and events, recreate them, compare them.

SHOW CREATE alone is not exact. With a text result it prints ``?`` for emoji and non-UTF-8 literals in expressions. It
always prints ``?`` for an emoji in an ENUM or SET, rounds a FLOAT default to six digits, and mixes two encodings in a
stored program (``definition_text``). Whatever cannot be read exactly is listed in ``Definition.inexact``.
"""

from __future__ import annotations

import contextlib
import dataclasses
import graphlib
import hashlib
import itertools
import re
import struct
from typing import Any, Iterable, Iterator, Mapping, Optional, Sequence, cast

from ..mysql_errors import ER
from ..rows.definitions import normalize_definition
from ..rows.layout_reader import MOST_CACHED, shape_of
from ..server.deadline import StallTimeout
from ..server.session import Row, Session, StatementFailed
from ..sql_text import identifier
from . import definition_text as text
from .definition_text import Column

SCHEMA, TABLE, VIEW = "SCHEMA", "TABLE", "VIEW"
FUNCTION, PROCEDURE, TRIGGER, EVENT = "FUNCTION", "PROCEDURE", "TRIGGER", "EVENT"
SYSTEM = ("mysql", "information_schema", "performance_schema", "sys")
LENIENT = "ALLOW_INVALID_DATES,NO_AUTO_VALUE_ON_ZERO"
"""The sql_mode in which tables and views are created: it accepts whatever the source once accepted."""
READ_ONLY = b"/* READ ONLY = 1 */"
"""The end of the statement of a read-only schema."""
REPLICA_SIDE = "DISABLE ON REPLICA"
"""The status of every replicated event, whether it is enabled or disabled on the primary."""

_OBJECTS = (
    "SELECT 'SCHEMA' AS kind, SCHEMA_NAME AS `schema`, SCHEMA_NAME AS name FROM information_schema.SCHEMATA",
    "SELECT IF(TABLE_TYPE = 'VIEW', 'VIEW', 'TABLE') AS kind, TABLE_SCHEMA AS `schema`, TABLE_NAME AS name"
    " FROM information_schema.TABLES",
    "SELECT ROUTINE_TYPE AS kind, ROUTINE_SCHEMA AS `schema`, ROUTINE_NAME AS name FROM information_schema.ROUTINES",
    "SELECT 'TRIGGER' AS kind, TRIGGER_SCHEMA AS `schema`, TRIGGER_NAME AS name, EVENT_OBJECT_TABLE AS `table`,"
    " ACTION_ORDER AS position FROM information_schema.TRIGGERS",
    "SELECT 'EVENT' AS kind, EVENT_SCHEMA AS `schema`, EVENT_NAME AS name, UNIX_TIMESTAMP(CREATED) AS created"
    " FROM information_schema.EVENTS",
)
_ORDER = (SCHEMA, TABLE, FUNCTION, PROCEDURE, VIEW, TRIGGER, EVENT)
_VIEW_USAGE = "SELECT VIEW_SCHEMA, VIEW_NAME, TABLE_SCHEMA, TABLE_NAME FROM information_schema.VIEW_TABLE_USAGE"
_COLLATIONS = (
    "SELECT COLUMN_NAME AS name, CHARACTER_SET_NAME AS charset, COLLATION_NAME AS collation"
    " FROM information_schema.COLUMNS WHERE TABLE_SCHEMA = %s AND TABLE_NAME = %s AND COLLATION_NAME IS NOT NULL"
)
_PARAMETERS = (
    "SELECT ORDINAL_POSITION AS position, COLLATION_NAME AS collation FROM information_schema.PARAMETERS"
    " WHERE ROUTINE_TYPE = %s AND SPECIFIC_SCHEMA = %s AND SPECIFIC_NAME = %s AND COLLATION_NAME IS NOT NULL"
    " AND ORDINAL_POSITION ORDER BY 1"
)
_SHOW_GIPK = "show_gipk_in_create_table_and_information_schema"
_REVERSIBLE = (*text.UTF8, "latin1", "binary")
"""Character sets in which no two byte sequences are the same character."""
_LABELS = "lossless_labels"
_DENIED = (ER.DBACCESS_DENIED, ER.TABLEACCESS_DENIED)
_SHOWN = 120
"""Maximum length of a line of a definition in a message."""


@dataclasses.dataclass(frozen=True)
class Definition:
    """One object. The field names are JSON keys.

    :param statement: CREATE, in the character set ``charset``; for a table that is always UTF-8. Run it in the default
        schema ``schema`` after ``settings``.
    :param charset: with ``collation``, ``sql_mode`` and ``time_zone``: the session settings that the object keeps.
    :param database_collation: the schema's default when a stored program was created, which the program keeps.
    :param table: the table of a trigger; ``position``: its place among those with the same timing and event.
    :param created: when an event was created, in Unix time; ``status``: ENABLE, DISABLE or ``REPLICA_SIDE``.
    :param collations: those of a table's columns, by name, or of a routine's parameters, by position.
    :param parameter_collation: that of the parameters that name none, if it is not ``database_collation``. They take it
        from the default schema of the session that creates the routine.
    :param broken: a view that the server cannot open, and that probably cannot be created.
    :param inexact: the parts of ``statement`` that may differ from the object, each with the reason.
    """

    kind: str
    schema: str
    name: str
    statement: bytes
    charset: str = "utf8mb4"
    collation: str = "utf8mb4_0900_ai_ci"
    sql_mode: str = LENIENT
    time_zone: str = "+00:00"
    database_collation: str = ""
    table: str = ""
    position: int = 0
    created: int = 0
    status: str = ""
    collations: Mapping[str, str] = dataclasses.field(default_factory=dict)
    parameter_collation: str = ""
    broken: bool = False
    inexact: tuple[str, ...] = ()

    @property
    def key(self) -> tuple[str, str, str]:
        return self.kind, self.schema, self.name

    @property
    def title(self) -> str:
        """Return the kind and name for a message, such as ``view shop.totals``."""
        return f"{self.kind.lower()} {self.schema}" + ("" if self.kind == SCHEMA else f".{self.name}")

    @property
    def settings(self) -> str:
        """Return the SET statement that must precede ``statement``.

        The server drops or disables a new event whose time has passed, so an event is created at its original time.
        """
        names = ("character_set_client", "collation_connection", "sql_mode", "time_zone")
        values = (self.charset, self.collation, self.sql_mode, self.time_zone)
        pairs = [
            *zip(names, values),
            *[("collation_database", self.parameter_collation)] * bool(self.parameter_collation),
        ]
        assignments = [f"{name} = {text.quote(value.encode()).decode()}" for name, value in pairs]
        return f"SET {', '.join(assignments)}, timestamp = {self.created or 'DEFAULT'}"

    @property
    def comparable(self) -> list[str]:
        """Return the lines by which two definitions are compared; they are the same on all supported versions."""
        if self.kind == TABLE:
            return text.comparable_table(self.statement, self.collations)
        if self.kind == SCHEMA:
            return [text.comparable(self.statement)]
        names = ("charset", "collation", "database_collation", "sql_mode", "time_zone", "position")
        lines = [normalize_definition(f"{name} {getattr(self, name)}") for name in names]
        if self.kind == VIEW:
            return [*lines, text.comparable_view(self.statement)]
        lines.append(normalize_definition(f"collations {' '.join(self.collations.values())}"))
        statement = self.statement.decode("utf-8", "backslashreplace")
        if self.kind == EVENT:
            statement = re.sub(r" PRESERVE (?:ENABLE|DISABLE(?: ON \w+)?)", " PRESERVE", statement, count=1)
        if self.kind == FUNCTION:
            statement = re.sub(r"\) RETURNS .*", lambda found: normalize_definition(found[0]), statement, count=1)
        return [*lines, *statement.split("\n")]

    @property
    def digest(self) -> str:
        return hashlib.sha256("\n".join(self.comparable).encode()).hexdigest()

    def as_dict(self) -> dict[str, Any]:
        """Return JSON values. A statement that is not UTF-8 is in ``hex``."""
        values = dataclasses.asdict(self)
        statement = values.pop("statement")
        shown = {"statement": statement.decode()} if text.is_utf8(statement) else {"hex": statement.hex()}
        return {**values, **shown, "inexact": list(self.inexact)}

    @classmethod
    def from_dict(cls, given: Mapping[str, Any]) -> Definition:
        """Build an instance from the output of ``as_dict``. Unknown keys are ignored.

        :raises KeyError, TypeError, ValueError: the input has another form.
        """
        known = {field.name: given[field.name] for field in dataclasses.fields(cls) if field.name in given}
        statement = bytes.fromhex(given["hex"]) if "hex" in given else given["statement"].encode()
        return cls(**{**known, "statement": statement, "inexact": tuple(given.get("inexact", ()))})


# --- comparing -------------------------------------------------------------------------------------------------------
def difference(expected: Optional[Definition], found: Optional[Definition]) -> str:
    """Describe the first difference between two definitions of one object; empty if there is none. Pure.

    The status of an event is not compared, because replication does not carry it. The text of a stored program is not
    quoted, because it may contain a secret.
    """
    if expected is None or found is None:
        return "" if expected is found else "is missing" if found is None else "should not exist"
    if expected == found:
        return ""
    if expected.broken or found.broken:
        return "cannot be opened" if not expected.broken else ""
    for was, now in itertools.zip_longest(expected.comparable, found.comparable, fillvalue=""):
        if was == now:
            continue
        setting = was.split(" ")[0] in vars(expected) and was.split(" ")[0] == now.split(" ")[0]
        if expected.kind in (SCHEMA, TABLE) or setting:
            return f"has [{_excerpt(now, was)}] instead of [{_excerpt(was, now)}]"
        return "has another text"
    return ""


def _excerpt(line: str, other: str) -> str:
    """Shorten a line to the part in which it starts to differ from the other."""
    same = sum(1 for _pair in itertools.takewhile(lambda pair: pair[0] == pair[1], zip(line, other)))
    start = 0 if same < _SHOWN * 3 // 4 else same - _SHOWN // 2
    return ("..." if start else "") + line[start : start + _SHOWN].strip() + ("..." if line[start + _SHOWN :] else "")


def differences(expected: Iterable[Definition], found: Iterable[Definition]) -> dict[tuple[str, str, str], str]:
    """Return a sentence for each object that is missing, unexpected or different, by ``Definition.key``. Pure."""
    was, now = ({each.key: each for each in side} for side in (expected, found))
    described = ((each, difference(was.get(key), now.get(key))) for key, each in {**now, **was}.items())
    return {each.key: f"{each.title} {what}" for each, what in described if what}


# --- creating --------------------------------------------------------------------------------------------------------
def create(session: Session, definition: Definition, *, within: float) -> None:
    """Run a definition's statement with its settings. The session keeps only the changed default schema.

    A stored program takes ``database_collation`` from its schema as it is now.
    """
    names = ["character_set_client", "collation_connection", "sql_mode", "time_zone"]
    names += ["collation_database"] * bool(definition.parameter_collation)
    if definition.kind != SCHEMA:
        session.execute(f"USE {identifier(definition.schema)}", within=within)
    before = session.one(f"SELECT {', '.join(f'@@{name}' for name in names)}", within=within)
    session.execute(definition.settings, within=within)
    try:
        # PyMySQL sends bytes unchanged.
        session.execute(cast(str, definition.statement), within=within)
    except StatementFailed as error:
        error.evidence["statement"] = f"CREATE {definition.title}"
        raise
    finally:
        if session.usable:
            assignments = ", ".join(f"{name} = %s" for name in names)
            session.execute(f"SET {assignments}, timestamp = DEFAULT", tuple(before.values()), within=within)


# --- reading ---------------------------------------------------------------------------------------------------------
def read(
    session: Session, schemas: Optional[Sequence[str]] = None, *, within: float, live: bool = False
) -> list[Definition]:
    """Return the definitions of these schemas and all their objects, in an order in which they can be created.

    Tables need ``foreign_key_checks = 0``. The session must not be in a read-only transaction. If it has no
    default schema, it may have one afterwards.

    :param schemas: None for all but the system schemas.
    :param live: DDL may run meanwhile; leave out an object that was dropped after it was listed.
    :raises HaError: a session's error.
    """
    listed, found = list_objects(session, schemas, within=within), []
    collations: dict[bytes, list[Row]] = {}
    with _showing(session, within):
        for row in listed:
            try:
                found.append(_read(session, row, within, collations))
            except StatementFailed as error:
                if not live or error.errno not in ER.OBJECT_GONE:
                    raise
    return found


def read_listed(session: Session, listed: Mapping[str, Any], *, within: float) -> Definition:
    """Return the definition of one object of ``list_objects``."""
    with _showing(session, within):
        return _read(session, listed, within, {})


def read_table(session: Session, schema: str, name: str, *, within: float) -> Definition:
    """Return the definition of one base table."""
    return read_listed(session, {"kind": TABLE, "schema": schema, "name": name}, within=within)


def list_objects(session: Session, schemas: Optional[Sequence[str]] = None, *, within: float) -> list[Row]:
    """Return ``kind``, ``schema`` and ``name`` of each object in the order of ``read``; for a trigger, ``table``."""
    names = SYSTEM if schemas is None else tuple(schemas)
    if not names:
        return []
    where = f"`schema` {'NOT IN' if schemas is None else 'IN'} ({', '.join(['%s'] * len(names))})"
    rows = [
        row
        for sql in _OBJECTS
        for row in session.query(f"SELECT * FROM ({sql}) listed WHERE {where}", names, within=StallTimeout(within))
    ]
    graph: graphlib.TopologicalSorter[tuple[str, str]] = graphlib.TopologicalSorter()
    if any(row["kind"] == VIEW for row in rows):
        for view_schema, view, schema, table in sorted(
            tuple(row.values()) for row in session.query(_VIEW_USAGE, within=StallTimeout(within))
        ):
            graph.add((view_schema, view), (schema, table))
    ranks: dict[tuple[str, str], int] = {}
    # RENAME TABLE can make views refer to each other. They are then broken, and reported as such.
    with contextlib.suppress(graphlib.CycleError):
        ranks = {named: rank for rank, named in enumerate(graph.static_order())}

    def order(row: Row) -> tuple[int, int, str, str]:
        rank = ranks.get((row["schema"], row["name"]), -1) if row["kind"] == VIEW else row.get("position", 0)
        return _ORDER.index(row["kind"]), rank, row["schema"], row["name"]

    return sorted(rows, key=order)


@contextlib.contextmanager
def _showing(session: Session, within: float) -> Iterator[None]:
    """Make SHOW CREATE print generated primary keys, and return to the session's default schema, if any."""
    default = session.one("SELECT DATABASE() AS name", within=within)["name"]
    hidden = session.one(f"SHOW SESSION VARIABLES LIKE '{_SHOW_GIPK}'", within=within).get("Value") == "OFF"
    if hidden:
        session.execute(f"SET SESSION {_SHOW_GIPK} = ON", within=within)
    try:
        yield
    finally:
        if hidden and session.usable:
            session.execute(f"SET SESSION {_SHOW_GIPK} = OFF", within=within)
        if default and session.usable:
            session.execute(f"USE {identifier(default)}", within=within)


def _read(session: Session, listed: Mapping[str, Any], within: float, collations: dict[bytes, list[Row]]) -> Definition:
    """Read the exact definition of one listed object with SHOW CREATE.

    :param collations: a cache of the collation query, which is the slowest. Tables with the same definition share an
        entry.
    """
    kind, schema, name = str(listed["kind"]), str(listed["schema"]), str(listed["name"])
    named = identifier(schema) if kind == SCHEMA else f"{identifier(schema)}.{identifier(name)}"
    if kind == VIEW:
        # The server omits the default schema from the names in a view, so it must always be the same one.
        session.execute(f"USE {identifier(schema)}", within=within)
    session.execute("SET SESSION character_set_results = binary", within=within)
    try:
        result = session.query_exact(f"SHOW CREATE {kind} {named}", within=within, most=1)
        notes = session.query("SHOW WARNINGS", within=within) if kind == VIEW else []
    finally:
        if session.usable:
            session.execute("SET SESSION character_set_results = utf8mb4", within=within)
    shown = {
        column: value.encode() if isinstance(value, str) else value
        for column, value in zip(result.columns, result.rows[0])
    }
    column = {SCHEMA: "Create Database", TRIGGER: "SQL Original Statement"}.get(kind, f"Create {kind.title()}")
    if shown[column] is None:
        raise StatementFailed(
            "sql_error",
            f"{session.name}: this account may not read the definition of {kind.lower()} {schema}.{name}",
            next_step="Grant it SHOW_ROUTINE ON *.*.",
        )
    found = Definition(kind, schema, name, shown[column])
    if kind == SCHEMA:
        return found
    if kind == TABLE:
        shape = shape_of(found.statement)
        rows = collations.get(shape)
        if rows is None:
            rows = session.query(_COLLATIONS, (schema, name), within=within)
            if len(collations) < MOST_CACHED:
                collations[shape] = rows
        return _exact_table(session, found, rows, within)
    found = dataclasses.replace(
        found, charset=shown["character_set_client"].decode(), collation=shown["collation_connection"].decode()
    )
    if kind == VIEW:
        return dataclasses.replace(found, broken=any(int(note["Code"]) == ER.VIEW_INVALID for note in notes))
    found = dataclasses.replace(
        found,
        sql_mode=shown["sql_mode"].decode(),
        time_zone=shown.get("time_zone", b"+00:00").decode(),
        database_collation=shown["Database Collation"].decode(),
        table=str(listed.get("table", "")),
        position=int(listed.get("position", 0)),
        created=int(listed.get("created", 0)),
    )
    if kind in (FUNCTION, PROCEDURE):
        found = _with_parameters(session, found, within)
    return exact_program(session, found, within=within)


def _with_parameters(session: Session, routine: Definition, within: float) -> Definition:
    rows = session.query(_PARAMETERS, routine.key, within=within)
    collations = {str(row["position"]): str(row["collation"]) for row in rows}
    program = text.split_program(routine.statement)
    positions = text.with_default_charset(program.parameters) if program else []
    taken = next((collations[str(each)] for each in positions if str(each) in collations), routine.database_collation)
    other = "" if taken == routine.database_collation else taken
    return dataclasses.replace(routine, collations=collations, parameter_collation=other)


def exact_program(session: Session, shown: Definition, *, within: float) -> Definition:
    """Turn a stored program as SHOW CREATE prints it into one that can be created. Any server converts the text."""
    program = text.split_program(shown.statement)
    if program is None:
        doubtful = shown.charset not in text.UTF8 and not shown.statement.isascii()
        return dataclasses.replace(shown, inexact=("its name and comment, which mix two encodings",) * doubtful)
    inexact = []
    if b"?" in program.returns:
        inexact.append("its return type, in which MySQL prints an emoji as ?")

    def encode(part: bytes) -> bytes:
        if part.isascii() or shown.charset in (*text.UTF8, "binary"):
            return part
        sql = f"SELECT HEX(CONVERT(CONVERT(UNHEX(%s) USING utf8mb4) USING {identifier(shown.charset)})) AS converted"
        converted = bytes.fromhex(session.one(sql, (part.hex(),), within=within)["converted"])
        if converted.count(b"?") > part.count(b"?"):
            inexact.append(f"its name, definer or comment, which its character set {shown.charset} cannot represent")
        return converted

    statement = text.join_program(program, shown.sql_mode, encode)
    status = REPLICA_SIDE if " ON " in program.status else program.status
    return dataclasses.replace(shown, statement=statement, status=status, inexact=tuple(inexact))


def _exact_table(session: Session, shown: Definition, rows: Sequence[Row], within: float) -> Definition:
    charsets = {row["name"]: row["charset"] for row in rows}
    corrected, inexact = {}, []
    for column in text.columns(shown.statement):
        charset = charsets.get(column.name, "binary")
        exact = column
        if any(_doubtful(label, charset) for label in column.labels):
            labels = _labels(session, shown, column, charset, within)
            exact = exact._replace(labels=labels or column.labels)
            if not labels:
                inexact.append(
                    f"the members of column {column.name}, which can be read only with the privilege"
                    " CREATE TEMPORARY TABLES and binlog_format ROW"
                )
        if column.default and (column.type == "float" or _doubtful(column.default, charset)):
            exact = exact._replace(default=_default(session, shown, column, charset, within))
        if exact != column:
            corrected[column.name] = exact
    return dataclasses.replace(
        shown,
        statement=text.as_utf8(text.with_columns(shown.statement, corrected)),
        collations={row["name"]: row["collation"] for row in rows},
        inexact=tuple(inexact),
    )


def _doubtful(literal: bytes, charset: str) -> bool:
    """Return whether a printed string may stand for other bytes."""
    return charset != "binary" and (b"?" in literal or not (literal.isascii() or charset in _REVERSIBLE))


def _forms(value: str, charset: str) -> str:
    """Return the select list that ``_literal`` needs."""
    unicode = f"CONVERT({value} USING utf8mb4)"
    return f"HEX({value}) AS raw, HEX({unicode}) AS utf8, HEX(CONVERT({unicode} USING {identifier(charset)})) AS back"


def _literal(row: Row) -> bytes:
    """Return a value as text if that converts back to the same bytes, and otherwise in hexadecimal."""
    if row["raw"] == row["back"]:
        return text.quote(bytes.fromhex(row["utf8"]))
    return text.hexadecimal(bytes.fromhex(row["raw"]))


def _one_row(table: Definition, column: Column) -> str:
    """Return a query for one row with a column of the same type and default. It reads no row of the table."""
    named = f"{identifier(table.schema)}.{identifier(table.name)}"
    return f"SELECT t.{identifier(column.name)} AS v FROM (SELECT 1) one LEFT JOIN {named} t ON FALSE LIMIT 1"


def _default(session: Session, table: Definition, column: Column, charset: str, within: float) -> Optional[bytes]:
    source = f"FROM ({_one_row(table, column)}) copied"
    if column.type != "float":
        row = session.one(f"SELECT {_forms('DEFAULT(v)', charset)} {source}", within=within)
        return column.default if row["raw"] is None else _literal(row)
    value = session.one(f"SELECT CAST(DEFAULT(v) AS DOUBLE) AS v {source}", within=within)["v"]
    printed = float(text.unescape(column.default or b"'0'"))
    same = value is None or struct.pack("f", printed) == struct.pack("f", value)
    return column.default if same else text.quote(repr(value).encode())


def _labels(session: Session, table: Definition, column: Column, charset: str, within: float) -> tuple[bytes, ...]:
    """Read the members of an ENUM or SET by storing each in a temporary table; empty if that is not possible."""
    if not session.one("SELECT @@binlog_format = 'ROW' OR NOT (@@log_bin AND @@sql_log_bin) AS ok", within=within)[
        "ok"
    ]:
        # The temporary table would be logged: on a replica, as an errant transaction.
        return ()
    temporary = f"{identifier(table.schema)}.{identifier(_LABELS)}"
    # Only a lenient sql_mode accepts members that are equal in their collation, as all emoji are in some.
    mode = session.one("SELECT @@sql_mode AS mode", within=within)["mode"]
    session.execute("SET SESSION sql_mode = ''", within=within)
    try:
        key = "(n INT NOT NULL DEFAULT 0 PRIMARY KEY)"
        session.execute(f"CREATE TEMPORARY TABLE {temporary} {key} {_one_row(table, column)}", within=within)
        try:
            numbers = (1 << at if column.type == "set" else at + 1 for at in range(len(column.labels)))
            values = ", ".join(f"({at}, {number})" for at, number in enumerate(numbers, 1))
            session.execute(f"INSERT INTO {temporary} (n, v) VALUES {values}", within=within)
            rows = session.query(f"SELECT {_forms('v', charset)} FROM {temporary} WHERE n ORDER BY n", within=within)
        finally:
            session.execute(f"DROP TEMPORARY TABLE {temporary}", within=within)
    except StatementFailed as error:
        if error.errno not in _DENIED:
            raise
        return ()
    finally:
        if session.usable:
            session.execute("SET SESSION sql_mode = %s", (mode,), within=within)
    return tuple(_literal(row) for row in rows)
