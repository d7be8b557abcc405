# SPDX-License-Identifier: BSD-2-Clause
"""Determine the scope of a statement logged as text: the tables whose rows it may have changed. Pure.

With ``binlog_format=STATEMENT`` the changed rows are not in the binlog, and the text does not name the tables reached
through triggers, views and functions. But the event lists the schema of every table used, including those. So the scope
is all tables of these schemas, or all tables if the event does not list them. The scope of DDL is the tables that it
names.

Names are tokenized as by MySQL's lexer. If a name or a list of names cannot be fully parsed, the scope is all tables,
never the table that a partial name suggests.
"""

from __future__ import annotations

from typing import NamedTuple, Sequence

from ..sql_text import tokens_of
from .charsets import UTF8, codec_of
from .events import Query
from .statement_names import TableName, name_at, names_at, part_at

STATEMENT, DDL = "statement", "ddl"


class StatementScope(NamedTuple):
    """The tables that a statement may have changed.

    :param why: ``statement`` or ``ddl``; empty if it changed no rows.
    :param named: tables, and schemas (with an empty ``table``).
    :param everything: any table may have changed.
    :param verb: the statement's first words, for display; never a value.
    """

    why: str
    named: tuple[TableName, ...] = ()
    everything: bool = False
    verb: str = ""


NOTHING = StatementScope("")

_TRANSACTION_CONTROL = frozenset({"BEGIN", "COMMIT", "ROLLBACK", "SAVEPOINT", "RELEASE", "XA"})
"""Transaction control statements. The rows of an XA transaction are attributed at XA_PREPARE (``touched``)."""
_WRITES = frozenset({"INSERT", "REPLACE", "UPDATE", "DELETE", "LOAD"})
_DDL_VERBS = frozenset({"CREATE", "ALTER", "DROP", "RENAME", "TRUNCATE"})
_WITHOUT_ROWS = frozenset(
    {"VIEW", "TRIGGER", "PROCEDURE", "FUNCTION", "EVENT", "USER", "ROLE", "SERVER", "TABLESPACE", "INSTANCE"}
)
"""Object types that have no rows of their own."""
_HARMLESS = frozenset({"GRANT", "REVOKE", "FLUSH", "ANALYZE", "OPTIMIZE", "SET"})
_BEFORE_KIND = 20
_TABLES, _SCHEMAS = ("TABLE", "TABLES"), ("DATABASE", "SCHEMA")
_KINDS = _WITHOUT_ROWS | {*_TABLES, *_SCHEMAS, "INDEX"}
_AFTER_VERB = frozenset({"LOW_PRIORITY", "DELAYED", "HIGH_PRIORITY", "QUICK", "IGNORE"})
_HEAD = 4096
"""Number of leading characters used to classify a statement."""
_MAX_DDL_LENGTH = 1 << 20
"""Maximum length of DDL that is parsed, in characters; the scope of longer DDL is all tables."""


def scope_of(query: Query) -> StatementScope:
    """Return the scope of a QUERY or EXECUTE_LOAD_QUERY event."""
    head = list(tokens_of(query.text[:_HEAD]))
    first = head[0].upper() if head else ""
    if first in _TRANSACTION_CONTROL or first in _HARMLESS:
        return NOTHING
    if first in _WRITES:
        return _dml_scope(query, head)
    if first in _DDL_VERBS:
        return _ddl_scope(query, head)
    return StatementScope(STATEMENT, (), True, _safe_verb(first))


def _readable(query: Query) -> bool:
    """Return whether the text can be tokenized reliably.

    In a character set other than UTF-8, letters and even quotes may be misread. The meaning of a backslash in a string
    depends on the session's ``sql_mode``.
    """
    plain = query.text.isascii() or (query.client is not None and codec_of(query.client) == UTF8)
    return plain and "\\" not in query.text


def _safe_verb(word: str) -> str:
    return word if word.isalpha() else ""


