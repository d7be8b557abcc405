# SPDX-License-Identifier: GPL-3.0-or-later
"""A new certificate reaches both interfaces of mysqld while clients are in their TLS handshake."""

from __future__ import annotations

import contextlib
import socket
import struct

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.programs import openssl
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import tls_reload
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Session, StatementFailed
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.tls_reload import reload_tls
from pymysql.constants import CLIENT

PORTS = (3306, 33062)
SSL_REQUEST = b"\x20\0\0\x01" + struct.pack("<IIB23x", CLIENT.PROTOCOL_41 | CLIENT.SSL, 1 << 24, 255)
RELOADS = "(SELECT COUNT(*) FROM performance_schema.processlist WHERE INFO LIKE 'ALTER INSTANCE%')"


def test_reload_with_stalled_and_overlapping_handshakes(fresh, monkeypatch):
    cluster = fresh(1, extra={1: "connect_timeout=2"})
    (server,) = cluster.servers
    run = openssl.run  # outside the server's container
    monkeypatch.setattr(
        openssl, "run", lambda *words: run(*(w.replace("/scratch", str(server.farm.files)) for w in words))
    )

    def connect(port=33062):
        return Session.connect(server.name, server.address, port, cluster.login, within=10)

    def stall():
        for port in PORTS:
            client = stack.enter_context(socket.create_connection((server.address, port), 10))
            client.recv(1024)
            client.sendall(SSL_REQUEST)

    def connect_during_new_handshakes():
        stall()
        return connect()

    def connect_and_never_reload():
        stuck = connect_during_new_handshakes()
        execute = stuck.execute
        stuck.execute = lambda statement, within: execute("DO SLEEP(60)", within=1)
        return stuck

    def expiries():
        return {stack.enter_context(contextlib.closing(connect(port))).certificate_expiry for port in PORTS}

    def configure(label):
        for prefix in ("", "admin_"):
            server.sql(*(f"SET GLOBAL {prefix}ssl_{kind} = '/scratch/{kind}-1{label}.pem'" for kind in ("cert", "key")))

    with contextlib.ExitStack() as stack:
        session, original = stack.enter_context(contextlib.closing(connect())), expiries()
        server.farm.certify(1, "-renewed", seconds=12345)
        server.sql("SET GLOBAL admin_ssl_ca = @@ssl_ca")
        configure("-renewed")
        server.sql("DELETE FROM performance_schema.setup_actors")
        not_instrumented = stack.enter_context(contextlib.closing(connect(3306)))
        stall()
        reload_tls(session, connect, within=10)
        assert not_instrumented.one("SELECT 1 AS alive", within=10) == {"alive": 1}
        assert len(expiries()) == 1 and expiries() != original
        assert server.value(RELOADS) == 0

        configure("")
        with pytest.raises(StatementFailed) as failed:
            reload_tls(session, connect_and_never_reload, within=3)
        assert failed.value.code == "deadline_exceeded" and expiries() != original
        reload_tls(session, connect_during_new_handshakes, within=3)
        assert expiries() == original

        configure("-missing")
        with pytest.raises(StatementFailed, match="certificate"):
            reload_tls(session, connect_during_new_handshakes, within=10)


@pytest.mark.long
def test_killed_handshake_never_breaks_the_next_connection_of_the_reload(fresh, monkeypatch):
    cluster = fresh(1)
    (server,) = cluster.servers
    monkeypatch.setattr(tls_reload, "_SETTINGS", tls_reload._SETTINGS.replace("@@GLOBAL.connect_timeout", "0.02"))

    def connect():
        return Session.connect(server.name, server.address, 33062, cluster.login, within=10)

    with contextlib.closing(connect()) as session:
        for _round in range(100):
            with contextlib.ExitStack() as stack:
                for port in PORTS * 2:
                    client = stack.enter_context(socket.create_connection((server.address, port), 10))
                    client.recv(1024)
                    client.sendall(SSL_REQUEST)
                reload_tls(session, connect, within=10)
