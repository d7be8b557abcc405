# SPDX-License-Identifier: BSD-2-Clause
"""Build the nftables rules of the write port. Pure.

Nothing listens on the write port. While a set element with a timeout exists, the rules rewrite each packet between the
write port and mysqld's port. Every packet needs the rules, in both directions, so an expired element or a flushed
ruleset also ends established connections. DNAT would not do that: the kernel keeps translating a connection after its
rule is gone, and firewalld accepts every DNAT connection whatever its zones say.

Connection tracking only identifies mysqld's replies. Write port connections have a conntrack zone of their own, whose
number is the write port. ``docs/safety.md`` has the argument.
"""

from __future__ import annotations

import dataclasses

TABLE = "inet lossless_mysql_ha"

LEASE_SETS = ("lease_a", "lease_b")
"""Renewals alternate between two sets: a lookup can miss an element while a transaction replaces it."""

SUSPENDED = "suspended"
"""While the port is in this set, its clients' packets are dropped after the lease. Otherwise they get a reset."""


@dataclasses.dataclass(frozen=True)
class WritePort:
    """The write port ``number``, and the client port of mysqld that it leads to."""

    number: int
    mysql_port: int

    def __str__(self) -> str:
        return f"write port {self.number}"


def open_script(port: WritePort, renewal: int, seconds: float, suspension: float = 0.0) -> str:
    """Return the transaction that opens the port for ``seconds``. It also restores rules that were flushed."""
    name = LEASE_SETS[renewal % len(LEASE_SETS)]
    return _script(port, *_replace(SUSPENDED, port, seconds + suspension), *_replace(name, port, seconds))


def close_script(port: WritePort, suspension: float = 0.0) -> str:
    """Return the transaction that closes the port. The rules stay, so that resets still reach the clients."""
    return _script(port, *(f"flush set {TABLE} {name}" for name in LEASE_SETS), *_replace(SUSPENDED, port, suspension))


def _replace(name: str, port: WritePort, seconds: float) -> tuple[str, str]:
    # A timeout of 0 would mean no timeout.
    element = f"{port.number} timeout {max(int(seconds * 1000), 1)}ms"
    return f"flush set {TABLE} {name}", f"add element {TABLE} {name} {{ {element} }}"


def remove_script() -> str:
    """Return the transaction that removes the table, whether or not it exists."""
    return f"add table {TABLE}\ndelete table {TABLE}\n"


def _script(port: WritePort, *commands: str) -> str:
    lines = [f"add table {TABLE}"]
    lines += [f"add set {TABLE} {name} {{ type inet_service; flags timeout; }}" for name in (*LEASE_SETS, SUSPENDED)]
    for name, hook, rules in _chains(port):
        lines.append(f"add chain {TABLE} {name}" + (f" {{ {hook}; }}" if hook else ""))
        lines.append(f"flush chain {TABLE} {name}")
        lines += [f"add rule {TABLE} {name} {rule}" for rule in rules]
    return "\n".join([*lines, *commands]) + "\n"


def _chains(port: WritePort) -> list[tuple[str, str, list[str]]]:
    """Return name, hook and rules of each chain. Connection tracking runs at priority -200, firewalls around 0."""
    public, mysql = port.number, port.mysql_port
    zone = f"ct original zone {public}"
    set_zone = f"ct original zone set {public}"
    arriving = [f"tcp dport {public} fib daddr type local jump to_mysqld", *_path_mtu_rules(port, set_zone)]
    return [
        # A client's reset is not retransmitted, so it must reach mysqld.
        (
            "without_lease",
            "",
            [
                f"tcp dport != @{SUSPENDED} return",
                f"tcp flags & rst == rst {set_zone} tcp dport set {mysql} return",
                "tcp flags & syn == 0 drop",
            ],
        ),
        ("to_mysqld", "", [f"{_expired('dport')} goto without_lease", f"{set_zone} tcp dport set {mysql}"]),
        # After the lease, only a reset reaches the client.
        ("to_client", "", [f"tcp sport set {public}", "tcp flags & rst == rst return", f"{_expired('sport')} drop"]),
        ("remote_clients", "type filter hook prerouting priority -250", arriving),
        ("local_clients", "type filter hook output priority -250", arriving[:1]),
        # Input filters see the write port, so the owner opens and restricts it like any other port.
        (
            "before_firewall",
            "type filter hook input priority -190",
            [f"tcp dport {mysql} {zone} tcp dport set {public}"],
        ),
        (
            "after_firewall",
            "type filter hook input priority 1000",
            [f"tcp dport {public} {zone} tcp dport set {mysql}"],
        ),
        # With a NAT chain present, the kernel changes the source port of a client that uses it for both ports at once.
        ("source_port_clashes", "type nat hook input priority 100", []),
        (
            "replies",
            "type filter hook postrouting priority 1000",
            [f"tcp sport {mysql} ct direction reply {zone} jump to_client"],
        ),
    ]


def _expired(field: str) -> str:
    return " ".join(f"tcp {field} != @{name}" for name in LEASE_SETS)


def _path_mtu_rules(port: WritePort, set_zone: str) -> list[str]:
    """Rewrite the source port that ICMP "packet too big" quotes, or mysqld's socket would never learn the path MTU.

    nftables does not update the ICMP checksum for that. A field that is zero and ignored takes the difference: the
    unused field of the ICMP header, or the quoted urgent pointer for ICMPv6. Offsets are bits from the ICMP header.
    """
    difference = (port.number - port.mysql_port) % 0xFFFF
    kinds = (
        ("icmp type destination-unreachable icmp code 4 @th,64,8 0x45", 136, 224, 32),
        ("icmpv6 type packet-too-big", 112, 384, 528),
    )
    return [
        f"{kind} @th,{protocol},8 6 @th,{source_port},16 {port.number} @th,{spare},16 0 fib daddr type local {set_zone}"
        f" @th,{source_port},16 set {port.mysql_port} @th,{spare},16 set {difference}"
        for kind, protocol, source_port, spare in kinds
    ]