def _dml_scope(query: Query, tokens: list[str]) -> StatementScope:
    """Return the scope of DML. The schemas define it; the table after the first words is included for display."""
    words = [token.upper() for token in tokens]
    verb = words[0]
    if not query.databases:
        return StatementScope(STATEMENT, (), True, verb)
    index = 1
    if verb == "LOAD":
        index = words.index("TABLE") + 1 if "TABLE" in words else len(words)
    while words[index : index + 1] and words[index] in _AFTER_VERB | {"INTO", "FROM"}:
        index += 1
    named, _after = name_at(tokens, index, query.schema)
    schemas = (TableName(schema, "") for schema in query.databases)
    return StatementScope(STATEMENT, (*((named,) if named else ()), *schemas), False, verb)


def _ddl_scope(query: Query, head: list[str]) -> StatementScope:
    first, *following = (token.upper() for token in head[:_BEFORE_KIND])
    kind = next((word for word in following if word in _KINDS), "")
    verb = f"{first} {kind}".strip()
    if kind in _WITHOUT_ROWS and first != "TRUNCATE":
        return NOTHING
    if len(query.text) > _MAX_DDL_LENGTH or not _readable(query):
        return StatementScope(DDL, (), True, verb)
    definition = _Definition(list(tokens_of(query.text)), query.schema)
    if first == "TRUNCATE":
        named = definition.truncated()
        return StatementScope(DDL, named, not named, "TRUNCATE")
    named = definition.named(first, kind)
    if first == "CREATE" and kind == "TABLE" and definition.takes_rows:
        # Logged as a statement, so its SELECT runs on every server, and functions that it calls may write too.
        if not query.databases:
            return StatementScope(STATEMENT, named, True, verb)
        return StatementScope(STATEMENT, (*named, *(TableName(each, "") for each in query.databases)), not named, verb)
    return StatementScope(DDL, named, not named, verb)


class _Definition:
    """A DDL statement. Its methods return no names if it cannot be parsed."""

    def __init__(self, tokens: Sequence[str], schema: str) -> None:
        self._tokens, self._schema = tokens, schema
        self._words = [token.upper() for token in tokens]

    @property
    def takes_rows(self) -> bool:
        """Return whether CREATE TABLE has a query: SELECT, TABLE or VALUES ROW (plain VALUES defines partitions)."""
        words = self._words
        return "SELECT" in words or words.count("TABLE") > 1 or ("VALUES", "ROW") in zip(words, words[1:])

    def truncated(self) -> tuple[TableName, ...]:
        return self._list(2 if self._words[1:2] == ["TABLE"] else 1, ())

    def named(self, first: str, kind: str) -> tuple[TableName, ...]:
        """Return the objects named. ``first``: the statement's first word; ``kind``: the object type."""
        if kind not in self._words:
            return ()
        index = self._words.index(kind) + 1
        while first in ("CREATE", "DROP") and self._words[index : index + 1] in (["IF"], ["NOT"], ["EXISTS"]):
            index += 1
        if kind in _SCHEMAS:
            schema = part_at(self._tokens, index)
            return (TableName(schema, ""),) if schema else ()
        if first == "DROP" and kind in _TABLES:
            return self._list(index, (",",))
        if first == "RENAME" and kind in _TABLES:
            return self._list(index, (",", "TO"))
        if first == "ALTER" and kind in _TABLES:
            return self._altered(index)
        if kind == "INDEX":
            index = self._words.index("ON", index) + 1 if "ON" in self._words[index:] else len(self._words)
        named, _after = name_at(self._tokens, index, self._schema)
        return (named,) if named else ()

    def _list(self, index: int, between: Sequence[str]) -> tuple[TableName, ...]:
        return names_at(self._tokens, index, self._schema, between)

    def _altered(self, index: int) -> tuple[TableName, ...]:
        """Return the altered table, its new name, and any table exchanged with a partition."""
        words = self._words
        indexes = [index]
        _named, after = name_at(self._tokens, index, self._schema)
        for at in range(after, len(words)):
            following = words[at + 1 : at + 2]
            if words[at] == "RENAME" and following not in (["COLUMN"], ["INDEX"], ["KEY"]):
                indexes.append(at + (2 if following in (["TO"], ["AS"], ["="]) else 1))
            elif words[at] == "WITH" and following == ["TABLE"]:
                indexes.append(at + 2)
        found = [named for named, _after in (name_at(self._tokens, each, self._schema) for each in indexes) if named]
        return tuple(found) if len(found) == len(indexes) else ()
