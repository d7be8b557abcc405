# SPDX-License-Identifier: BSD-2-Clause
"""Find out from the archived binlog whether events were enabled on the primary.

A replica marks every replicated event as disabled on the replica side, whether it is enabled on the source or not, and
so does a binlog replay. Only the statements tell the difference.
"""

from __future__ import annotations

import contextlib
import itertools
from typing import Callable, Iterable, Iterator, Optional

from ...binlog import events
from ...binlog.events import Gtid, Kind
from ...binlog.statement_names import TableName, name_at, part_at
from ...binlog.transaction_reader import TransactionReader
from ...binlog.transaction_scanner import TransactionScanner
from ...sql_text import tokens_of
from ..search import File
from .snapshot import DISABLED, ENABLED, UNKNOWN

_ABSENT = "absent"
_HEAD_TOKENS = 200
"""Number of tokens that are read of a statement. The status comes before the body."""
_KINDS = frozenset({"EVENT", "DATABASE", "SCHEMA"})
_WORDS = tuple(kind.encode() for kind in _KINDS)


class EventHistory:
    """The state of each event after a sequence of statements.

    :param fold_schemas: schema names are not case-sensitive.
    """

    def __init__(self, *, fold_schemas: bool) -> None:
        self._fold_schemas = fold_schemas
        self._states: dict[TableName, str] = {}
        self._emptied: set[str] = set()

    def state(self, event: TableName) -> str:
        found = self._known(self._key(event))
        return UNKNOWN if found == _ABSENT else found

    def apply(self, text: str, schema: str) -> None:
        """Apply a statement. ``schema``: its default database."""
        tokens = list(itertools.takewhile(lambda token: token.upper() != "DO", _head(text)))
        words = [token.upper() for token in tokens]
        at = _after_definer(words)
        if not words[at : at + 1] or words[at] not in _KINDS or words[0] not in ("CREATE", "ALTER", "DROP"):
            return
        verb, kind, conditional = words[0], words[at], words[at + 1 : at + 3] == ["IF", "NOT"]
        at += 1
        while words[at : at + 1] in (["IF"], ["NOT"], ["EXISTS"]):
            at += 1
        if kind != "EVENT":
            if verb == "DROP" or (verb == "CREATE" and not conditional):
                self._empty(self._key(TableName(part_at(tokens, at), "")).schema)
            return
        named, at = name_at(tokens, at, schema)
        if named is None:
            return
        key, rest = self._key(named), words[at:]
        if "RENAME" in rest:
            position = at + rest.index("RENAME")
            renamed, end = name_at(tokens, position + 2, schema)
            rest = words[at:position] + words[end:]
            if renamed is not None:
                self._states[self._key(renamed)], self._states[key] = self._known(key), _ABSENT
                key = self._key(renamed)
        given = DISABLED if "DISABLE" in rest else ENABLED if "ENABLE" in rest else ""
        if verb == "DROP":
            self._states[key] = _ABSENT
        elif verb == "ALTER":
            self._states[key] = given or self._known(key)
        # CREATE EVENT IF NOT EXISTS is logged even if it changes nothing.
        elif not conditional or self._known(key) == _ABSENT:
            self._states[key] = given or ENABLED

    def _key(self, event: TableName) -> TableName:
        return TableName(event.schema.lower() if self._fold_schemas else event.schema, event.table.lower())

    def _known(self, key: TableName) -> str:
        return self._states.get(key, _ABSENT if key.schema in self._emptied else UNKNOWN)

    def _empty(self, schema: str) -> None:
        self._emptied.add(schema)
        self._states = {key: state for key, state in self._states.items() if key.schema != schema}


def _head(text: str) -> Iterator[str]:
    """Yield the first tokens, with a name in double quotes (ANSI_QUOTES) as if it were in backticks."""
    for token in itertools.islice(tokens_of(text), _HEAD_TOKENS):
        yield f"`{token[1:-1]}`" if token.startswith('"') else token


def _after_definer(words: list[str]) -> int:
    """Return the index of the word after the verb and any DEFINER clause."""
    if words[1:2] != ["DEFINER"]:
        return 1
    if words[4:5] in (["@"], ["("]):
        return 6
    return 4


def statements(
    files: Iterable[File], key: Optional[bytes], is_restored: Callable[[Optional[Gtid]], bool]
) -> Iterator[events.Query]:
    """Yield the restored statements that may concern events, oldest first.

    :raises HaError: see ``search.search``.
    """
    seen: set[Optional[Gtid]] = set()
    for file in files:
        heads, log = TransactionScanner(), TransactionReader(file.pieces(key))
        for head in heads.read(file.pieces(key)):
            if not head.statements or heads.form is None:
                continue
            text, gtid = head.data.upper(), heads.event(head.data).gtid
            if gtid in seen or not any(word in text for word in _WORDS) or not is_restored(gtid):
                continue
            seen.add(gtid)
            with contextlib.suppress(EOFError):
                for kind, body, form in log.transaction(head.offset, head.length, heads.form):
                    if kind == Kind.QUERY:
                        yield events.decode_query(body, form)
