# SPDX-License-Identifier: GPL-3.0-or-later
"""With an encrypted binlog, a witness stores no plain row, and everything that reads its files still works."""

from __future__ import annotations

import dataclasses
import types
from pathlib import Path

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog import log_file, log_keys
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import EMPTY, union
from ansible_collections.lossless.mysql_ha.plugins.module_utils.recovery import witness_rows
from ansible_collections.lossless.mysql_ha.plugins.module_utils.recovery.salvage.reader import Found, Reader
from ansible_collections.lossless.mysql_ha.plugins.module_utils.witness import dump, keys, orders, salvage
from ansible_collections.lossless.mysql_ha.plugins.module_utils.witness.core import Witness
from ansible_collections.lossless.mysql_ha.plugins.module_utils.witness.retention import Retention
from ansible_collections.lossless.mysql_ha.plugins.module_utils.witness.scrub import Scrub
from ansible_collections.lossless.mysql_ha.tests.unit.binlog import encrypted, samples

from .source import append, filled, gtids, transactions
from .test_restart import FIRST, flipped, state
from .test_tail import SMALL


@pytest.fixture(name="keyring")
def keyring_(tmp_path_factory, monkeypatch):
    directory = tmp_path_factory.mktemp("keyring")
    encrypted.use_keyring(monkeypatch, directory / "keyring")
    return directory


@pytest.fixture(name="config")
def config_(config, keyring, tmp_path_factory):
    path = str(tmp_path_factory.mktemp("run") / "archive-keys")
    keys.hand_over(path)
    orders.load(config.directory)
    return dataclasses.replace(config, archive_keys=path)


def fill(config, count=None, **options):
    tail = filled(config.directory, count, keys=keys.load(config.archive_keys), **options)
    tail.close()
    return tail


def in_plain_text(directory):
    """Return the transactions whose last bytes are in any file."""
    stored = b"".join(path.read_bytes() for path in Path(directory).rglob("*") if path.is_file())
    return union(gtid.as_set() for gtid, data, *_rest in transactions() if data[-16:] in stored)


def decrypted(path):
    """Read a file as mysql-ha-decrypt does: with the keys on the host."""
    with log_file.reading(str(path)) as stream:
        return stream.read()


def served(witness):
    sent = []
    wire = types.SimpleNamespace(send=len, flush=list, send_pieces=lambda _size, data: sent.append(b"".join(data)[1:]))
    dump.send(wire, witness.tail, EMPTY, 7)
    return b"".join(sent)


def stored_offset(path, number):
    return encrypted.HEADER + decrypted(path).index(transactions()[number][1])


def test_encrypted_files_are_served_and_verified(config):
    view = fill(config, file_size=SMALL).view
    witness = Witness(config)
    assert len(view.files) > 3 and witness.tail.view == view
    assert in_plain_text(config.directory) == EMPTY
    assert served(witness) == b"".join(each[1] for each in transactions())
    list(Scrub(witness)._verify_all())
    assert not state(witness).forgotten


def test_damage_in_an_older_file_is_found(config, tmp_path):
    fill(config, file_size=SMALL)
    path = tmp_path / FIRST
    path.write_bytes(flipped(path.read_bytes(), stored_offset(path, 1) + 100))
    witness = Witness(config)
    list(Scrub(witness)._verify_all())
    assert FIRST in state(witness).forgotten


@pytest.mark.parametrize("encrypts", [0, 1])
def test_sidecar_follows_its_server_without_a_restart(config, monkeypatch, encrypts):
    witness = Witness(dataclasses.replace(config, server=("db2", 33062)))
    witness._save(source=orders.Source("db1", 3306, "user", "password"))
    append(witness.tail, transactions()[:3])
    retention = Retention(witness)

    def answer(*_arguments, **_options):
        return {"encrypts": encrypts}

    monkeypatch.setattr(retention, "_session", lambda _address: types.SimpleNamespace(one=answer, execute=answer))
    retention.poll()
    append(witness.tail, transactions()[3:])
    assert in_plain_text(config.directory) == gtids(3 if encrypts else None)
    assert served(Witness(config)) == b"".join(each[1] for each in transactions())


def test_encryption_outlasts_a_restart(config):
    fill(config, 3)
    append(Witness(config).tail, transactions()[3:])
    assert (state(Witness(config)).received, in_plain_text(config.directory)) == (gtids(), EMPTY)


def test_every_torn_write_before_the_padding_is_no_loss(config, tmp_path):
    fill(config, 2)
    path = tmp_path / FIRST
    content, begins = path.read_bytes(), stored_offset(path, 1)
    for cut in [*range(begins, begins + 100, 3), *range(len(content) - 8, len(content.rstrip(b"\0")))]:
        path.write_bytes(content[:cut] + bytes(4096))
        witness = Witness(config)
        witness.tail.close()
        assert (state(witness).received, witness.forgotten) == (gtids(1), ""), cut - begins


def test_bytes_behind_damage_are_saved_encrypted(config, tmp_path):
    fill(config)
    path = tmp_path / FIRST
    path.write_bytes(flipped(path.read_bytes(), stored_offset(path, 3) + 100))
    content, found = decrypted(path), state(Witness(config))
    assert found.received == gtids(3) and "was damaged" in found.forgotten
    (saved,) = tmp_path.glob("archive/damaged-*/witness.*")
    assert decrypted(path) + decrypted(saved) == content
    recovered = samples.whole(decrypted(saved.with_name(salvage.RECOVERED)))
    assert union(each.gtid.as_set() for each in recovered) == gtids() - gtids(4)
    assert in_plain_text(tmp_path) == EMPTY


@pytest.mark.parametrize("restarts", [False, True])
def test_offset_of_a_cut_is_not_written_again(config, tmp_path, restarts):
    tail = filled(tmp_path, 2, keys=keys.load(config.archive_keys))
    size = (tmp_path / FIRST).stat().st_size
    tail.write(bytearray(transactions()[5][1][:100]))
    if restarts:
        tail = Witness(config).tail
    else:
        tail.discard_unsynced()
    append(tail, transactions()[2:4])
    assert ((tmp_path / FIRST).stat().st_size, tail.view.received, len(tail.view.files)) == (size, gtids(4), 2)


def test_recovery_reads_the_file_of_a_lost_witness(config, tmp_path):
    filled(tmp_path, keys=keys.load(config.archive_keys)).pad()
    path = str(tmp_path / FIRST)
    assert witness_rows._read(path) == (EMPTY, gtids())
    _previous, *found = Reader(lambda _gtid: True).read(path, EMPTY)
    assert all(isinstance(each, Found) for each in found)
    assert union(each.gtid.as_set() for each in found) == gtids()


def test_lost_key_is_refused_and_nothing_is_cut(config, keyring, tmp_path):
    fill(config)
    content, (file,) = (tmp_path / FIRST).read_bytes(), keyring.iterdir()
    secret = file.read_bytes()
    file.unlink()
    keys.hand_over(config.archive_keys)
    with pytest.raises(HaError, match=file.name) as raised:
        Witness(config)
    assert raised.value.code == "witness_damaged" and (tmp_path / FIRST).read_bytes() == content
    file.write_bytes(secret)
    keys.hand_over(config.archive_keys)
    assert len(log_keys.archive_keys()) == 2 and state(Witness(config)).received == gtids()
