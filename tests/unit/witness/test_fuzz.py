# SPDX-License-Identifier: GPL-3.0-or-later
"""A witness answers mutated packets with an error, or ends that connection."""

from __future__ import annotations

import contextlib
import io
import socket
import struct
import zlib
from types import SimpleNamespace

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog import events, stream_protocol
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import GtidSet
from ansible_collections.lossless.mysql_ha.plugins.module_utils.witness import accounts, client_session, wire
from ansible_collections.lossless.mysql_ha.plugins.module_utils.witness.core import Witness
from ansible_collections.lossless.mysql_ha.tests.unit import fuzzing

GTIDS = events.encode_gtid_set(GtidSet.parse("3e11fa47-71ca-11e1-9e33-c80aa9429562:1-9:tag:4"))
DUMP = struct.pack("<BHIIQI", stream_protocol.DUMP_GTID, 4, 7, 0, 4, len(GTIDS)) + GTIDS
# WITNESS FOLLOW is left out: it would connect to a mutated address.
QUERIES = (
    (accounts.CONTROL, b"""WITNESS STATUS '{"password": ["x"]}'"""),
    (accounts.CONTROL, b"""WITNESS RESET '{"errant": "3e11fa47-71ca-11e1-9e33-c80aa9429562:1-9"}'"""),
    (accounts.CONTROL, b"WITNESS STOP;\nSELECT GET_LOCK('a', 0) AS got;\nDO RELEASE_LOCK('a')"),
    (accounts.MONITOR, b"SET SESSION wait_timeout = 4"),
    (accounts.MONITOR, b"SELECT p.ID AS thread, x p.ID = IS_USED_LOCK('a')"),
    (accounts.REPLICATION, b"SELECT @@GLOBAL.server_id"),
    (accounts.KEEPER, b"""SET @%s = '{"term": 1}'""" % client_session.out_of_band_heartbeat.VARIABLE.encode()),
)
WORDS = (b"9", b"[", b"{", b"'", b"\\", b'"', b";\n", b"\0", b"\xff", b"a", b"\\\\ud800")
FOUND = (1416, 16850)
"""Seeds that have crashed a session."""


def packet(payload):
    return struct.pack("<I", len(payload)) + payload


def converse(witness, chance):
    role, query = chance.choice(QUERIES)
    command = b"\3" + fuzzing.mutate(chance, query, WORDS)
    if chance.random() < 0.25:
        role, command = accounts.REPLICATION, fuzzing.mutate(chance, DUMP)
    compressed, stream = chance.random() < 0.3, packet(command) + packet(b"\x0e")
    if compressed:
        packed = zlib.compress(stream)
        stream = struct.pack("<I", len(packed)) + len(stream).to_bytes(3, "little") + packed
    flags = struct.pack("<I28x", 1 << 11 | compressed << 5)
    login = [flags, flags + b"user\0\x20" + bytes(32) + b"caching_sha2_password\0", b"secret\0"]
    stream = (
        b"".join(packet(fuzzing.mutate(chance, each) if chance.random() < 0.1 else each) for each in login) + stream
    )
    incoming = io.BytesIO(fuzzing.mutate(chance, stream) if chance.random() < 0.2 else stream)
    with socket.socket(socket.AF_UNIX) as unconnected:
        client = wire.Wire(SimpleNamespace(recv=incoming.read, sendall=len, settimeout=unconnected.settimeout))
        client.log_in("8.4.0", 1, SimpleNamespace(wrap_socket=lambda plain, server_side: plain))
        client.admit()
        who = {"thread": 1, "user": role, "host": "here"}
        client_session.ClientSession(witness, client_session.Locks(), client, role, who).run()


@pytest.mark.parametrize("count", [500, pytest.param(50_000, marks=pytest.mark.long)])
def test_session_survives_mutated_packets(config, count):
    with contextlib.closing(Witness(config)) as witness:
        assert fuzzing.findings(lambda chance: converse(witness, chance), (*FOUND, *range(count)), OSError) == {}
        assert witness.status()
