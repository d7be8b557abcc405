# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests of the application endpoints with a VIP, with HAProxy, with both and with neither."""

from __future__ import annotations

import socket
import threading
from collections import defaultdict
from pathlib import Path
from typing import Any

import pytest

from harness import access
from harness.access import Access, Endpoint
from harness.errors import HarnessError
from harness.probe import mysql_responds

HAPROXY = {"haproxy": ["10.0.1.3"], "haproxy_writer_port": "5000", "haproxy_reader_port": 5001}


def parsed(**given: Any) -> Access:
    members = [{"name": "db1", "host": "10.0.2.4"}]
    known = {"members": members, "addresses": [], "k": 1, **given}
    return access._parse(defaultdict(str, known), Path("/ca.pem"))


def test_vip_takes_precedence_over_haproxy_for_writes() -> None:
    both = parsed(addresses=["10.0.0.100"], **HAPROXY)
    assert (both.write_endpoint, both.read_endpoint) == (("10.0.0.100", 3306), ("10.0.1.3", 5001))


def test_write_endpoint_is_haproxy_without_a_vip() -> None:
    routed = parsed(write_ports={"db1": 3307, "db2": 0}, **HAPROXY)
    assert routed.write_endpoint == ("10.0.1.3", 5000)
    assert routed.write_ports == {"db1": 3307}


def test_missing_endpoint_error_names_vip_and_haproxy() -> None:
    with pytest.raises(HarnessError, match=r"mysql_ha_vip_addresses.*mysql_haproxy"):
        _endpoint = parsed().write_endpoint


@pytest.mark.parametrize("greeting", [b"hello", b""])
def test_a_balancer_that_accepts_and_closes_is_not_a_server(greeting: bytes) -> None:
    with socket.create_server(("127.0.0.1", 0)) as listener:

        def serve() -> None:
            with listener.accept()[0] as connection:
                connection.sendall(greeting)

        threading.Thread(target=serve, daemon=True).start()
        assert mysql_responds(Endpoint(*listener.getsockname())) is bool(greeting)
