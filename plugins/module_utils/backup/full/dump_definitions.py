# SPDX-License-Identifier: BSD-2-Clause
"""Write the definitions of a logical backup. The dump tools write only rows, because both change definitions.

A script is input for the ``mysql`` client. ``definitions.jsonl`` has the same definitions for the comparison after a
restore, one ``Definition`` with its digest on each line.
"""

from __future__ import annotations

import json
import re
from typing import Iterable, Iterator, Mapping, Sequence, Union

from ...errors import HaError
from ...sql_text import identifier
from ..definitions import LENIENT, READ_ONLY, REPLICA_SIDE, SCHEMA, TABLE, TRIGGER, Definition

DEFINITIONS = "definitions.jsonl"
HEAD = f"SET NAMES utf8mb4;\nSET foreign_key_checks = 0, time_zone = '+00:00', sql_mode = '{LENIENT}';\n".encode()
"""The start of a file that creates or fills a table."""
_RESET = f"SET NAMES utf8mb4, time_zone = '+00:00', sql_mode = '{LENIENT}', timestamp = DEFAULT".encode()
_ASCII_IN_CHARACTERS = ("big5", "cp932", "gb18030", "gbk", "sjis")
"""Character sets in which a later byte of a character can look like a backslash or a backtick."""
_SHOWN = 5


def text(definitions: Iterable[Definition]) -> bytes:
    return "".join(json.dumps({**each.as_dict(), "digest": each.digest}) + "\n" for each in definitions).encode()


def parse(found: bytes) -> list[Definition]:
    """Parse the definitions file of a logical backup, which has one JSON object per line.

    :raises HaError: ``manifest_broken``.
    """
    try:
        return [Definition.from_dict(json.loads(line)) for line in found.splitlines()]
    except (ValueError, TypeError, KeyError, AttributeError) as error:
        raise HaError(
            "manifest_broken",
            f"a backup's {DEFINITIONS} cannot be read: {error}",
            next_step="Choose another full backup (mysql_ha_restore_backup).",
        ) from error


def warnings(definitions: Sequence[Definition]) -> list[str]:
    """Return a sentence for everything that a dump of these definitions may not reproduce."""
    found = [
        f"{each.title} may not be exact in the dump: {reason}; a backup taken by clone is exact"
        for each in definitions
        for reason in each.inexact
    ]
    broken = [each for each in definitions if each.broken]
    if broken:
        found.append(
            f"the source could not open these views, so a restore of the dump may lack them: {_listed(broken)}."
            " Fix or drop them; a backup taken by clone keeps them"
        )
    replicated = [each for each in definitions if each.status == REPLICA_SIDE]
    if replicated:
        found.append(
            "these events are disabled in the dump, as on every replica, and MySQL does not replicate whether they are"
            f" enabled on the primary: {_listed(replicated)}"
        )
    return found


def _listed(definitions: Sequence[Definition]) -> str:
    more = f" and {len(definitions) - _SHOWN} more" if len(definitions) > _SHOWN else ""
    return ", ".join(f"{each.schema}.{each.name}" for each in definitions[:_SHOWN]) + more


def schema_files(definitions: Iterable[Definition]) -> Iterator[tuple[str, bytes]]:
    """Yield the name and the text of the file for each schema and table, as mydumper 0.10 names them.

    :raises HaError: ``copy_incomplete``.
    """
    for each in definitions:
        if each.kind not in (SCHEMA, TABLE):
            continue
        name = f"{each.schema}-schema-create.sql" if each.kind == SCHEMA else f"{each.schema}.{each.name}-schema.sql"
        if "/" in name:
            raise HaError(
                "copy_incomplete",
                f"{each.title} cannot be dumped by mydumper: its name contains a slash and cannot be a file name",
                evidence={"table": f"{each.schema}.{each.name}"},
                next_step="Use the method clone or mysqldump.",
            )
        yield name, HEAD + (_create_schema(each) if each.kind == SCHEMA else each.statement) + b";\n"


def tables_script(definitions: Iterable[Definition]) -> Iterator[bytes]:
    """Yield the script that precedes the rows. It replaces tables of the same names."""
    yield HEAD
    for each in definitions:
        if each.kind == SCHEMA:
            yield _create_schema(each) + b";\n"
        elif each.kind == TABLE:
            yield f"USE {identifier(each.schema)};\nDROP TABLE IF EXISTS {identifier(each.name)};\n".encode()
            yield each.statement + b";\n"


def programs_script(definitions: Sequence[Definition], *, replace: bool = False) -> Iterator[bytes]:
    """Yield the script that follows the rows: routines, views, triggers, events, and schemas without tables.

    A restore finds this text in the mysqldump files of all releases (``restore/dump_programs.py``), so it must stay.
    """
    yield b"SET NAMES utf8mb4;\nDELIMITER ;;\n"
    for step in program_steps(definitions, replace=replace):
        yield from (each + b";;\n" for each in (_for_client(step) if isinstance(step, Definition) else [step]))
    yield b"DELIMITER ;\n"


def _for_client(program: Definition) -> Iterator[bytes]:
    # The client looks for the end of a statement, so it must know where such a character ends.
    switch = program.charset in _ASCII_IN_CHARACTERS
    yield (f"/*!\\C {program.charset} */ " if switch else "").encode() + program.settings.encode()
    # The body may end with a comment.
    yield program.statement + b"\n"
    yield (b"/*!\\C utf8mb4 */ " if switch else b"") + _RESET


def program_steps(definitions: Sequence[Definition], *, replace: bool = False) -> Iterator[Union[bytes, Definition]]:
    """Yield the objects of ``programs_script``, and the statements around them.

    :param definitions: with the schema of each object, unless it has no ``database_collation``.
    :param replace: drop existing objects of the same names.
    """
    schemas = {each.schema: each for each in definitions if each.kind == SCHEMA}
    yield from map(_create_schema, schemas.values())
    for each in definitions:
        if each.kind not in (SCHEMA, TABLE) and not each.broken:
            yield from _create_program(each, schemas, replace)
    for each in schemas.values():
        if each.statement.endswith(READ_ONLY):
            yield f"ALTER DATABASE {identifier(each.schema)} READ ONLY = 1".encode()


def _create_schema(schema: Definition) -> bytes:
    statement = schema.statement.removesuffix(READ_ONLY).rstrip()
    return statement.replace(b"CREATE DATABASE ", b"CREATE DATABASE IF NOT EXISTS ", 1)


def _create_program(
    program: Definition, schemas: Mapping[str, Definition], replace: bool
) -> Iterator[Union[bytes, Definition]]:
    schema = identifier(program.schema)
    yield f"USE {schema}".encode()
    if replace and program.kind != TRIGGER:
        yield f"DROP {program.kind} IF EXISTS {identifier(program.name)}".encode()
    # A stored program keeps the default collation that its schema had when it was created.
    if program.database_collation:
        yield f"ALTER DATABASE {schema} COLLATE {identifier(program.database_collation)}".encode()
    yield program
    if program.database_collation:
        default = re.findall(rb"DEFAULT CHARACTER SET \w+(?: COLLATE \w+)?", schemas[program.schema].statement)[-1]
        yield f"ALTER DATABASE {schema} ".encode() + default
