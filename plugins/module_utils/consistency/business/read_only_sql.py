# SPDX-License-Identifier: BSD-2-Clause
"""Check that SQL text is a single read-only statement whose result is comparable between servers. Pure.

The text is tokenized as MySQL does with the client character set utf8mb4 and with neither ANSI_QUOTES nor
NO_BACKSLASH_ESCAPES in sql_mode (the caller sets that). Anything that MySQL might parse differently is rejected:
executable comments, dollar quotes, control characters, and words that start with a digit but are not numbers (MySQL
reads ``1.0for`` as a number followed by FOR). Optimizer hints are rejected because they could lift the timeout.
Keywords that make a read lock or write are rejected anywhere outside quotes, so a column with such a name needs
backticks.

Functions are checked against an allowlist. A denylist would become incomplete with the next MySQL version or a loadable
function, whereas a gap in the allowlist is noticed at once: the error names the function.

This is one of three safeguards: the statement also runs in a READ ONLY transaction, with a read-only account.
"""

from __future__ import annotations

import re
from typing import Iterator, NamedTuple

from ...sql_text import BACKTICKED, unquote

MAX_LENGTH = 1 << 16
"""Maximum length of a statement, in characters."""

WORD, QUOTED, TEXT, SIGN = "word", "quoted", "text", "sign"

_BEGINNINGS = frozenset({"select", "with", "table", "values"})

_FORBIDDEN = {
    **dict.fromkeys(("into", "outfile", "dumpfile"), "writing the result elsewhere is not allowed"),
    **dict.fromkeys(("insert", "update", "delete", "call", "procedure"), "only reading is allowed"),
    "lock": "locking reads are not allowed",
    "high_priority": "taking priority over writes is not allowed",
}

# Words that may precede a parenthesis without being a function call.
_KEYWORDS = frozenset(
    re.findall(
        r"\w+",
        """
    all and any as array between by case columns cross cube distinct distinctrow div else except exists filter for force
    from group grouping having ignore in index inner intersect interval join key lateral left like limit member mod
    natural nested not of offset on or order outer over partition path recursive regexp return returning right rlike
    rollup row select sets some straight_join table then union use using values when where window with within xor
    bigint binary char character date datetime decimal dec double enum fixed float geometry int integer json mediumint
    national nchar numeric precision real signed smallint text time timestamp tinyint unsigned varbinary varchar year
        """,
    )
)

# Deterministic functions, plus the current-time functions, because check.py pins NOW() on both servers. Omitted on
# purpose: rand, uuid, sysdate, connection_id, user, version, any_value, json_arrayagg (undefined order), and every
# function that waits, locks, or reads files or keys.
_FUNCTIONS = frozenset(
    re.findall(
        r"\w+",
        """
    abs acos asin atan atan2 ceil ceiling conv cos cot crc32 degrees exp floor format ln log log10 log2 mod pi pow power
    radians round sign sin sqrt tan truncate
    ascii bin bit_length char_length character_length concat concat_ws elt export_set field find_in_set from_base64
    hex instr lcase left length locate lower lpad ltrim make_set mid oct octet_length ord position quote repeat
    replace reverse right rpad rtrim soundex space strcmp substr substring substring_index to_base64 trim ucase unhex
    upper weight_string regexp_instr regexp_like regexp_replace regexp_substr
    adddate addtime convert_tz curdate current_date current_time current_timestamp curtime date_add date_format date_sub
    datediff day dayname dayofmonth dayofweek dayofyear extract from_days from_unixtime get_format hour last_day
    localtime localtimestamp makedate maketime microsecond minute month monthname now period_add period_diff quarter
    sec_to_time second str_to_date subdate subtime time_format time_to_sec timediff timestampadd timestampdiff to_days
    to_seconds unix_timestamp utc_date utc_time utc_timestamp week weekday weekofyear yearweek
    avg bit_and bit_or bit_xor count group_concat json_objectagg max min std stddev stddev_pop stddev_samp sum var_pop
    var_samp variance
    cume_dist dense_rank first_value lag last_value lead nth_value ntile percent_rank rank row_number
    cast convert coalesce greatest if ifnull isnull least nullif collate charset collation coercibility
    json_array json_contains json_contains_path json_depth json_extract json_keys json_length json_object json_overlaps
    json_pretty json_quote json_search json_table json_type json_unquote json_valid json_value json_schema_valid
    json_array_append json_array_insert json_insert json_merge_patch json_merge_preserve json_remove json_replace
    json_set
    md5 sha sha1 sha2 bit_count inet_aton inet_ntoa inet6_aton inet6_ntoa is_ipv4 is_ipv6 is_uuid uuid_to_bin
    bin_to_uuid
    st_asbinary st_astext st_aswkb st_aswkt st_srid st_x st_y st_geometrytype st_isvalid
        """,
    )
)

