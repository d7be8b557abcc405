# SPDX-License-Identifier: BSD-2-Clause
"""Load the definitions of a dump that has no ``definitions.jsonl``, in which the dump tools wrote them.

What the stored bytes allow is corrected. There is nothing to compare the result with, so everything that has the marks
of a known loss is named in a warning.
"""

from __future__ import annotations

import re
from typing import Collection, Iterable, Iterator, Optional

from ..backup import definition_text as text
from ..backup.definitions import PROCEDURE, TABLE, VIEW, Definition, exact_program
from ..backup.full.dump_definitions import HEAD
from ..server.session import Session

_BINARY = b"/*!40101 SET NAMES binary*/;\n"
_PROGRAM = re.compile(
    rb"^SET NAMES utf8mb4;;\nUSE (?P<schema>`(?:[^`]|``)*`);;\n"
    rb"SET character_set_client = '(?P<charset>\w+)', collation_connection = '(?P<collation>\w+)';;\n"
    rb"SET sql_mode = '(?P<sql_mode>[\w,]*)';;\n(?:SET time_zone = '(?P<time_zone>[^']*)';;\n)?",
    re.MULTILINE,
)
_BEYOND_UTF8MB3 = ("utf8mb4", "utf16", "utf32", "gb18030")
_FLOAT_DIGITS = 6


def corrected_table(stored: bytes) -> Optional[bytes]:
    """Correct a CREATE TABLE file of a mydumper backup. Pure.

    mydumper labels its UTF-8 text as binary, so the server would take it for the character set of each column. It also
    omits the time zone of TIMESTAMP defaults.

    :returns: None for a file that the fallback dump wrote, which lost characters in expressions.
    """
    return HEAD + text.as_utf8(stored[len(_BINARY) :]) if stored.startswith(_BINARY) else None


def programs(script: bytes, taken_at: float, session: Session, *, within: float) -> Iterator[Definition]:
    """Yield the stored programs in ``programs.sql``, which has them as SHOW CREATE prints them."""
    heads = list(_PROGRAM.finditer(script))
    for head, end in zip(heads, [*(each.start() for each in heads[1:]), len(script)]):
        statement = script[head.end() : end].removesuffix(b";;\n")
        parts = text.split_program(statement)
        shown = Definition(
            parts.kind if parts else PROCEDURE,
            text.unquote_name(head["schema"]),
            parts.name if parts else "",
            statement,
            charset=head["charset"].decode(),
            collation=head["collation"].decode(),
            sql_mode=head["sql_mode"].decode(),
            time_zone=(head["time_zone"] or b"+00:00").decode(),
            table=parts.table if parts else "",
            created=int(taken_at),
        )
        yield exact_program(session, shown, within=within)


def warnings(loaded: Iterable[Definition], by_fallback: Collection[str], *, by_mysqldump: bool) -> list[str]:
    """Return a sentence for each loaded definition that the dump may have changed. Pure."""
    return [
        f"{each.title} may differ from the source: {reason}. This dump does not record its definitions; compare it"
        " with the application's schema, or restore a backup taken by clone"
        for each in loaded
        for reason in (_table_doubts(each, by_fallback) if each.kind == TABLE else _program_doubts(each, by_mysqldump))
    ]


def _table_doubts(table: Definition, by_fallback: Collection[str]) -> Iterator[str]:
    for column in text.columns(table.statement):
        wide = table.collations.get(column.name, "").startswith(_BEYOND_UTF8MB3)
        if wide and any(b"?" in each for each in (*column.labels, column.default or b"")):
            yield f"a ? in the members or the default of column {column.name} may have been an emoji"
        digits = re.sub(rb"e.*|\D", b"", column.default or b"").strip(b"0")
        if column.type == "float" and len(digits) >= _FLOAT_DIGITS:
            yield f"the default of column {column.name} may have been rounded to six digits"
    if f"{table.schema}.{table.name}" in by_fallback and b"?" in b"".join(text.expression_literals(table.statement)):
        yield "a ? in an expression may have been another character"


def _program_doubts(program: Definition, by_mysqldump: bool) -> Iterator[str]:
    parts = None if program.kind == VIEW else text.split_program(program.statement)
    if parts is None:
        return
    if b"?" in parts.returns:
        yield "a ? in its return type may have been an emoji"
    if by_mysqldump and program.charset not in text.UTF8 and not (parts.head + parts.options).isascii():
        yield f"its name and comment were read as {program.charset} instead of UTF-8"
    if by_mysqldump and "NO_BACKSLASH_ESCAPES" in program.sql_mode and b"\\" in parts.comment:
        yield "backslashes were added to its comment"
