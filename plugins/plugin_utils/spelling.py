# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decide whether an unknown variable is meant to be one of the collection's, and which.

Every name with the shared prefix is ours. The roles' prefixes are also those of other people's roles, so there only a
slip of the keyboard counts: ``backup_ofsite_remote`` does, but neither ``backup_dir`` nor ``server_ip``.
"""

from __future__ import annotations

import difflib
import functools
import re
from typing import NamedTuple, Optional

from . import schema
from .schema import PREFIX

GUESSES = {guess: name for name, entry in schema.SHARED.items() for guess in entry.get("guesses", ())}
_SHORTEST_DISTINCT_WORD = 6
"""One edit turns a shorter word into another word too often: id and ip, state and stats."""


class Match(NamedTuple):
    """The nearest known name, and whether it is near enough to have been meant."""

    name: str
    likely: bool


def find_match(name: str) -> Optional[Match]:
    """Return the nearest name for an unknown variable of ours; None for a known or an unrelated one."""
    if name in schema.list_names() or name in schema.RESULTS or name.startswith(("_", "ansible_")):
        return None
    plain = re.sub(r"[\W_]+", "_", name.lower()).strip("_")
    if plain.startswith(PREFIX):
        return _match_shared(plain.removeprefix(PREFIX))
    for length in (len(PREFIX) - 1, len(PREFIX), len(PREFIX) + 1):
        meant = PREFIX + plain[length:]
        if meant in schema.SHARED and is_one_edit(plain[:length], PREFIX):
            return Match(meant, True)
    # Upper case is the convention for environment variables, such as SERVER_PORT.
    candidates = () if name.isupper() else _list_role_names()
    return next((Match(known, True) for known in candidates if _is_slip(plain, known)), None)


def is_one_edit(one: str, other: str) -> bool:
    """Return whether at most one added, dropped or replaced letter, or one swap of neighbours, is the difference."""
    if abs(len(one) - len(other)) > 1:
        return False
    while one and one[:1] == other[:1]:
        one, other = one[1:], other[1:]
    return one[1:] in (other, other[1:]) or one in (other[1:], other[1::-1] + other[2:])


@functools.cache
def _list_role_names() -> list[str]:
    return sorted(schema.list_names() - set(schema.SHARED))


def _is_slip(name: str, known: str) -> bool:
    if not is_one_edit(name, known):
        return False
    words, known_words = name.split("_"), known.split("_")
    if len(words) != len(known_words) or sorted(name) == sorted(known):
        return True
    word, known_word = next(pair for pair in zip(words, known_words) if pair[0] != pair[1])
    if re.search("[0-9]", word) or (word == words[0] and len(word) >= len(known_word) and word[-1] != known_word[-1]):
        return False  # server2_port and managed_user are names in their own right.
    if len(words) > 2:
        return True
    is_plural = word.removesuffix("s") == known_word.removesuffix("s")
    return not is_plural and len(known_word) >= _SHORTEST_DISTINCT_WORD


def _match_shared(stem: str) -> Match:
    if stem in GUESSES:
        return Match(GUESSES[stem], True)
    names = {name.removeprefix(PREFIX): name for name in (*_list_role_names(), *schema.SHARED)}
    likely = [each for each in names if is_one_edit(stem, each)] or [each for each in names if _share_words(stem, each)]
    shared = [each for each in likely or names if names[each] in schema.SHARED]
    (nearest,) = difflib.get_close_matches(stem, shared or likely, n=1, cutoff=0)
    return Match(names[nearest], bool(likely))


def _share_words(name: str, known: str) -> bool:
    """Return whether the words are alike in any order. Beside two that are, one may be added or missing."""
    words, unmatched, matched = name.split("_"), known.split("_"), 0
    for word in words:
        if partner := next((each for each in unmatched if _are_alike(word, each)), ""):
            unmatched.remove(partner)
            matched += 1
    return len(words) - matched + len(unmatched) <= (1 if matched > 1 else 0)


def _are_alike(word: str, known: str) -> bool:
    short, long = sorted((word, known), key=len)
    return word == known or (len(short) > 2 and (long.startswith(short) or is_one_edit(word, known)))
