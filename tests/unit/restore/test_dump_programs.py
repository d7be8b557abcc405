# SPDX-License-Identifier: GPL-3.0-or-later
"""The stored programs of a mysqldump file never reach the mysql client."""

from __future__ import annotations

import hashlib

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.definitions import Definition
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.full.dump_definitions import programs_script
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore.dump_programs import without_programs

DEFINED = [
    Definition("SCHEMA", "a", "a", b"CREATE DATABASE `a` DEFAULT CHARACTER SET latin1 /* READ ONLY = 1 */"),
    Definition("PROCEDURE", "a", "p`", b"body", "sjis", database_collation="b", parameter_collation="c"),
    Definition("VIEW", "a", "v", b"body"),
    Definition("VIEW", "a", "w", b"body", broken=True),
    Definition("TRIGGER", "a", "t", b"body"),
    Definition("EVENT", "a", "e", b"body", created=1),
]
SCRIPT = b"".join(programs_script(DEFINED, replace=True))


def test_the_script_is_that_of_released_dumps():
    assert hashlib.sha256(SCRIPT).hexdigest() == "93c1edf33e9d7a01e414f4b234e073cc2f1a77e2f0dd2aebc458b325c78e554e"


@pytest.mark.parametrize("size", [1, 1000, 100_000])
def test_only_the_rows_remain_even_if_they_imitate_the_programs(size):
    rows = b"row\n" * 1000 + SCRIPT
    stored = rows + SCRIPT + b"SET a = 1;\n"
    pieces = (stored[start : start + size] for start in range(0, len(stored), size))
    assert b"".join(without_programs(pieces, DEFINED)) == rows


def test_a_dump_with_other_programs_is_refused():
    with pytest.raises(HaError, match="does not end with"):
        list(without_programs([SCRIPT], DEFINED[:-1]))
