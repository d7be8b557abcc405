# SPDX-License-Identifier: GPL-3.0-or-later
"""Which membership record is in force after crash recovery has committed that of an unfinished promotion."""

from __future__ import annotations

import pytest

from .situations import no_answer, observe, primary, receiver, replica, term

OLD = term(3, 1)
NEW = term(3, 1, primary=2, term=2, revision=2)
RESTARTED = primary(NEW, 2, read_only=True, super_read_only=True)


@pytest.mark.parametrize(
    ("what", "answers", "expected"),
    [
        ("all its replicas are with the old primary", (primary(OLD), RESTARTED, replica(OLD, 3)), OLD),
        ("one may have acknowledged it", (primary(OLD), RESTARTED, no_answer(3)), NEW),
        ("one may have it in its relay log", (primary(OLD), RESTARTED, replica(OLD, 3, receiver=receiver(2))), NEW),
        ("one has applied it", (primary(OLD), RESTARTED, replica(NEW, 3)), NEW),
        ("its server is writable", (primary(OLD), primary(NEW, 2), replica(OLD, 3)), NEW),
    ],
)
def test_record_is_ignored_only_if_it_cannot_have_been_acknowledged(what, answers, expected):
    assert observe(*answers).term == expected
