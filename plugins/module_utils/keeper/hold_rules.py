# SPDX-License-Identifier: BSD-2-Clause
"""The nftables rules that make clients wait: on a suspended VIP, and before they connect to a primary that drains.

They need no connection tracking, and every set element has a timeout. The functions raise ``HaError``.
"""

from __future__ import annotations

import contextlib
from typing import Optional, Sequence

from ..errors import HaError
from . import write_port
from .address import Vip
from .port_rules import WritePort

TABLE = "inet lossless_mysql_ha_hold"
_SUSPENDED_SECONDS = 20.0
"""Outlasts any suspension, and the kernel lifetime of the VIP."""
_SYN, _NO_RESET = "tcp flags & (syn | ack) == syn", "tcp flags & rst == 0"
_FAMILIES = {4: "ip", 6: "ip6"}
_DRAINING = {"draining4": "ipv4_addr", "draining6": "ipv6_addr", "draining_port": "inet_service"}
_SETS = {"suspended4": "ipv4_addr", "suspended6": "ipv6_addr", **_DRAINING}
_CHAINS = {
    "input": [
        *(f"{ip} daddr @suspended{version} {_NO_RESET} drop" for version, ip in _FAMILIES.items()),
        *(f"{ip} daddr @draining{version} {_SYN} drop" for version, ip in _FAMILIES.items()),
        # A load balancer tries the next server at once after a refusal.
        f"tcp dport @draining_port {_SYN} reject with tcp reset",
    ],
    "output": [f"{ip} saddr @suspended{version} {_NO_RESET} drop" for version, ip in _FAMILIES.items()],
}
_PRIORITY = -180
"""After the chain ``before_firewall`` of ``port_rules``."""


def suspend(vip: Vip, seconds: float = _SUSPENDED_SECONDS) -> None:
    """Drop the TCP segments to and from a VIP, except resets."""
    _load(_add(f"suspended{vip.address.version}", vip, seconds))


def resume(vip: Vip) -> None:
    name = f"suspended{vip.address.version}"
    # Deleting a missing element would be an error.
    _load(_add(name, vip, _SUSPENDED_SECONDS), f"delete element {TABLE} {name} {{ {vip} }}")


def hold_new_connections(vips: Sequence[Vip], port: Optional[WritePort], seconds: float) -> None:
    elements = [_add(f"draining{vip.address.version}", vip, seconds) for vip in vips]
    _load(*elements, *([_add("draining_port", port.number, seconds)] if port else []))


def admit_new_connections() -> None:
    _load(*(f"flush set {TABLE} {name}" for name in _DRAINING))


def stop_forwarding(vips: Sequence[Vip]) -> None:
    """Keep a host with IP forwarding from passing waiting clients to a former holder of a VIP, which resets them."""
    rules = [
        f'add rule {TABLE} forward iifname "{vip.interface}" {_FAMILIES[vip.address.version]} daddr {vip} {_SYN} drop'
        for vip in vips
        if not vip.routed
    ]
    chain = f"add chain {TABLE} forward {{ type filter hook forward priority {_PRIORITY}; }}"
    if rules:
        with contextlib.suppress(HaError):  # a suspension or a drain reports that nftables does not work
            _load(chain, f"flush chain {TABLE} forward", *rules)


def remove() -> None:
    """Remove the table. Where nftables does not work, there is none."""
    with contextlib.suppress(HaError):
        write_port.run(["nft", "-f", "-"], f"add table {TABLE}\ndelete table {TABLE}\n")


def _add(name: str, value: object, seconds: float) -> str:
    return f"add element {TABLE} {name} {{ {value} timeout {max(int(seconds * 1000), 1)}ms }}"


def _load(*commands: str) -> None:
    lines = [f"add table {TABLE}"]
    lines += [f"add set {TABLE} {name} {{ type {kind}; flags timeout; }}" for name, kind in _SETS.items()]
    for hook, rules in _CHAINS.items():
        lines.append(f"add chain {TABLE} {hook} {{ type filter hook {hook} priority {_PRIORITY}; }}")
        lines += [f"flush chain {TABLE} {hook}", *(f"add rule {TABLE} {hook} {rule}" for rule in rules)]
    write_port.run(["nft", "-f", "-"], "\n".join([*lines, *commands]) + "\n")
