# SPDX-License-Identifier: BSD-2-Clause
"""Find the tables, views and schemas that a logged statement names. Pure.

There is no grammar: comments and strings are skipped, and the statement's first words determine where the names are. If
that is not enough, the caller gets an exception; nothing is guessed.
"""

from __future__ import annotations

from typing import Any, Callable, Mapping, Optional, Sequence

from ..sql_text import tokens_of
from .statement_names import TableName, name_at, names_at, part_at


class Unfit(Exception):
    """The statement does not identify an object that can be compared. The message contains no values."""


_KIND_WITHIN = 20
"""Number of leading words searched for the object type, as in CREATE ALGORITHM ... DEFINER ... SQL SECURITY ... VIEW.
"""


def objects_of(statement: Mapping[str, Any]) -> tuple[TableName, ...]:
    """Return the tables, views and schemas whose definitions a logged statement affects.

    :raises Unfit: it affects another kind of object, or data that it does not identify.
    """
    tokens = list(tokens_of(str(statement["text"])))
    words = [token.upper() for token in tokens]
    verb = str(statement["verb"]) or " ".join(word for word in words[:2] if word.isalpha())
    reader = _Reader(tokens, words, str(statement["schema"]))
    kind = next((word for word in words[1:_KIND_WITHIN] if word in _KINDS), "")
    found: tuple[TableName, ...] = ()
    if words[:1] in (["CREATE"], ["ALTER"], ["DROP"], ["RENAME"]) and kind:
        found = _KINDS[kind](reader, words.index(kind) + 1)
    if not found:
        raise Unfit(f"the effect of {verb or 'a statement without text'} is not compared")
    return found


class _Reader:
    def __init__(self, tokens: Sequence[str], words: Sequence[str], schema: str) -> None:
        self.tokens, self.words, self._schema = tokens, words, schema

    def skip_if_exists(self, index: int) -> int:
        """Return the index after IF [NOT] EXISTS in a CREATE or DROP statement."""
        while self.words[0] in ("CREATE", "DROP") and self.words[index : index + 1] in (["IF"], ["NOT"], ["EXISTS"]):
            index += 1
        return index

    def name(self, index: int) -> tuple[Optional[TableName], int]:
        """Return the name at an index, and the index after it."""
        return name_at(self.tokens, self.skip_if_exists(index), self._schema)

    def names(self, index: int, between: Sequence[str]) -> tuple[TableName, ...]:
        """Return the names, separated by one of these words, that end the statement."""
        return names_at(self.tokens, self.skip_if_exists(index), self._schema, between)


def _tables(reader: _Reader, index: int) -> tuple[TableName, ...]:
    if reader.words[0] == "DROP":
        return reader.names(index, (",",))
    if reader.words[0] == "RENAME":
        return reader.names(index, (",", "TO"))
    named, after = reader.name(index)
    found = [named] if named else []
    if reader.words[0] == "ALTER":
        if {"PARTITION", "DISCARD", "IMPORT"} & set(reader.words[after:]):
            raise Unfit("the effect of ALTER TABLE on partitions or tablespace files is not compared")
        for number, word in enumerate(reader.words[after:], after):
            following = reader.words[number + 1 : number + 2]
            if word == "RENAME" and following and following[0] not in ("COLUMN", "INDEX", "KEY"):
                other, _after = reader.name(number + (2 if following[0] in ("TO", "AS") else 1))
                if other is None:
                    raise Unfit("the table renamed by ALTER TABLE is not compared")
                found.append(other)
    return tuple(found)


def _indexed(reader: _Reader, index: int) -> tuple[TableName, ...]:
    index = reader.words.index("ON", index) + 1 if "ON" in reader.words[index:] else len(reader.words)
    named, _after = reader.name(index)
    return (named,) if named else ()


def _schema(reader: _Reader, index: int) -> tuple[TableName, ...]:
    schema = part_at(reader.tokens, reader.skip_if_exists(index))
    return (TableName(schema, ""),) if schema else ()


_KINDS: Mapping[str, Callable[[_Reader, int], tuple[TableName, ...]]] = {
    "TABLE": _tables,
    "TABLES": _tables,
    "VIEW": _tables,
    "INDEX": _indexed,
    "DATABASE": _schema,
    "SCHEMA": _schema,
    # These object types can precede one of the words above, which is then not the type of the object.
    "TRIGGER": lambda _reader, _index: (),
    "PROCEDURE": lambda _reader, _index: (),
    "FUNCTION": lambda _reader, _index: (),
    "EVENT": lambda _reader, _index: (),
    "USER": lambda _reader, _index: (),
    "ROLE": lambda _reader, _index: (),
    "SERVER": lambda _reader, _index: (),
    "TABLESPACE": lambda _reader, _index: (),
}
