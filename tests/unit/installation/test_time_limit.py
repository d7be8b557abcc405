# SPDX-License-Identifier: GPL-3.0-or-later
"""A source of a support bundle that hangs or fails costs only its own section."""

import functools
import os
import select
import signal
import subprocess
import time

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.installation import support
from ansible_collections.lossless.mysql_ha.plugins.module_utils.installation.time_limit import read_within


def hang():
    yield "before"
    signal.pause()


def fail(error):
    yield "before"
    raise error


def test_a_source_may_be_larger_than_a_pipe():
    lines = [f"línea {number}" for number in range(20_000)]
    assert read_within(lambda: lines, 60) == lines


def test_a_source_that_hangs_keeps_what_it_has_produced():
    assert read_within(hang, 2) == ["before", "not available: no answer within 2 s"]


def leaves_a_process(source, within):
    """Return whether anything that the reader started still holds an inherited pipe ten seconds later."""
    reader, writer = os.pipe()
    read_within(functools.partial(source, writer), within)
    os.close(writer)
    with open(reader, "rb") as pipe:
        return not select.select([pipe], [], [], 10)[0]


def run_a_slow_program(descriptor):
    subprocess.run(["sleep", "20"], pass_fds=[descriptor], check=True)
    return []


def test_an_abandoned_reader_is_ended_with_its_programs():
    assert not leaves_a_process(run_a_slow_program, 1)


def test_a_reader_is_ended_even_before_it_has_its_own_process_group(monkeypatch):
    monkeypatch.setattr(os, "setsid", lambda: time.sleep(20))
    assert not leaves_a_process(lambda _descriptor: [], 0.05)


@pytest.mark.parametrize(
    ("error", "note"),
    [(ValueError("cannot read 'canary'"), "cannot read [hidden]"), (KeyError(), "the reader has crashed")],
)
def test_a_source_that_fails_is_noted(error, note):
    assert read_within(functools.partial(fail, error), 60) == ["before", f"not available: {note}"]


def test_a_host_is_reported_in_time_however_many_sources_hang(monkeypatch):
    monkeypatch.setattr(support, "_HOST_WITHIN", 0.3)
    monkeypatch.setattr(support, "_sources", lambda *_arguments: [("first", hang), ("second", hang)])
    first, second = support.collect("", 1).split("===== ")[1:]
    assert "no answer within" in first and "used up the 0.3 s" in second
