# SPDX-License-Identifier: GPL-3.0-or-later
"""When a mismatch is a confirmed difference."""

from __future__ import annotations

from typing import Any

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.rows.confirmation import CONFIRMED_BY, MismatchTracker
from hypothesis import given
from hypothesis import strategies as st


def test_single_match_settles_a_row() -> None:
    settling = MismatchTracker()
    settling.see({"a": "1", "b": "1"}, {"a": "1", "b": "0"})
    assert not settling.settled and settling.open is not None and set(settling.open) == {"b"}
    settling.see({"a": "2", "b": "2"}, {"a": "1", "b": "2"})
    assert settling.settled and not settling.different and not settling.unstable


def test_difference_is_confirmed_when_primary_row_is_unchanged() -> None:
    settling = MismatchTracker()
    for number in range(CONFIRMED_BY):
        assert not settling.settled and not settling.different
        settling.see({"a": "1"}, {"a": str(number + 2)})
    assert settling.settled and settling.different["a"].on_primary == "1"


def test_constantly_changing_row_is_not_a_difference() -> None:
    settling = MismatchTracker()
    for number in range(20):
        settling.see({"a": str(number)}, {"a": str(number - 1)})
    assert not settling.settled and not settling.different and len(settling.unstable) == 1


@pytest.mark.parametrize("on_primary", [{}, {"a": "1"}])
def test_row_on_only_one_server_differs(on_primary: dict[str, str]) -> None:
    settling = MismatchTracker()
    for _number in range(CONFIRMED_BY):
        settling.see(on_primary, {} if on_primary else {"a": "1"})
    assert set(settling.different) == {"a"}


ANSWERS = st.dictionaries(st.sampled_from("abc"), st.sampled_from("012"), max_size=3)


@given(st.lists(st.tuples(ANSWERS, ANSWERS), min_size=1, max_size=8))
def test_open_rows_never_matched_and_different_rows_were_stable(rounds: list[tuple[Any, Any]]) -> None:
    settling = MismatchTracker()
    for on_primary, on_replica in rounds:
        settling.see(on_primary, on_replica)
    assert settling.open is not None
    for identity in {*rounds[0][0], *rounds[0][1]}:
        never_same = all(on_primary.get(identity) != on_replica.get(identity) for on_primary, on_replica in rounds)
        assert (identity in settling.open) == never_same
    for identity in settling.different:
        assert len({on_primary.get(identity) for on_primary, _on_replica in rounds[-CONFIRMED_BY:]}) == 1
