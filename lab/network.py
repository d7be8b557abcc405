"""The lab's address plan: one /24 (and a ULA /64) with a fixed offset for every host.

A routed lab divides the /24 into a /28 for each zone, and gives each zone a /64.
"""

from __future__ import annotations

import hashlib
import ipaddress
import json
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from ipaddress import IPv4Address, IPv4Network, IPv6Address, IPv6Network

from lab.config import ALL_HOSTS, OPTIONAL_HOSTS, Config
from lab.errors import LabError
from lab.names import short_name

POOL = IPv4Network("10.213.0.0/16")
OFFSETS = {"control": 9, "db": 10, "app": 30, "witness": 40, "proxy": 50, "backup": 60}
"""Added to a host's number: control1 is .10, db1 .11 .. db9 .19, app1 .31."""
VIP_OFFSET = 100
ZONE_PREFIX, ZONE_SIZE = 28, 16
ROUTED_VIP_OFFSET = 250
"""Lies in a /28 that is never assigned to a zone."""


def offset(host: str) -> int:
    """Return the last byte of a host's address, which depends only on its name."""
    own_name = short_name(host)
    kind = own_name.rstrip("0123456789")
    try:
        return OFFSETS[kind] + int(own_name.removeprefix(kind))
    except (KeyError, ValueError) as error:
        raise LabError(f"'{host}' is not a lab host; see: make lab-status") from error


@dataclass(frozen=True)
class Subnet:
    """One layer-2 segment: a zone of a routed lab, or the whole of an unrouted lab. Numbered from 0."""

    number: int
    zone: str
    v4: IPv4Network
    v6: IPv6Network | None

    @property
    def gateway(self) -> IPv4Address:
        """This machine's address in the subnet."""
        return self.v4[1]


@dataclass(frozen=True)
class Addresses:
    """The lab's network, and the address of everything in it.

    :param v6: of the first subnet.
    :param zones: the zone of every possible host, in the order of their subnets; empty unless the lab is routed.
    """

    v4: IPv4Network
    v6: IPv6Network | None
    zones: Mapping[str, str] = field(default_factory=dict)

    @property
    def routed(self) -> bool:
        return bool(self.zones)

    @property
    def gateway(self) -> IPv4Address:
        return self.v4[1]

    @property
    def whole6(self) -> IPv6Network | None:
        """The prefix that holds the IPv6 subnets of all zones."""
        return self.v6.supernet(new_prefix=48) if self.v6 else None

    def subnet(self, host: str) -> Subnet:
        if not self.routed:
            return Subnet(0, "", self.v4, self.v6)
        zone = self.zones[self._known(host)]
        number = list(dict.fromkeys(self.zones.values())).index(zone)
        v4 = IPv4Network((self.v4[number * ZONE_SIZE], ZONE_PREFIX))
        return Subnet(number, zone, v4, IPv6Network((self.v6[0] + (number << 64), 64)) if self.v6 else None)

    def _offset(self, host: str) -> int:
        """Return the host's offset. In a routed lab hosts follow the gateway, and all of them fit into one zone.

        A zone has at most one control and one application host, so those of a kind share an offset.
        """
        if not self.routed:
            return offset(host)
        name = self._known(host)
        return 2 + ALL_HOSTS.index(name if name in ALL_HOSTS else f"{name[:-1]}1")

    def _known(self, host: str) -> str:
        if short_name(host) not in self.zones:
            raise LabError(f"'{host}' is not a lab host; see: make lab-status")
        return short_name(host)

    def host(self, host: str) -> IPv4Address:
        return self.subnet(host).v4[self._offset(host)]

    def host6(self, host: str) -> IPv6Address | None:
        v6 = self.subnet(host).v6
        return v6[self._offset(host)] if v6 else None

    def mac(self, host: str) -> str:
        """Return 02:42 followed by the IPv4 address, as Docker does, so that the MAC is stable across restarts."""
        return "02:42:" + ":".join(f"{byte:02x}" for byte in self.host(host).packed)

    @property
    def vips(self) -> list[str]:
        """The VIPs. In a routed lab they are outside every zone and not in the inventory."""
        if self.routed:
            return [str(net[ROUTED_VIP_OFFSET]) for net in (self.v4, self.whole6) if net]
        return [str(net[VIP_OFFSET]) for net in (self.v4, self.v6) if net]


def expect_layout(config: Config, where: Addresses) -> None:
    """Reject a configuration that would change the subnets of a running lab."""
    if config.routed and not where.routed:
        raise LabError(
            f"LAB_ROUTED=yes: lab {config.name} is up on one layer-2 network; choose another LAB_NAME, or run:"
            " make lab-down"
        )
    for host, place in config.zones.items():
        if host in OPTIONAL_HOSTS and host not in where.zones:
            raise LabError(f"LAB_ZONES: {host} cannot be added to the running lab {config.name}; run: make lab-down")
        if where.zones.get(host, place.zone) != place.zone:
            raise LabError(
                f"LAB_ZONES: {host} is in zone {where.zones[host]} of the routed lab {config.name} and cannot move to"
                f" {place.zone}; run: make lab-down"
            )


def ula(name: str) -> IPv6Network:
    """Derive a unique local /64 from the lab's name (RFC 4193: fd + 40 bits + subnet 1)."""
    digest = hashlib.sha256(name.encode()).digest()[:5]
    return IPv6Network((int.from_bytes(b"\xfd" + digest + b"\x00\x01" + bytes(8), "big"), 64))


def free_subnets(taken: Iterable[IPv4Network], pool: IPv4Network = POOL) -> list[IPv4Network]:
    """Return, in order, every /24 of the pool that overlaps none of ``taken``."""
    busy = list(taken)
    return [net for net in pool.subnets(new_prefix=24) if not any(net.overlaps(other) for other in busy)]


def parse_subnet(text: str) -> IPv4Network:
    """Parse and validate LAB_SUBNET."""
    try:
        net = IPv4Network(text)
    except ValueError as error:
        raise LabError(f"LAB_SUBNET={text}: not a network; example: 10.213.7.0/24") from error
    if net.prefixlen > 24:
        raise LabError(f"LAB_SUBNET={text}: too small; a /24 is needed")
    return net


def routed(route_json: str) -> list[IPv4Network]:
    """Return the networks in this machine's routing table, given the output of ``ip -j -4 route``."""
    nets = []
    for route in json.loads(route_json or "[]"):
        if route.get("dst") not in (None, "default"):
            nets.append(ipaddress.IPv4Network(route["dst"], strict=False))
    return nets
