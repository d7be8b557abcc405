# SPDX-License-Identifier: BSD-2-Clause
"""Parse and correct the output of SHOW CREATE, as sent with ``character_set_results = binary``. Pure.

That output mixes encodings. In a table, a literal in an expression has the bytes of its own character set. In a stored
program, the parameters and the body are in the character set of the client that created it, and the rest is UTF-8.
"""

from __future__ import annotations

import re
from typing import Callable, Iterator, Mapping, NamedTuple, Optional

from ..rows.definitions import normalize_definition
from ..sql_text import BACKTICKED, SINGLE_QUOTED

UTF8 = ("utf8", "utf8mb3", "utf8mb4")

_NAME = rb'(?:%s|"(?:[^"]|"")*")' % BACKTICKED.encode()
_STRING = SINGLE_QUOTED.encode()
_QUOTED = re.compile(rb"%s|(?:(?<![\w$])_(?P<charset>[a-z0-9]+))?(?P<string>%s)" % (_NAME, _STRING), re.DOTALL)
_ESCAPE = re.compile(rb"\\(.)|''", re.DOTALL)
_ESCAPED = {b"0": b"\0", b"n": b"\n", b"r": b"\r", b"Z": b"\x1a"}
_LABEL = re.compile(rb"x?%s" % _STRING, re.DOTALL)
_COLUMN = re.compile(
    rb"^  (?P<name>%s) (?P<type>\w+)(?:\((?P<labels>(?:%s,?)+)\)|\([\d,]+\))?(?: unsigned)?(?: zerofill)?"
    rb"(?P<charset>(?: CHARACTER SET \w+)?(?: COLLATE \w+)?)"
    rb"(?:(?: NOT NULL| NULL)? DEFAULT (?P<default>%s))?" % (_NAME, _LABEL.pattern, _STRING),
    re.DOTALL | re.MULTILINE,
)
_VERSION_COMMENT = re.compile(rb"%s|%s|(/\*!)\d{5,6}" % (_NAME, _STRING), re.DOTALL)

_HEAD = re.compile(rb"CREATE (?:DEFINER=%s@%s )?(?P<kind>[A-Z]+) %s" % (_NAME, _NAME, _NAME))
_TRIGGER_HEAD = re.compile(rb" \w+ \w+ ON (?:%s\.)?(?P<table>%s) FOR EACH ROW " % (_NAME, _NAME))
_EVENT_HEAD = re.compile(
    rb" ON SCHEDULE .*? PRESERVE (?P<status>ENABLE|DISABLE(?: ON \w+)?)(?: COMMENT (?P<comment>%s))? DO " % _STRING,
    re.DOTALL,
)
_ROUTINE_HEAD = re.compile(
    rb"(?P<returns> RETURNS (?:%s|[^\n'])*)?\n(?:    (?:NO SQL|\w+ SQL DATA|DETERMINISTIC|SQL SECURITY \w+)\n)*"
    rb"(?:    COMMENT (?P<comment>%s)\n)?" % (_STRING, _STRING),
    re.DOTALL,
)
_PARAMETER_TOKEN = re.compile(rb"%s|%s|/\*.*?\*/|(?:--\s|#)[^\n]*|[(),]" % (_NAME, _STRING), re.DOTALL)
_OWN_CHARSET = re.compile(
    rb"\b(?:CHARSET|CHAR(?:ACTER)?\s+SET|COLLATE|BINARY|ASCII|UNICODE|NCHAR|NVARCHAR|NATIONAL)\b", re.IGNORECASE
)
_NOT_NULL = re.compile(r"\(\S+ is not null\)| and | where |[()]")


def unescape(literal: bytes) -> bytes:
    """Return the value of a quoted string as the server prints it."""
    return _ESCAPE.sub(lambda found: _ESCAPED.get(found[1], found[1] or b"'"), literal[1:-1])


def quote(value: bytes) -> bytes:
    """Quote a string as the server prints it."""
    for plain, escaped in ((b"\\", b"\\\\"), (b"'", b"''"), (b"\0", b"\\0"), (b"\n", b"\\n"), (b"\r", b"\\r")):
        value = value.replace(plain, escaped)
    return b"'%s'" % value


def hexadecimal(value: bytes) -> bytes:
    return b"x'%s'" % value.hex().encode()


def unquote_name(name: bytes) -> str:
    return name[1:-1].replace(name[:1] * 2, name[:1]).decode("utf-8", "replace")


def is_utf8(text: bytes) -> bool:
    return text.decode("utf-8", "ignore").encode() == text


# --- tables ----------------------------------------------------------------------------------------------------------
class Column(NamedTuple):
    """A column in CREATE TABLE. ``labels``: of an ENUM or SET; ``default``: if it is a string. Both are quoted."""

    name: str
    type: str
    labels: tuple[bytes, ...]
    default: Optional[bytes]


def _column(found: re.Match[bytes]) -> Column:
    labels = tuple(_LABEL.findall(found["labels"] or b""))
    return Column(unquote_name(found["name"]), found["type"].decode(), labels, found["default"])


def columns(table: bytes) -> list[Column]:
    return [_column(found) for found in _COLUMN.finditer(table)]


def with_columns(table: bytes, corrected: Mapping[str, Column]) -> bytes:
    """Return CREATE TABLE with the labels and defaults of these columns replaced."""

    def replace(found: re.Match[bytes]) -> bytes:
        column, text, start = corrected.get(unquote_name(found["name"])), found[0], found.start()
        if column is not None:
            for group, value in (("default", column.default), ("labels", b",".join(column.labels))):
                if value and found[group]:
                    text = text[: found.start(group) - start] + value + text[found.end(group) - start :]
        return text

    return _COLUMN.sub(replace, table)


