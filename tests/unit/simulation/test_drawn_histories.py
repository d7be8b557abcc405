# SPDX-License-Identifier: GPL-3.0-or-later
"""Histories of every kind, from seeds that the commit determines: each release meets new ones, and can repeat them."""

from __future__ import annotations

import os
import random

import pytest

from tests.release.sources import Sources

from .scenario import FAMILIES
from .search import search

HISTORIES = 400


def draw_seeds(commit, first):
    return random.Random(f"{commit} {first}").sample(range(first, first + FAMILIES.step), HISTORIES)


def test_seeds_follow_the_commit_and_stay_in_their_family():
    one, other = (set(draw_seeds(commit, FAMILIES[2])) for commit in ("5925e40b", "02e7e171"))
    assert one == set(draw_seeds("5925e40b", FAMILIES[2])) and len(one - other) > HISTORIES * 0.9
    assert all(FAMILIES[2] <= seed < FAMILIES[3] for seed in one)


@pytest.mark.long
@pytest.mark.parametrize("first", FAMILIES)
def test_histories_drawn_from_the_commit(first):
    summary = search(draw_seeds(Sources().commit(), first), len(os.sched_getaffinity(0)))
    assert not summary.failures, str(summary)
