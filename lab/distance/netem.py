"""Distance by netem: each zone's bridge has a class for every zone that is distant from it."""

from __future__ import annotations

import functools
import subprocess
from collections.abc import Mapping, Sequence

from lab import router
from lab.config import Config
from lab.distance.links import Link
from lab.network import Subnet
from lab.process import run

_HINT = "install iproute2"
_RATE = "10gbit"
"""Too high to matter. With a rate, netem does not reorder packets under jitter."""


@functools.cache
def available() -> bool:
    """Return whether the kernel has netem and HTB, by trying them in a temporary network namespace."""
    script = "tc qdisc add dev lo root handle 1: htb && tc qdisc replace dev lo root handle 2: netem"
    probe = subprocess.run(["unshare", "--net", "sh", "-c", script], check=False, capture_output=True, timeout=30)
    return probe.returncode == 0


def commands(bridge: str, arriving: Mapping[Subnet, Link]) -> list[str]:
    """Return the tc commands for a zone, given the links by source. HTB sends unclassified packets at once."""
    found = [f"qdisc add dev {bridge} root handle 1: htb"] if arriving else []
    for source, link in arriving.items():
        leaf = f"1:{source.number + 1:x}"
        found += [
            f"class add dev {bridge} parent 1: classid {leaf} htb rate {_RATE} burst 1m cburst 1m quantum 65536",
            f"qdisc add dev {bridge} parent {leaf} netem limit 65536 rate {_RATE}"
            f" delay {link.round_trip_ms * 500:.0f}us {link.jitter_ms * 500:.0f}us loss {link.loss_percent:g}%",
            f"filter add dev {bridge} parent 1: protocol ip prio 1 u32 match ip src {source.v4} flowid {leaf}",
        ]
        if source.v6:
            found.append(
                f"filter add dev {bridge} parent 1: protocol ipv6 prio 2 u32 match ip6 src {source.v6} flowid {leaf}"
            )
    return found


def apply(config: Config, subnets: Sequence[Subnet], paths: Mapping[tuple[Subnet, Subnet], Link]) -> None:
    """Rebuild the queueing disciplines. Packets that they hold are dropped."""
    for subnet in subnets:
        bridge = router.bridge(config, subnet)
        if "htb 1: root" in run(["tc", "qdisc", "show", "dev", bridge], timeout=30, hint=_HINT):
            run(["tc", "qdisc", "del", "dev", bridge, "root"], timeout=30, hint=_HINT)
        for command in commands(bridge, {one: link for (one, other), link in paths.items() if other == subnet}):
            run(["tc", *command.split()], timeout=30, hint=_HINT)