_WORD = re.compile(r"[0-9A-Za-z_$\u0080-\U0010ffff]+")
_NUMBER = re.compile(r"0x[0-9A-Fa-f]+|0b[01]+|[0-9]+([eE][0-9]+)?")
"""The part of a number that forms one token. The decimal point and the exponent's sign are separate tokens."""
_UP_TO_SIGN = re.compile(r"[0-9]+[eE]")
_SIGNED = re.compile(r"[+-][0-9]+(?![0-9A-Za-z_$\u0080-\U0010ffff])")
_SIGNS = frozenset("()+-*/%<>=!~^&|,.;")
# Control characters, and lone surrogates, which cannot be sent over a connection.
_NO_TEXT = re.compile(r"[\x00-\x08\x0b\x0c\x0e-\x1f\x7f\ud800-\udfff]")


class Token(NamedTuple):
    """A token. ``text`` is lower case and unquoted for a word or quoted identifier, and empty for a string."""

    kind: str
    text: str


class TokenizeError(Exception):
    """The text cannot be tokenized unambiguously; the message gives the reason."""


def tokens(sql: str) -> Iterator[Token]:
    """Split a statement into tokens, dropping comments and whitespace.

    :raises Unreadable: MySQL might parse the text differently, or reject it.
    """
    if _NO_TEXT.search(sql):
        raise TokenizeError("contains a control character")
    at = 0
    while at < len(sql):
        char = sql[at]
        if char in " \t\r\n":
            at += 1
        elif sql.startswith("/*", at):
            if sql[at + 2 : at + 3] in ("!", "+"):
                raise TokenizeError("executable comments and optimizer hints (/*! and /*+) are not allowed")
            at = _after(sql, "*/", at + 2, "unterminated comment")
        elif char == "#" or (sql.startswith("--", at) and sql[at + 2 : at + 3] in ("", " ", "\t", "\r", "\n")):
            end = sql.find("\n", at)
            at = len(sql) if end < 0 else end + 1
        elif char in "'\"":
            at = _end_of_text(sql, at)
            yield Token(TEXT, "")
        elif char == "`":
            name, at = _quoted(sql, at)
            yield Token(QUOTED, name)
        elif char == "$":
            raise TokenizeError("a word begins with $")
        elif char == "@":
            raise TokenizeError("variables (@) are not allowed: they differ between servers")
        elif char in _SIGNS:
            yield Token(SIGN, char)
            at += 1
        else:
            word, at = _word(sql, at)
            yield Token(WORD, word)


def _word(sql: str, at: int) -> tuple[str, int]:
    """Read an identifier, keyword or number token; return it in lower case with its end offset."""
    found = _WORD.match(sql, at)
    if found is None:
        raise TokenizeError(f"unexpected character {sql[at]!r}")
    word, end = found[0], found.end()
    # In 1.5e-- without digits, MySQL reads a minus sign, so what follows is not a comment.
    number = _NUMBER.fullmatch(word) or (_UP_TO_SIGN.fullmatch(word) and _SIGNED.match(sql, end))
    if "0" <= word[0] <= "9" and not number:
        raise TokenizeError(f"{word} begins with a digit but is not a number (put such an identifier in backticks)")
    return word.lower(), end


def _after(sql: str, ending: str, start: int, otherwise: str) -> int:
    end = sql.find(ending, start)
    if end < 0:
        raise TokenizeError(otherwise)
    return end + len(ending)


def _end_of_text(sql: str, at: int) -> int:
    quote, at = sql[at], at + 1
    while at < len(sql):
        if sql[at] == "\\":
            at += 2
        elif sql[at] != quote:
            at += 1
        elif sql[at + 1 : at + 2] == quote:
            at += 2
        else:
            return at + 1
    raise TokenizeError("unterminated string")


def _quoted(sql: str, at: int) -> tuple[str, int]:
    found = re.compile(BACKTICKED).match(sql, at)
    if found is None:
        raise TokenizeError("unterminated quoted identifier")
    return unquote(found[0]).lower(), found.end()


