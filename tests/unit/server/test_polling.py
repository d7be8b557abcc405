# SPDX-License-Identifier: GPL-3.0-or-later
"""Waiting with a deadline."""

from __future__ import annotations

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import deadline


@pytest.fixture
def three_seconds():
    pauses = []
    return deadline.Deadline(3, lambda: sum(pauses), pauses.append)


def test_polls_begin_at_once_and_continue_after_a_restart(three_seconds):
    assert len(list(three_seconds.polls(1))) == 4
    assert len(list(three_seconds.polls(1))) == 1
    three_seconds.restart()
    assert len(list(three_seconds.polls(2))) == 3


@pytest.mark.parametrize(("awaited", "last"), [(0, 0), (2, 2), (9, 3)])
def test_wait_returns_the_awaited_or_the_last_value(three_seconds, awaited, last):
    assert three_seconds.wait_until(iter(range(10)).__next__, 1, lambda value: value == awaited) == last


@pytest.mark.parametrize(("error", "attempts"), [(BlockingIOError, 4), (PermissionError, 1)])
def test_only_transient_errors_are_retried(three_seconds, error, attempts):
    numbers = iter(range(1, 10))

    def attempt():
        raise error(next(numbers))

    with pytest.raises(error, match=str(attempts)):
        three_seconds.retry(attempt, 1, lambda found: isinstance(found, BlockingIOError))
