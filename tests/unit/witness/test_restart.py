# SPDX-License-Identifier: GPL-3.0-or-later
"""After a restart, a witness either has all that it synced and knows its last contact, or says that it does not."""

from __future__ import annotations

import errno
import io
import json
import types

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import EMPTY
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import Heartbeat
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.witness import as_state
from ansible_collections.lossless.mysql_ha.plugins.module_utils.witness import (
    checkpoint,
    dump,
    orders,
    receiver,
    salvage,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.witness.core import Witness
from ansible_collections.lossless.mysql_ha.plugins.module_utils.witness.retention import Retention
from ansible_collections.lossless.mysql_ha.plugins.module_utils.witness.scrub import Scrub
from ansible_collections.lossless.mysql_ha.tests.unit.binlog import samples

from .source import filled, gtids, transactions
from .test_receiver import Connection
from .test_tail import SMALL, in_files

FIRST = "witness.000001"


def state(witness):
    return as_state("w", witness.status())


def flipped(data, offset):
    return data[:offset] + bytes([data[offset] ^ 1]) + data[offset + 1 :]


def change(path, number, how):
    """Replace the file's content with ``how(content, offset of that transaction)``, and return that."""
    content = path.read_bytes()
    path.write_bytes(how(content, content.index(transactions()[number][1])))
    return path.read_bytes()


def is_torn(data):
    file = io.BytesIO(data + bytes(600))
    return salvage.is_torn(file, 0, len(data.rstrip(b"\0")))


def test_every_prefix_is_torn_and_every_flipped_bit_is_damage():
    for _gtid, data, *_rest in transactions()[::4]:
        assert all(is_torn(data[:cut]) for cut in range(len(data.rstrip(b"\0"))))
        assert not any(is_torn(flipped(data, offset)) for offset in range(len(data) - 1))


@pytest.mark.parametrize("offset", [4, 10, 100])
def test_transactions_behind_damage_are_saved_and_the_loss_outlasts_restarts(config, tmp_path, offset):
    filled(tmp_path).close()
    content = change(tmp_path / FIRST, 3, lambda data, at: flipped(data, at + offset))
    for _start in range(2):
        found = state(Witness(config))
        assert found.received == gtids(3) and "was damaged" in found.forgotten
    (saved,) = tmp_path.glob("archive/damaged-*/witness.*")
    assert (tmp_path / FIRST).read_bytes() + saved.read_bytes() == content
    assert in_files([saved.with_name(salvage.RECOVERED)]) == gtids() - gtids(4)


@pytest.mark.parametrize("kept", [0, 100])
@pytest.mark.parametrize("synced", [False, True])
def test_shortened_file_is_a_loss_only_if_its_end_was_synced(config, tmp_path, synced, kept):
    filled(tmp_path, 4).close()
    if synced:
        Witness(config).store_checkpoint()
    change(tmp_path / FIRST, 3, lambda data, at: data[: at + kept])
    assert bool(state(Witness(config)).forgotten) == synced
    assert sum(path.stat().st_size for path in tmp_path.glob("archive/*/*")) == kept


def test_on_a_full_disk_only_a_torn_tail_is_cut(config, tmp_path, monkeypatch):
    def full(*_arguments):
        raise OSError(errno.ENOSPC, "full")

    monkeypatch.setattr(salvage, "_copy", full)
    filled(tmp_path, 4).close()
    content = change(tmp_path / FIRST, 3, lambda data, at: flipped(data, at + 100))
    with pytest.raises(OSError, match="full"):
        Witness(config)
    assert (tmp_path / FIRST).read_bytes() == content
    change(tmp_path / FIRST, 2, lambda data, at: data[: at + 100])
    assert state(Witness(config)).received == gtids(2)


def test_torn_checkpoint_leaves_the_previous_one_and_losing_both_is_reported(config, tmp_path):
    file, path = checkpoint.CheckpointFile(config.directory), tmp_path / checkpoint.NAME
    for moment in (1, 2, 3):
        file.store(checkpoint.Checkpoint(queued_at=moment))
    path.write_bytes(flipped(path.read_bytes(), checkpoint.SLOT + 20))
    assert checkpoint.CheckpointFile(config.directory).stored.queued_at == 2
    assert not Witness(config).forgotten
    path.write_bytes(b"")
    assert "checkpoint" in Witness(config).forgotten


@pytest.mark.parametrize("how", [lambda data, at: flipped(data, at + 100), lambda data, at: data[:at]])
@pytest.mark.parametrize("found_by", ["scrub", "dump"])
def test_damaged_older_file_is_not_served_and_is_reported_until_it_is_deleted(config, tmp_path, how, found_by):
    filled(tmp_path, file_size=SMALL).close()
    witness, sent = Witness(config), []
    Scrub(witness).poll()
    assert not state(witness).forgotten
    change(tmp_path / FIRST, 1, how)
    witness = Witness(config)
    if found_by == "scrub":
        list(Scrub(witness)._verify_all())
    else:
        wire = types.SimpleNamespace(send=len, send_pieces=lambda _size, parts: sent.append(b"".join(parts)[1:]))
        with pytest.raises(HaError, match="cannot send"):
            dump.send(wire, witness.tail, EMPTY, 7)
        assert b"".join(sent) == transactions()[0][1]
    witness.store_checkpoint()
    witness = Witness(config)
    assert FIRST in state(witness).forgotten
    witness.tail.delete_oldest(gtids())
    assert not state(witness).forgotten


@pytest.mark.parametrize("by_hand", [False, True])
def test_only_a_reset_by_hand_is_a_loss(config, tmp_path, by_hand):
    filled(tmp_path).close()
    witness = Witness(config)
    witness.store_checkpoint()
    witness.reset(None if by_hand else "")
    assert bool(state(witness).forgotten) == bool(state(Witness(config)).forgotten) == by_hand
    assert in_files(tmp_path.glob("archive/*/*")) == (gtids() if by_hand else EMPTY)


@pytest.mark.parametrize("last_file", ["current", "rotated", "deleted"])
def test_restored_contact_never_shows_a_smaller_gap(config, monkeypatch, last_file):
    """The thread that stores checkpoints does not run here, as if it hung."""
    clock = iter(range(4000, 9000))
    monkeypatch.setattr(receiver, "time", types.SimpleNamespace(time=lambda: next(clock) / 4))
    witness, source = Witness(config), orders.Source("db1", 3306, "u", "p", uuid=samples.UUID)
    witness.progress.semi_sync = True
    beat = Heartbeat(samples.UUID, 1, 1, 1.0, False, 0, 1, "AFTER_SYNC", 1, 1, True)
    witness.publish_heartbeat(json.dumps(dict(vars(beat), said_at=1.0)))
    assert state(Witness(config)).out_of_band_heartbeats[0].heartbeat == beat
    connection = Connection(types.SimpleNamespace(durable=[each[0] for each in transactions()]), lambda: 200)
    thread = receiver.Receiver(config, "", source, witness.tail, witness.progress, witness._found, witness._heard)
    monkeypatch.setattr(thread, "_connect", lambda: (connection, source, "9.7.4"))
    with pytest.raises(receiver._Failure):
        thread._follow()
    if last_file != "current":
        witness.tail._begin_file(witness.tail.description)
    if last_file == "deleted":
        Retention(witness)._delete(gtids())
    before = state(witness).receiver
    for _start in range(3):
        witness = Witness(config)
        witness.store_checkpoint()
        after = state(witness).receiver
        assert (after.source_uuid, after.last_queued_committed_at) == (samples.UUID, before.last_queued_committed_at)
        assert after.last_queued_at <= before.last_queued_at <= after.last_heartbeat_at
        assert after.last_heartbeat_at - after.last_queued_at == checkpoint.CONTACT_MARGIN
        assert after.source_log and not witness.forgotten
