# SPDX-License-Identifier: GPL-3.0-or-later
"""The keeper's log and files, on a disk that hangs."""

import logging
import os
import re
import threading

from ansible_collections.lossless.mysql_ha.plugins.module_utils.files import relay_log_report
from ansible_collections.lossless.mysql_ha.plugins.module_utils.keeper import checkpoint
from ansible_collections.lossless.mysql_ha.plugins.module_utils.keeper.disk_writer import HUNG_AFTER, DiskWriter
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import ReceiverCheckpoint
from ansible_collections.lossless.mysql_ha.plugins.module_utils.services import service_log


def test_hung_write_is_reported_until_the_newest_one_has_followed():
    now, written, began, thaw = [0.0], [], threading.Event(), threading.Event()
    writer = DiskWriter("test", lambda: now[0])
    writer.submit(lambda: (began.set(), thaw.wait(30)))
    assert began.wait(30) and not writer.error()
    writer.submit(lambda: written.append("old"))
    writer.submit(lambda: written.append("new"))
    now[0] = HUNG_AFTER
    assert writer.error() == "its disk does not respond"
    thaw.set()
    writer.wait(30)
    assert (written, writer.error()) == (["new"], "")


def test_late_checkpoint_keeps_the_report_of_a_later_start(tmp_path):
    directory, evaluated = str(tmp_path), relay_log_report.RelayLogReport("a")
    writer = checkpoint.CheckpointWriter(None, None, None, float, print, boot="", directory=directory)
    relay_log_report.write(relay_log_report.RelayLogReport("a", damage="a bad checksum"), directory)
    writer._store(ReceiverCheckpoint("a", 1, ""), evaluated)
    assert relay_log_report.read(directory).damage


def test_log_that_is_not_read_blocks_nothing_and_counts_what_it_drops():
    reader, writer = os.pipe()
    handler = service_log.BackgroundHandler(writer, capacity=3)
    for _line in range(10):
        handler.emit(logging.makeLogRecord({"msg": "x" * 2_000_000}))
    with open(reader) as log, open(writer, "w"):
        first = [log.readline(), log.readline()]
        handler.emit(logging.makeLogRecord({"msg": "last"}))
        lines = [*first, *iter(log.readline, "last\n")]
        handler.finish()
    # The queue has room again whenever the thread takes a line, so the count may come in several parts.
    dropped = [int(found[1]) for line in lines if (found := re.match(r"<4>(\d+) lines were dropped", line))]
    written = lines.count("x" * 2_000_000 + "\n")
    assert 3 <= written <= 4 and written + sum(dropped) == 10
