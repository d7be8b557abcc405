# SPDX-License-Identifier: GPL-3.0-or-later
"""The observer: frame encoding, hung or vanished hosts, and the sampling interval."""

from __future__ import annotations

import io
import ipaddress
import json
import socket
import struct
import threading
import time
from typing import Any

import drill_common
import observer
import pymysql
import pytest

from tests.unit.ports import reserve_port

MAC, PEER = bytes.fromhex("02005e000001"), bytes.fromhex("02005e000002")
SOURCE, TARGET = ipaddress.IPv4Address("192.0.2.1"), ipaddress.IPv4Address("192.0.2.10")
SOURCE6, TARGET6 = ipaddress.IPv6Address("fe80::1"), ipaddress.IPv6Address("2001:db8::ab:cdef")


def arp_reply(address: ipaddress.IPv4Address, mac: bytes, operation: int = 2) -> bytes:
    body = struct.pack("!HHBBH", 1, 0x0800, 6, 4, operation) + mac + address.packed + MAC + SOURCE.packed
    return MAC + mac + b"\x08\x06" + body + bytes(18)


def advertisement(target: ipaddress.IPv6Address, mac: bytes, option: bytes, hops: int = 255) -> bytes:
    message = struct.pack("!BBHI", 136, 0, 0, 0x60000000) + target.packed + option
    header = struct.pack("!IHBB", 0x60000000, len(message), 58, hops) + target.packed + SOURCE6.packed
    return MAC + mac + b"\x86\xdd" + header + message


def test_arp_request_is_broadcast() -> None:
    frame = observer.arp_request(MAC, SOURCE, TARGET)
    assert frame.hex() == ("ffffffffffff02005e0000010806000108000604000102005e000001c0000201000000000000c000020a")


def test_arp_owner_parses_only_replies() -> None:
    assert observer.arp_owner(arp_reply(TARGET, PEER)) == (TARGET, "02:00:5e:00:00:02")
    assert observer.arp_owner(arp_reply(TARGET, PEER, operation=1)) is None
    assert observer.arp_owner(arp_reply(TARGET, PEER)[:41]) is None
    assert observer.arp_owner(advertisement(TARGET6, PEER, b"")) is None


def test_neighbour_solicitation_goes_to_solicited_node_with_valid_checksum() -> None:
    frame = observer.neighbour_solicitation(MAC, SOURCE6, TARGET6)
    assert frame[:14].hex() == "3333ffabcdef02005e00000186dd"
    assert ipaddress.IPv6Address(frame[38:54]) == ipaddress.IPv6Address("ff02::1:ffab:cdef")
    assert frame[21] == 255 and frame[54] == 135 and frame[62:78] == TARGET6.packed
    assert frame[78:] == b"\x01\x01" + MAC
    # With its checksum in place, a valid message sums to zero.
    assert observer.icmpv6_checksum(frame[22:38], frame[38:54], frame[54:]) == 0


def test_solicitation_from_unspecified_address_has_no_link_layer_option() -> None:
    frame = observer.neighbour_solicitation(MAC, ipaddress.IPv6Address(0), TARGET6)
    assert len(frame) == 78
    assert observer.icmpv6_checksum(frame[22:38], frame[38:54], frame[54:]) == 0


def test_advertised_owner_parses_only_valid_advertisements() -> None:
    other = b"\x0e\x01" + bytes(6)
    option = b"\x02\x01" + MAC
    assert observer.advertised_owner(advertisement(TARGET6, PEER, option)) == (TARGET6, "02:00:5e:00:00:01")
    assert observer.advertised_owner(advertisement(TARGET6, PEER, other + option)) == (TARGET6, "02:00:5e:00:00:01")
    assert observer.advertised_owner(advertisement(TARGET6, PEER, b"")) == (TARGET6, "02:00:5e:00:00:02")
    assert observer.advertised_owner(advertisement(TARGET6, PEER, option, hops=64)) is None
    assert observer.advertised_owner(advertisement(TARGET6, PEER, bytes(8))) == (TARGET6, "02:00:5e:00:00:02")
    assert observer.advertised_owner(arp_reply(TARGET, PEER) + bytes(60)) is None


@pytest.mark.parametrize(
    ("row", "writable"),
    [
        (("u", 0, 0, 0), True),
        (("u", 1, 0, 0), False),
        (("u", 1, 1, 0), False),
        (("u", 0, 0, 1), False),
    ],
)
def test_host_is_writable_unless_read_only_or_offline(row: tuple[Any, ...], writable: bool) -> None:
    sample = observer.reachable_sample(row, 0.0012)
    assert (sample["reachable"], sample["writable"], sample["latency_ms"]) == (True, writable, 1.2)


