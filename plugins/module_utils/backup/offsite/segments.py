# SPDX-License-Identifier: BSD-2-Clause
"""Reassemble the append-only files of an off-site copy, to which others may have added segments."""

from __future__ import annotations

import dataclasses
import json
from typing import Callable, Iterator, Mapping, NamedTuple, Optional

from ...errors import HaError
from .. import index, signature
from ..field_types import has_valid_fields
from ..file_codec import ENC
from ..repository_reader import check_names
from . import names
from .local_inventory import INDEX_PATH

_INVALID = (ValueError, TypeError, KeyError, RecursionError, HaError)


class _Segment(NamedTuple):
    begin: int
    end: int
    name: str


def _segments(path: str, texts: Mapping[str, bytes]) -> list[_Segment]:
    """Return the segments of a file by offset; at one offset the longest first, then in the order of their upload."""
    parsed = ((names.parse_segment(name), name) for name in texts)
    found = (_Segment(piece[1], piece[2], name) for piece, name in parsed if piece and piece[0] == path)
    # A short segment is an interrupted upload. Its host may have been lost before it could repeat it.
    whole = (each for each in found if len(texts[each.name]) >= each.end - each.begin)
    return sorted(whole, key=lambda each: (each.begin, -each.end, each.name))


def _lines(segment: _Segment, texts: Mapping[str, bytes]) -> list[bytes]:
    text = texts[segment.name]
    return text.split(b"\n")[:-1] if len(text) == segment.end - segment.begin and text.endswith(b"\n") else []


def assemble_log(path: str, texts: Mapping[str, bytes], is_valid: Callable[[bytes], bool]) -> tuple[bytes, list[str]]:
    """Return the valid lines of a log from all its segments, and the names of the segments that have others."""
    found: dict[tuple[int, bytes], None] = {}
    ignored = []
    for segment in _segments(path, texts):
        lines, at = _lines(segment, texts), segment.begin
        try:
            is_usable = bool(lines) and all(map(is_valid, lines))
        except _INVALID:
            is_usable = False
        if not is_usable:
            ignored.append(segment.name)
            continue
        for line in lines:
            found[at, line] = None
            at += len(line) + 1
    return b"".join(line + b"\n" for _at, line in found), ignored


@dataclasses.dataclass(frozen=True)
class AssembledIndex:
    """The binlog index, as reassembled from its segments on the remote.

    :param authenticated: a signature covers the text, except for any removal entries at its end.
    :param ignored: the reason why each unused segment was ignored, by segment name.
    :param beyond: the ignored segments that claim to continue the text.
    """

    text: bytes
    authenticated: bool
    ignored: Mapping[str, str]
    beyond: tuple[str, ...]


@dataclasses.dataclass(frozen=True, eq=False)
class _Link:
    """One line of the index, linked to the lines that precede it.

    :param signed: the offset at which the last line with a valid signature ends; 0 if there is none.
    :param usable: only removal entries, which retention cannot sign, follow that line.
    :param encrypted: the last binlog file that these lines list is encrypted.
    """

    line: bytes = b""
    previous: Optional[_Link] = None
    end: int = 0
    signed: int = 0
    usable: bool = True
    encrypted: bool = False

    def backwards(self) -> Iterator[bytes]:
        link = self
        while link.previous is not None:
            yield link.line + b"\n"
            link = link.previous


def assemble_index(texts: Mapping[str, bytes], verifier: signature.Verifier) -> AssembledIndex:
    """Return the chain of lines whose signatures reach furthest; without any, the longest."""
    segments, links = _segments(INDEX_PATH, texts), {"": _Link()}
    for segment in segments:
        links.update(_extend(links, segment, _lines(segment, texts), verifier))
    best = max((link for link in links.values() if link.usable), key=lambda link: (link.signed, link.end))
    text = b"".join(reversed(list(best.backwards())))
    ignored = [each for each in segments if text[each.begin : each.end] != texts[each.name]]
    reasons = {each.name: _why_ignored(texts[each.name], verifier) for each in ignored}
    return AssembledIndex(text, best.signed > 0, reasons, tuple(each.name for each in ignored if each.end > len(text)))


def _extend(
    links: Mapping[str, _Link], segment: _Segment, lines: list[bytes], verifier: signature.Verifier
) -> dict[str, _Link]:
    """Return the links of a segment by their checksums; none unless it is valid and continues a known line."""
    try:
        decoded = [line.decode() for line in lines]
        before = json.loads(decoded[0] if decoded else "")["before"]
        link, entries = links[before], list(index.entries(decoded, before))
        for entry in entries:
            check_names(entry)
    except _INVALID:
        return {}
    if link.end != segment.begin or not all(map(has_valid_fields, entries)):
        return {}
    found = {}
    for line, text, entry in zip(lines, decoded, entries):
        end = link.end + len(line) + 1
        encrypted = entry.stored.endswith(ENC) if isinstance(entry, index.Closed) else link.encrypted
        if verifier.accepts(signature.INDEX, line):
            link = _Link(line, link, end, end, True, encrypted)
        else:
            # Neither signing nor encryption is ever turned off.
            is_expected = isinstance(entry, index.Removed) or (not link.signed and encrypted >= link.encrypted)
            link = _Link(line, link, end, link.signed, link.usable and is_expected, encrypted)
        found[index.digest(text)] = link
    return found


def _why_ignored(text: bytes, verifier: signature.Verifier) -> str:
    unknown = sorted(
        each for each in set(map(signature.signer_of, text.split(b"\n"))) if each and not verifier.knows(each)
    )
    if unknown:
        return f"it does not continue the index, or needs the missing key {unknown[0]}"
    return "it is damaged, is not authenticated, or does not continue the index"
