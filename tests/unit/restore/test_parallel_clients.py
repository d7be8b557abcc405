# SPDX-License-Identifier: GPL-3.0-or-later
"""Several client programs that share a list of scripts."""

from __future__ import annotations

import itertools

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore.clients import feed_in_parallel


def test_each_script_goes_whole_to_one_program(tmp_path):
    scripts = [[b"%d " % number, b"x" * 100_000, b" %d\n" % number] for number in range(40)]
    feed_in_parallel(["sh", "-c", 'cat > "$0/$$"', str(tmp_path)], scripts, 3)
    received = [line for file in tmp_path.iterdir() for line in file.read_bytes().splitlines(keepends=True)]
    assert sorted(received) == sorted(map(b"".join, scripts)) and len(list(tmp_path.iterdir())) == 3


def test_a_program_that_fails_stops_the_others(tmp_path):
    one_fails = 'mkdir "$0/first" 2>/dev/null && { echo ERROR 1062 >&2; exit 1; }; exec cat'
    endless = (itertools.repeat(b"x" * 1000) for _each in itertools.count())
    with pytest.raises(HaError, match="ERROR 1062"):
        feed_in_parallel(["sh", "-c", one_fails, str(tmp_path)], endless, 3)


def test_a_script_that_cannot_be_read_is_an_error():
    def damaged():
        yield b"x"
        raise HaError("stored_damaged", "damaged")

    with pytest.raises(HaError, match="damaged"):
        feed_in_parallel(["cat"], [[b"a"], damaged(), [b"b"]], 2)