class FakeHost:
    """A session whose response can be delayed or replaced by an error."""

    def __init__(self) -> None:
        self.open = True
        self.may_answer = threading.Event()
        self.may_answer.set()
        self.failure: BaseException | None = None

    def cursor(self) -> FakeHost:
        return self

    def __enter__(self) -> FakeHost:
        return self

    def __exit__(self, *_: object) -> None:
        """Nothing to close."""

    def close(self) -> None:
        self.open = False

    def execute(self, _statement: str) -> None:
        self.may_answer.wait(10)
        if self.failure is not None:
            raise self.failure

    def fetchone(self) -> tuple[Any, ...]:
        return "uuid", 0, 0, 0


def describe(error: BaseException) -> dict[str, Any]:
    return {"number": None, "text": str(error)}


def eventually(condition: Any, seconds: float = 5) -> bool:
    deadline = time.monotonic() + seconds
    while not condition() and time.monotonic() < deadline:
        threading.Event().wait(0.002)
    return bool(condition())


def test_hung_host_delays_no_other_and_its_late_response_is_not_reused() -> None:
    stop, hanging, well = threading.Event(), FakeHost(), FakeHost()
    hanging.may_answer.clear()
    probes = [
        observer.HostProbe(name, lambda h=host: h, describe, stop)  # type: ignore[misc]
        for name, host in (("hanging", hanging), ("well", well))
    ]
    for probe in probes:
        probe.start()
    link = observer.Link("none", [])
    try:
        begun = time.monotonic()
        first = observer.take_sample(0, probes, link, observer.WritePorts(), 0.1, stop)
        assert time.monotonic() - begun < 0.5
        assert first["hosts"]["hanging"]["reachable"] is False and first["hosts"]["well"]["writable"] is True
        hanging.may_answer.set()
        assert eventually(lambda: probes[0].answer(0)["reachable"])
        assert probes[0].answer(1)["reachable"] is False, "a response to tick 0 must not count for tick 1"
        third = observer.take_sample(2, probes, link, observer.WritePorts(), 0.1, stop)
        assert third["hosts"]["hanging"]["reachable"] is True and "write_port" not in third
    finally:
        stop.set()


def test_a_vanished_host_is_reconnected_in_the_background() -> None:
    stop = threading.Event()
    broken, good = FakeHost(), FakeHost()
    broken.failure = pymysql.err.OperationalError(2013, "Lost connection")
    offered: list[Any] = [ConnectionRefusedError("refused"), broken, good]

    def connect() -> Any:
        session = offered.pop(0)
        if isinstance(session, BaseException):
            raise session
        return session

    probe = observer.HostProbe("db1", connect, describe, stop)
    probe.ask(0)
    probe.start()
    try:
        assert eventually(lambda: not offered)
        assert "2013" in probe.answer(0)["error"]["text"] and probe.answer(0)["reachable"] is False
        probe.ask(1)
        assert eventually(lambda: probe.answer(1)["reachable"])
        assert not broken.open
    finally:
        stop.set()


def test_write_port_probe_lists_open_ports_without_completing_a_connection() -> None:
    with (
        reserve_port() as reserved,
        socket.create_server(reserved.getsockname()) as one,
        socket.create_server(("127.0.0.1", 0)) as two,
    ):
        ports = observer.WritePorts([("db1", *one.getsockname()), ("db2", *two.getsockname())])

        def sample() -> Any:
            return observer.take_sample(0, [], observer.Link("none", []), ports, 0.01, threading.Event())["write_port"]

        assert sample() == {"open": ["db1", "db2"], "errors": {}}
        one.close()
        assert sample() == {"open": ["db2"], "errors": {"db1": "Connection refused"}}
        two.setblocking(False)
        with pytest.raises(BlockingIOError):
            two.accept()


def settings(**changes: Any) -> observer.Settings:
    return observer.settings_from(
        {
            "hosts": [{"name": "a", "address": "192.0.2.1"}],
            "user": "u",
            "password": "p",
            "output": "unused",
            **changes,
        }
    )


def test_samples_keep_their_interval_and_end_with_a_summary() -> None:
    file, stop = io.StringIO(), threading.Event()
    chosen = settings(interval_ms=20, deadline_ms=5, duration=0.3)
    observer.observe(chosen, file, stop, [], observer.Link("none", []))
    lines = [json.loads(text) for text in file.getvalue().splitlines()]
    samples = [line for line in lines if line["type"] == "sample"]
    assert lines[0]["type"] == "start" and lines[-1]["type"] == "summary"
    assert lines[-1]["samples"] == len(samples) and 8 <= len(samples) <= 16
    assert [one["tick"] for one in samples] == sorted({one["tick"] for one in samples})


@pytest.mark.parametrize(
    "changes",
    [
        {"hosts": []},
        {"hosts": [{"name": "a"}]},
        {"hosts": [{"name": "a", "address": "x", "write_port": 70000}]},
        {"deadline_ms": 100},
        {"addresses": ["192.0.2.10"]},
        {"addresses": ["nowhere"], "interface": "eth0"},
        {"interval": 100},
        {"hosts": [{"name": "a", "address": "x"}, {"name": "a", "address": "y"}]},
    ],
)
def test_invalid_settings_are_rejected(changes: dict[str, Any]) -> None:
    with pytest.raises(drill_common.ConfigError):
        settings(**changes)
