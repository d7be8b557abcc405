# SPDX-License-Identifier: GPL-3.0-or-later
"""Relay logs for a server that already has some of their transactions."""

from __future__ import annotations

from pathlib import Path

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.coverage import RollForwardFile
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.stream.contents import walk
from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog.events import Kind
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import EMPTY, GtidSet, union
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore.relay_logs import RelayLogs
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore.target import Newest
from ansible_collections.lossless.mysql_ha.tests.unit.binlog import samples


def written(place: Path, held: GtidSet, name: str = "plain") -> RelayLogs:
    logs = RelayLogs(str(place / "relay"), held, Newest())
    passages = [RollForwardFile(None, EMPTY)] * 2
    paths = [str(samples.FIXTURES / f"{name}.binlog")] * 2
    logs.write(iter(paths), passages, None, lambda _line: None)
    return logs


def test_transactions_in_the_backup_are_not_replayed(tmp_path: Path) -> None:
    every = [each for each in samples.whole(samples.content("plain")) if each.gtid]
    for number in range(len(every)):
        (tmp_path / str(number)).mkdir()
        held = union(each.gtid.as_set() for each in every[:number] if each.gtid)
        logs = written(tmp_path / str(number), held)
        assert logs.start == ("relay.000001", every[number].start)
    assert logs.gtids == every[-1].gtid.as_set()  # type: ignore[union-attr]


@pytest.mark.parametrize("name", [*samples.SERIES, "killed"])
def test_each_relay_log_ends_with_exactly_one_rotate_event(tmp_path: Path, name: str) -> None:
    kinds = [event.kind for event in walk([Path(written(tmp_path, EMPTY, name).files[0]).read_bytes()])]
    assert kinds.index(Kind.ROTATE) == len(kinds) - 1
