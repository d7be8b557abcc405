# SPDX-License-Identifier: GPL-3.0-or-later
"""Every binlog reader ends quickly on a mutated file, with a result or a ``HaError``.

Most mutations get correct lengths and checksums, so that they reach the decoders.
"""

from __future__ import annotations

import collections
import contextlib
import functools
import gzip
import struct
from pathlib import Path
from types import SimpleNamespace

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog import (
    changes,
    events,
    relay_scanner,
    tail,
    touched,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog.files import BinlogFile
from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog.stream_copier import Copier
from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog.transaction_reader import TransactionReader
from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog.transaction_scanner import TransactionScanner
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.witness import segment
from ansible_collections.lossless.mysql_ha.tests.unit import fuzzing

FIXTURES = Path(__file__).with_name("fixtures")
NAMES = ("plain", "compressed", "nochecksum", "relay", "special", "tagged", "xa", "types", "types")
FOUND = {"read_archive": (42, 2205, 2576)}
"""Seeds that have crashed a reader."""


@functools.cache
def events_of(name):
    path = next(FIXTURES.glob(f"{name}.binlog*"))
    data, found, at = gzip.decompress(path.read_bytes()) if path.suffix == ".gz" else path.read_bytes(), [], 4
    while at < len(data):
        found.append(data[at : at + struct.unpack_from("<I", data, at + 9)[0]])
        at += len(found[-1])
    return found


def mutated_events(chance):
    name = chance.choice(NAMES)
    found = events_of(name)[:]
    index = chance.randrange(len(found))
    if chance.random() < 0.15:
        found[index] = fuzzing.mutate(chance, found[index])
        return found
    trailer = 0 if name == "nochecksum" and index else 4
    head, body = bytearray(found[index][:19]), found[index][19 : len(found[index]) - trailer]
    changed = fuzzing.mutate(chance, body)
    if chance.random() < 0.6:
        changed = changed[: len(body)].ljust(len(body), b"\0")
    if chance.random() < 0.1:
        head[4] = chance.randrange(45)
    length, end = struct.unpack_from("<II", head, 9)
    grown = len(changed) - len(body)
    struct.pack_into("<II", head, 9, length + grown, max(end + grown, 0))
    found[index] = events.append_checksum(bytes(head) + changed) if trailer else bytes(head) + changed
    return found


def drain(items):
    collections.deque(items, maxlen=0)


def read_transactions(path, _events):
    with BinlogFile.open(str(path)) as file:
        drain(file.transactions())
    tail.read_tail(str(path), lambda _gtid: False)


def read_rows(path, _events):
    with BinlogFile.open(str(path)) as file:
        drain(changes.all_changes(file))


def read_keys(path, _events):
    with touched.scan([str(path)], directory=str(path.parent)):
        pass


def read_relay_log(path, _events):
    relay_scanner.scan([str(path)])


def read_archive(path, _events):
    scanner, reader = TransactionScanner(), TransactionReader([path.read_bytes()])
    for each in scanner.read([path.read_bytes()]):
        with contextlib.suppress(EOFError):
            drain(reader.transaction(each.offset, each.length, scanner.form))


def read_witness_file(path, _events):
    with path.open("rb") as file:
        drain(segment.transactions(file, segment.read_head(file)[-1], path.stat().st_size, verify=True))


def read_stream(_path, found):
    name = struct.pack("<Q", 4) + b"binlog.000001"
    rotate = events.append_checksum(struct.pack("<IBIIIH", 0, events.Kind.ROTATE, 1, 23 + len(name), 0, 0x20) + name)
    packets = bytearray().join(struct.pack("<I", len(each) + 1) + b"\0" + each for each in (rotate, *found))
    ignored = dict.fromkeys(("write", "previous", "transaction", "end"), lambda *_values: None)
    Copier(SimpleNamespace(begin=lambda _file: 4, **ignored)).feed(packets, len(packets))


READERS = (read_transactions, read_rows, read_keys, read_relay_log, read_archive, read_witness_file, read_stream)


def read(reader, directory, found):
    (directory / "binlog.000001").write_bytes(b"\xfebin" + b"".join(found))
    reader(directory / "binlog.000001", found)


@pytest.mark.parametrize("count", [150, pytest.param(20_000, marks=pytest.mark.long)])
@pytest.mark.parametrize("reader", READERS)
def test_reader_survives_mutated_files(tmp_path, reader, count):
    read(reader, tmp_path, events_of("plain"))
    seeds = (*FOUND.get(reader.__name__, ()), *range(count))
    assert fuzzing.findings(lambda chance: read(reader, tmp_path, mutated_events(chance)), seeds, HaError) == {}