def problems(sql: str, *, comparable: bool) -> tuple[str, ...]:
    """Return all problems of a statement; none if it is a single read-only SELECT, WITH, TABLE or VALUES.

    :param comparable: the result is compared between servers, so it must be deterministic: ``LIMIT`` and
        ``GROUP_CONCAT`` then need an ``ORDER BY``.
    """
    if len(sql) > MAX_LENGTH:
        return (f"is longer than {MAX_LENGTH} characters",)
    try:
        parsed = list(tokens(sql))
    except TokenizeError as error:
        return (str(error),)
    while parsed and parsed[-1] == (SIGN, ";"):
        parsed.pop()
    if not parsed:
        return ("contains no statement",)
    found = [
        *_check_structure(parsed),
        *_check_keywords(parsed),
        *_check_calls(parsed),
        *(_check_ordering(parsed) if comparable else ()),
    ]
    return tuple(dict.fromkeys(found))


def _check_structure(parsed: list[Token]) -> Iterator[str]:
    if (SIGN, ";") in parsed:
        yield "contains more than one statement"
    first = next((token for token in parsed if token != (SIGN, "(")), Token(SIGN, ""))
    if first.kind != WORD or first.text not in _BEGINNINGS:
        yield f"does not begin with SELECT, WITH, TABLE or VALUES, but with {first.text or 'something else'!r}"
    depth = 0
    for token in parsed:
        depth += {(SIGN, "("): 1, (SIGN, ")"): -1}.get(token, 0)
        if depth < 0:
            break
    if depth:
        yield "unbalanced parentheses"


def _check_keywords(parsed: list[Token]) -> Iterator[str]:
    for index, token in enumerate(parsed):
        if token.kind != WORD:
            continue
        before, after = _at(parsed, index - 1), _at(parsed, index + 1)
        if token.text in _FORBIDDEN:
            yield f"{token.text.upper()}: {_FORBIDDEN[token.text]} (put such an identifier in backticks)"
        elif token.text == "share" and before != (SIGN, "."):
            yield "SHARE: locking reads are not allowed (put such an identifier in backticks)"
        elif token.text == "replace" and after != (SIGN, "("):
            yield "REPLACE: only reading is allowed (put such an identifier in backticks)"


def _check_calls(parsed: list[Token]) -> Iterator[str]:
    """Report calls of functions that are not on the allowlist, including calls by a quoted name."""
    for index, token in enumerate(parsed):
        if token.kind not in (WORD, QUOTED) or _at(parsed, index + 1) != (SIGN, "("):
            continue
        before = _at(parsed, index - 1)
        if before == (SIGN, "."):
            yield f"{_at(parsed, index - 2).text}.{token.text}(): stored functions are not allowed"
        elif before == (SIGN, ")") or before == (WORD, "as") or _names_columns(parsed, index):
            continue  # a subquery alias or CTE with a column list, or a type with a length
        elif token.text not in _FUNCTIONS and (token.kind == QUOTED or token.text not in _KEYWORDS):
            yield f"{token.text}(): not on the allowlist of read-only, deterministic functions"


def _names_columns(parsed: list[Token], index: int) -> bool:
    """Return whether this is a CTE column list, ``name (a, b) AS (``, after WITH, RECURSIVE or a comma."""
    if _at(parsed, index - 1) not in ((WORD, "with"), (WORD, "recursive"), (SIGN, ",")):
        return False
    end = index + 2
    while _at(parsed, end).kind in (WORD, QUOTED) or _at(parsed, end) == (SIGN, ","):
        end += 1
    return (
        _at(parsed, end) == (SIGN, ")") and _at(parsed, end + 1) == (WORD, "as") and _at(parsed, end + 2) == (SIGN, "(")
    )


def _check_ordering(parsed: list[Token]) -> Iterator[str]:
    """Report LIMIT and GROUP_CONCAT without ORDER BY, whose results are nondeterministic."""
    ordered = [False]
    joining = [False]
    for index, token in enumerate(parsed):
        if token == (SIGN, "("):
            ordered.append(False)
            joining.append(_at(parsed, index - 1).text == "group_concat")
        elif token == (SIGN, ")") and len(ordered) > 1:
            if joining.pop() and not ordered[-1]:
                yield "GROUP_CONCAT needs an ORDER BY inside: otherwise two servers may concatenate in different orders"
            ordered.pop()
        elif token == (WORD, "order"):
            ordered[-1] = True
        elif token == (WORD, "limit") and not ordered[-1]:
            yield "LIMIT needs an ORDER BY: otherwise two servers may return different rows"


def _at(parsed: list[Token], index: int) -> Token:
    return parsed[index] if 0 <= index < len(parsed) else Token(SIGN, "")
