# SPDX-License-Identifier: BSD-2-Clause
"""SQL that renders a JSON value as an expression that recreates it with its types. Pure.

JSON text has no DECIMAL, date or binary type: parsed again, ``1.50`` is the DOUBLE ``1.5`` and a date is a string. Such
scalars are put back by path: ``JSON_SET('{"price": 1.50}', '$."price"', CAST('1.50' AS DECIMAL(65, 2)))``. A value
without them is plain text.
"""

from __future__ import annotations

from typing import Mapping, Sequence

from ...rows.layout import ColumnFacts
from ...rows.lookup import quoted

SETTINGS: Mapping[str, int] = {"group_concat_max_len": 1 << 30}
"""Session settings that these expressions need."""
MARKER = "JSON_SET("
"""Every rendered value with a typed scalar contains this text."""

_NODE, _PATH, _CHILD = "lossless_node", "lossless_path", "lossless_child"
_TEXT = f"CAST({_NODE} AS CHAR CHARACTER SET utf8mb4)"
_PARSED = f"CAST({_TEXT} AS JSON)"
_BINARY = "base64:type15:"
"""The text form of a VARBINARY. No expression produces the other binary types, so they become strings."""
_CHANGED_BY_PARSING = (
    f"CASE WHEN JSON_TYPE({_NODE}) IN ('DECIMAL', 'DATE', 'TIME', 'DATETIME') THEN TRUE"
    f" WHEN JSON_TYPE({_NODE}) IN ('INTEGER', 'UNSIGNED INTEGER', 'DOUBLE')"
    f" THEN JSON_TYPE({_PARSED}) <> JSON_TYPE({_NODE}) OR {_PARSED} <> {_NODE}"
    f" WHEN JSON_TYPE({_NODE}) = 'BLOB' THEN LEFT(JSON_UNQUOTE({_NODE}), {len(_BINARY)}) = '{_BINARY}' ELSE FALSE END"
)
_TYPE = (
    f"CASE JSON_TYPE({_NODE}) WHEN 'INTEGER' THEN 'SIGNED' WHEN 'UNSIGNED INTEGER' THEN 'UNSIGNED'"
    " WHEN 'DOUBLE' THEN 'DOUBLE' WHEN 'DATE' THEN 'DATE' WHEN 'TIME' THEN 'TIME(6)' WHEN 'DATETIME' THEN 'DATETIME(6)'"
    f" ELSE CONCAT('DECIMAL(65, ', IF(LOCATE('.', {_TEXT}), LENGTH({_TEXT}) - LOCATE('.', {_TEXT}), 0), ')') END"
)
_PRINTED = f"JSON_UNQUOTE({_NODE})"
_PRINTED_TIME = f"CAST({_PRINTED} AS TIME(6))"
_EXACT_TIME = (
    f"CAST(IF({_NODE} = CAST({_PRINTED_TIME} AS JSON), {_PRINTED_TIME}, ADDTIME({_PRINTED_TIME},"
    f" MAKETIME(IF(LEFT({_PRINTED}, 1) = '-', -8, 8) * LEAST(HOUR({_PRINTED_TIME}) DIV 24, 25), 0, 0)))"
    " AS CHAR CHARACTER SET utf8mb4)"
)
"""MySQL 8.4 reads every 32 hours of a TIME in JSON as 24, so writing back what it prints would shorten it again.
With a factor above 25, the result could exceed the largest TIME."""
_SCALAR = (
    f"IF(JSON_TYPE({_NODE}) = 'BLOB',"
    f" CONCAT('FROM_BASE64(', QUOTE(SUBSTRING({_PRINTED}, {len(_BINARY) + 1})), ')'),"
    f" CONCAT('CAST(', QUOTE(IF(JSON_TYPE({_NODE}) = 'TIME', {_EXACT_TIME}, {_PRINTED})), ' AS ', {_TYPE}, ')'))"
)


def literal(name: str) -> str:
    """Return SQL that renders the JSON column with this quoted name."""
    text = f"QUOTE(CAST({name} AS CHAR CHARACTER SET utf8mb4))"
    return f"IF({_has_typed_scalars(name)}, CONCAT('{MARKER}', {text}, ', ', {_assignments(name)}, ')'), {text})"


def checksum(columns: Sequence[ColumnFacts]) -> str:
    """Return SQL for a checksum of the rows' JSON columns that, unlike the row digest, includes their types."""
    values = ", ".join(literal(quoted(column.name)) for column in columns if column.data_type == "json")
    return f"SUM(CRC32(CONCAT_WS(',', {values})))"


def _has_typed_scalars(name: str) -> str:
    """Return a condition that is much cheaper than ``_assignments``, because it builds no paths."""
    nodes = f"JSON_EXTRACT(JSON_ARRAY({name}), '$**.*', '$**[*]')"
    return (
        f"(SELECT MAX({_CHANGED_BY_PARSING})"
        f" FROM JSON_TABLE({nodes}, '$[*]' COLUMNS ({_NODE} JSON PATH '$')) AS lossless_nodes)"
    )


def _assignments(name: str) -> str:
    """Return SQL for the arguments of JSON_SET: the path and the value of each typed scalar."""
    is_object = f"JSON_TYPE({_NODE}) = 'OBJECT'"
    children = f"CASE JSON_TYPE({_NODE}) WHEN 'OBJECT' THEN JSON_KEYS({_NODE}) WHEN 'ARRAY' THEN {_NODE} END"
    return (
        f"(WITH RECURSIVE lossless_tree ({_PATH}, {_NODE}) AS"
        f" (SELECT CAST('$' AS CHAR(1000000) CHARACTER SET utf8mb4), {name} UNION ALL"
        f" SELECT CONCAT({_PATH}, IF({is_object}, CONCAT('.', {_CHILD}), CONCAT('[', lossless_number - 1, ']'))),"
        f" IF({is_object}, JSON_EXTRACT({_NODE}, CONCAT('$.', {_CHILD})), {_CHILD})"
        f" FROM lossless_tree, JSON_TABLE({children}, '$[*]'"
        f" COLUMNS (lossless_number FOR ORDINALITY, {_CHILD} JSON PATH '$')) AS lossless_children)"
        f" SELECT GROUP_CONCAT(QUOTE({_PATH}), ', ', {_SCALAR} SEPARATOR ', ')"
        f" FROM lossless_tree WHERE {_CHANGED_BY_PARSING})"
    )
