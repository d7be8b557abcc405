"""The guard of the shutdown ioctl, on mocks only, and the damage done to the tails of logs."""

from __future__ import annotations

import os
import random
import struct
from types import SimpleNamespace
from unittest import mock

import pytest

from lab import config, disk_freeze, disk_shutdown, disks
from lab.errors import LabError
from lab.faults import power, tails

LAB = config.load({"LAB_NAME": "mine", "LAB_COMPANION": "power"})
LOOP, MACHINE = os.makedev(7, 3), os.makedev(254, 3)
DESCRIPTOR = -7


@pytest.fixture(name="ioctl")
def mocked_ioctl(monkeypatch):
    monkeypatch.setattr(disk_shutdown, "fcntl", mock.Mock())
    return disk_shutdown.fcntl.ioctl


@pytest.fixture(name="shut_down")
def mocked_shut_down(ioctl, monkeypatch, tmp_path):
    def shut_down(device=LOOP, inode=2, parent=MACHINE, backing="mine-power/db1.img"):
        system = SimpleNamespace(
            fstat={DESCRIPTOR: SimpleNamespace(st_dev=device, st_ino=inode)}.get,
            stat=lambda path, dir_fd: {("..", DESCRIPTOR): SimpleNamespace(st_dev=parent)}[path, dir_fd],
            major=os.major,
            minor=os.minor,
        )
        monkeypatch.setattr(disk_shutdown, "os", system)
        monkeypatch.setattr(disk_shutdown, "_BLOCK_DEVICES", tmp_path)
        (tmp_path / "7:3/loop").mkdir(parents=True)
        (tmp_path / "7:3/loop/backing_file").write_text(f"{disks.ROOT.resolve() / backing}\n")
        disk_shutdown.shut_down(DESCRIPTOR, LAB, "db1")

    return shut_down


def test_own_disk_is_shut_down_through_the_verified_descriptor(shut_down, ioctl):
    shut_down()
    ioctl.assert_called_once_with(DESCRIPTOR, 0x8004587D, struct.pack("I", 2))


@pytest.mark.parametrize(
    ("found", "why"),
    [
        ({"device": MACHINE, "inode": 500}, "not a mount point"),
        ({"inode": 500}, "not a mount point"),
        ({"parent": LOOP}, "not a mount point"),
        ({"device": MACHINE, "parent": LOOP}, "not on a loop device"),
        ({"device": os.makedev(7, 4)}, "device is unknown"),
        ({"backing": "other-power/db1.img"}, "backed by"),
        ({"backing": "mine-power/db2.img"}, "backed by"),
        ({"backing": "mine-power/db1.img (deleted)"}, "backed by"),
        ({"backing": "/images/root.img"}, "backed by"),
    ],
)
def test_any_other_file_system_is_refused(shut_down, ioctl, found, why):
    with pytest.raises(LabError, match=why):
        shut_down(**found)
    ioctl.assert_not_called()


def test_a_plain_directory_is_neither_frozen_nor_thawed(monkeypatch, tmp_path):
    monkeypatch.setattr(disk_freeze, "fcntl", mock.Mock())
    monkeypatch.setattr(disks, "ROOT", tmp_path)
    disks.mount_point(LAB, "db1").mkdir(parents=True)
    with pytest.raises(LabError, match=r"refusing to freeze .* not a mount point"):
        disk_freeze.freeze(LAB, "db1")
    disk_freeze.thaw(LAB, "db1")
    disk_freeze.fcntl.ioctl.assert_not_called()


def test_only_the_power_companion_can_lose_power(ioctl):
    assert LAB.journaled and not LAB.routed
    with pytest.raises(LabError, match="LAB_COMPANION=power"):
        power.cut(SimpleNamespace(config=config.load({})), ["db1"])
    ioctl.assert_not_called()


def event(kind=16):
    return struct.pack("<IBIIIH", 0x01010101, kind, 1, 60, 1, 0) + b"x" * 41


TRANSACTION = event(kind=33) + event()
LOG = b"\xfebin" + TRANSACTION


@pytest.mark.parametrize("kind", [tails.TORN, tails.ZEROED])
@pytest.mark.parametrize("was_written", [True, False])
@pytest.mark.parametrize(
    ("name", "synced", "record"),
    [("relay.000002", LOG, TRANSACTION), ("lossless-mysql-ha-manager/history.jsonl", b'{"a": 1}\n', b'{"a": 1}\n')],
)
def test_damage_leaves_an_incomplete_record_after_the_synced_bytes(tmp_path, name, synced, record, was_written, kind):
    path = tmp_path / name
    path.parent.mkdir(exist_ok=True)
    path.write_bytes(synced + record * was_written)
    (tail,) = tails.read(tmp_path)
    for seed in range(4):
        os.truncate(path, len(synced))
        assert tails.damage(tail, kind, random.Random(seed))
        found, whole = path.read_bytes(), synced + record
        assert found.startswith(synced) and whole.startswith(found.rstrip(b"\0")) and found != whole
        assert (len(found) == len(whole)) == (kind == tails.ZEROED)


def test_older_and_closed_logs_are_not_damaged(tmp_path):
    (tmp_path / "binlog.000001").write_bytes(LOG)
    (tmp_path / "binlog.000002").write_bytes(LOG + event(kind=4))
    assert [tails.damage(each, tails.TORN, random.Random(0)) for each in tails.read(tmp_path)] == [False]
