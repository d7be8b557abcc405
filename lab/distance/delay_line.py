"""A daemon that delays the packets of an NFQUEUE. Usage: ``python delay_line.py QUEUE PID_FILE``.

Packets stay in the kernel, unsegmented; only their metadata comes here. A packet's mark holds its delay and jitter, so
the daemon has no configuration. Packets between the same two interfaces keep their order.
"""

from __future__ import annotations

import contextlib
import errno
import fcntl
import heapq
import os
import random
import select
import socket
import struct
import sys
import time
from collections.abc import Iterator
from typing import NamedTuple

_UNIT = 10e-6
"""Seconds per unit of a mark, whose upper half is the delay and whose lower half is the jitter."""
_CAPACITY, _BATCH = 65536, 256

# From linux/netlink.h and linux/netfilter/nfnetlink_queue.h.
_NETLINK_NETFILTER, _SO_RCVBUFFORCE = 12, 33
_REQUEST, _ACK = 1, 4
_PACKET, _VERDICT, _CONFIG = 0x300, 0x301, 0x302
_PACKET_HEADER, _VERDICT_HEADER, _MARK, _IN_DEVICE, _OUT_DEVICE = 1, 2, 3, 5, 6
_COMMAND, _PARAMETERS, _MAX_LENGTH, _MASK, _FLAGS = 1, 2, 3, 4, 5
_BIND, _COPY_METADATA, _GSO, _ACCEPT = 1, 1, 4, 1
_HEADER, _ATTRIBUTE = struct.Struct("=IHHII"), struct.Struct("=HH")


class Packet(NamedTuple):
    number: int
    mark: int
    path: tuple[int, int]


def mark_of(delay: float, jitter: float) -> int:
    """Return the mark for a one-way delay and its largest deviation, in seconds."""
    return round(delay / _UNIT) << 16 | round(jitter / _UNIT)


class Schedule:
    """The packets that are held, by the time of their release."""

    def __init__(self, rng: random.Random) -> None:
        self._rng = rng
        self._held: list[tuple[float, int]] = []
        self._last: dict[tuple[int, int], float] = {}

    def add(self, packet: Packet, now: float) -> None:
        delay, jitter = divmod(packet.mark, 1 << 16)
        due = now + (delay + self._rng.uniform(-jitter, jitter)) * _UNIT
        due = self._last[packet.path] = max(due, self._last.get(packet.path, 0.0))
        heapq.heappush(self._held, (due, packet.number))

    def wait(self, now: float) -> float | None:
        """Return the seconds until the next release; None if nothing is held."""
        return max(self._held[0][0] - now, 0.0) if self._held else None

    def release(self, now: float) -> list[int]:
        due: list[int] = []
        while self._held and self._held[0][0] <= now and len(due) < _BATCH:
            due.append(heapq.heappop(self._held)[1])
        return due


def packets(data: bytes) -> Iterator[Packet]:
    """Parse a netlink datagram. Other messages, such as the error for a packet whose interface is gone, are skipped."""
    start = 0
    while start < len(data):
        length, kind = _HEADER.unpack_from(data, start)[:2]
        if kind == _PACKET:
            values, at = {}, start + _HEADER.size + 4
            while at < start + length:
                size, name = _ATTRIBUTE.unpack_from(data, at)
                values[name] = int.from_bytes(data[at + 4 : at + 8], "big")
                at += (size + 3) & ~3
            path = (values.get(_IN_DEVICE, 0), values.get(_OUT_DEVICE, 0))
            yield Packet(values[_PACKET_HEADER], values.get(_MARK, 0), path)
        start += (length + 3) & ~3


def _message(kind: int, flags: int, queue: int, attributes: dict[int, bytes]) -> bytes:
    body = struct.pack(">BBH", socket.AF_UNSPEC, 0, queue)
    for name, value in attributes.items():
        body += _ATTRIBUTE.pack(len(value) + 4, name) + value + bytes(-len(value) % 4)
    return _HEADER.pack(_HEADER.size + len(body), kind, flags, 0, 0) + body


def _accept(queue: int, number: int) -> bytes:
    """Return the verdict that releases a packet, without its mark."""
    return _message(_VERDICT, _REQUEST, queue, {_VERDICT_HEADER: struct.pack(">II", _ACCEPT, number), _MARK: bytes(4)})


def _bind(channel: socket.socket, queue: int) -> None:
    """:raises OSError: the kernel has no NFQUEUE, or the queue is in use."""
    channel.setsockopt(socket.SOL_SOCKET, _SO_RCVBUFFORCE, 32 << 20)
    settings = {
        _COMMAND: struct.pack(">BxH", _BIND, 0),
        _PARAMETERS: struct.pack(">IB", 0, _COPY_METADATA),
        _MAX_LENGTH: struct.pack(">I", _CAPACITY),
        _MASK: struct.pack(">I", _GSO),
        _FLAGS: struct.pack(">I", _GSO),
    }
    channel.send(_message(_CONFIG, _REQUEST | _ACK, queue, settings))
    # If the rules exist already, packets may arrive before the acknowledgement.
    while early := list(packets(answer := channel.recv(8192))):
        channel.send(b"".join(_accept(queue, packet.number) for packet in early))
    (status,) = struct.unpack_from("=i", answer, _HEADER.size)
    if status:
        raise OSError(-status, os.strerror(-status))


def _serve(channel: socket.socket, queue: int) -> None:
    schedule = Schedule(random.Random())
    while True:
        if select.select([channel], [], [], schedule.wait(time.monotonic()))[0]:
            try:
                for packet in packets(channel.recv(8192)):
                    schedule.add(packet, time.monotonic())
            except OSError as error:
                if error.errno != errno.ENOBUFS:  # the kernel dropped packets, as a congested link does
                    raise
        if due := schedule.release(time.monotonic()):
            channel.send(b"".join(_accept(queue, number) for number in due))


def main(queue: int, pid_file: str) -> int:
    """Return in the parent process once the queue is bound; the child serves until it is terminated."""
    with socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, _NETLINK_NETFILTER) as channel:
        try:
            _bind(channel, queue)
        except OSError as error:
            print(f"cannot bind NFQUEUE {queue}: {error.strerror}", file=sys.stderr)
            return 1
        with open(pid_file, "w", encoding="ascii") as file:
            fcntl.flock(file, fcntl.LOCK_EX)
            if child := os.fork():
                file.write(str(child))
                return 0
            os.setsid()
            with contextlib.suppress(PermissionError):
                os.nice(-20 - os.nice(0))  # a busy machine must not lengthen the round trip
            _serve(channel, queue)
    return 0


if __name__ == "__main__":
    sys.exit(main(int(sys.argv[1]), sys.argv[2]))