def as_utf8(table: bytes) -> bytes:
    """Return CREATE TABLE as valid UTF-8: a literal in another encoding is written in hexadecimal."""

    def replace(found: re.Match[bytes]) -> bytes:
        string, charset = found["string"], found["charset"]
        if string is None or string.isascii() or (is_utf8(string) and (charset or b"utf8").decode() in UTF8):
            return found[0]
        return (b"_%s " % charset if charset else b"") + hexadecimal(unescape(string))

    return _QUOTED.sub(replace, table)


def expression_literals(table: bytes) -> Iterator[bytes]:
    """Yield the quoted strings in the expressions of a table."""
    return (found["string"] for found in _QUOTED.finditer(table) if found["charset"])


def comparable_table(table: bytes, collations: Mapping[str, str]) -> list[str]:
    """Return the lines of CREATE TABLE in a form that depends neither on the version nor on the table's history.

    The server prints a column's collation only if it was once given explicitly, and keys in the order of their
    creation. It labels a literal with the character set of the last client that altered the table.

    :param collations: by column name.
    """

    def collate(found: re.Match[bytes]) -> bytes:
        collation, start = collations.get(unquote_name(found["name"])), found.start()
        clause = f" COLLATE {collation}".encode() if collation else b""
        return found[0][: found.start("charset") - start] + clause + found[0][found.end("charset") - start :]

    lines = [line.rstrip(",") for line in comparable(_COLUMN.sub(collate, table)).split("\n")]
    end = next((at for at, line in enumerate(lines) if line.startswith(")")), len(lines))
    keys = sorted(line for line in lines[1:end] if not line.startswith("  `"))
    return [*(line for line in lines[1:end] if line.startswith("  `")), *keys, *lines[end:]]


def comparable(statement: bytes) -> str:
    """Return a statement that the server has generated, without the spellings that differ between versions."""

    def unlabel(found: re.Match[bytes]) -> bytes:
        charset, string = found["charset"], found["string"]
        same = charset and (charset.decode() in UTF8 or (charset in (b"latin1", b"ascii") and string.isascii()))
        return string if same else found[0]

    plain = _VERSION_COMMENT.sub(lambda found: found[1] or found[0], _QUOTED.sub(unlabel, statement))
    return normalize_definition(plain.decode("utf-8", "backslashreplace"))


def comparable_view(view: bytes) -> str:
    """Normalize a view's definition like ``comparable``, and drop IS NOT NULL conditions if it has an INTERSECT.

    MySQL 9.7 adds such conditions to an INTERSECT whenever it prints the view.
    """
    text = comparable(view)
    return _NOT_NULL.sub("", text) if " intersect " in text else text


# --- stored programs -------------------------------------------------------------------------------------------------
class Program(NamedTuple):
    """CREATE for a routine, trigger or event, in four parts.

    ``head`` and ``options`` are UTF-8; ``parameters`` and ``body`` are in the client's character set.
    """

    head: bytes
    parameters: bytes
    options: bytes
    body: bytes
    kind: str
    name: str
    table: str = ""
    comment: bytes = b""
    returns: bytes = b""
    status: str = ""


def split_program(statement: bytes) -> Optional[Program]:
    """Split the statement; None if it does not have the form that the server prints."""
    head = _HEAD.match(statement)
    if head is None:
        return None
    kind, start = head["kind"].decode(), head.end()
    pattern = {"TRIGGER": _TRIGGER_HEAD, "EVENT": _EVENT_HEAD}.get(kind, _ROUTINE_HEAD)
    end = _end_of_parameters(statement, start) if pattern is _ROUTINE_HEAD else start
    options = pattern.match(statement, end)
    if options is None:
        return None
    found = options.groupdict(b"")
    return Program(
        head[0],
        statement[start:end],
        options[0],
        statement[options.end() :],
        kind,
        unquote_name(re.findall(_NAME, head[0])[-1]),
        unquote_name(found["table"]) if "table" in found else "",
        found.get("comment", b""),
        found.get("returns", b""),
        found.get("status", b"").decode(),
    )


def _end_of_parameters(statement: bytes, start: int) -> int:
    depth = 0
    for token in _PARAMETER_TOKEN.finditer(statement, start):
        depth += {b"(": 1, b")": -1}.get(token[0], 0)
        if not depth:
            return token.end()
    return start


def with_default_charset(parameters: bytes) -> list[int]:
    """Return the positions, from 1, of the parameters that name no character set or collation."""
    declarations, depth, end = [b""], 0, 0
    for token in _PARAMETER_TOKEN.finditer(parameters):
        declarations[-1] += parameters[end : token.start()] + b" "
        depth, end = depth + {b"(": 1, b")": -1}.get(token[0], 0), token.end()
        if token[0] == b"," and depth == 1:
            declarations.append(b"")
    return [position for position, each in enumerate(declarations, 1) if not _OWN_CHARSET.search(each)]


def join_program(program: Program, sql_mode: str, encode: Callable[[bytes], bytes]) -> bytes:
    """Return the statement as the program's own client would have to send it.

    :param encode: converts UTF-8 to the client's character set.
    """
    options = program.options
    if "NO_BACKSLASH_ESCAPES" in sql_mode:
        # The server prints backslash escapes in any case.
        options = re.sub(
            _STRING, lambda found: b"'%s'" % unescape(found[0]).replace(b"'", b"''"), options, flags=re.DOTALL
        )
    return encode(program.head) + program.parameters + encode(options) + program.body
