"""Faults of a host's whole zone or city in a routed lab: lost, or partitioned from everything else.

The router drops the traffic, so the cut is atomic and outlasts a reboot. The rules name the fault and its subnets.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Collection, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

from lab import geography, hosts, router
from lab.config import Config
from lab.errors import LabError
from lab.faults.host import heal_host_gone, host_gone
from lab.faults.target import Target
from lab.network import Subnet

_RUNS_ON_SECONDS = 0.5
"""Between the cut and the stop of a lost place: time for its primary to confirm a commit that it must not confirm."""


def rules(config: Config, inside: Collection[Subnet], outside: Collection[Subnet]) -> list[str]:
    """Return the rules that cut these subnets off from the others, and from this machine's TCP."""
    found = []
    for here in (router.bridge(config, subnet) for subnet in inside):
        # Only TCP: routing between the zones of a city needs neighbor discovery.
        found += [
            f"INPUT -i {here} -p tcp -j DROP",
            f"POSTROUTING -o {here} -p tcp -m addrtype --src-type LOCAL -j DROP",
        ]
        for there in (router.bridge(config, subnet) for subnet in outside):
            found += [f"FORWARD -i {here} -o {there} -j DROP", f"FORWARD -i {there} -o {here} -j DROP"]
    return found


@dataclass(frozen=True)
class PlaceFault:
    """``level``: zone or city. ``lost``: its hosts also stop, after the cut, so that no connection is closed."""

    level: str
    lost: bool

    @property
    def name(self) -> str:
        return f"{self.level}_{'lost' if self.lost else 'partitioned'}"

    def inject(self, target: Target) -> None:
        lab = target.lab
        places = geography.load(lab.config, lab.where)
        inside = places.neighbors(target.host, self.level)
        outside = [host for host in places.places if host not in inside]
        if not outside:
            raise LabError(f"every host is in the {self.level} of {target.host}; set LAB_ZONES or LAB_LAYOUT")
        target.expect_running()
        here, there = ({lab.where.subnet(host) for host in side} for side in (inside, outside))
        purpose = "-".join((self.name, *sorted(str(subnet.number) for subnet in here)))
        router.replace(lab.config, lab.where, purpose, rules(lab.config, here, there), first=True)
        if self.lost:
            time.sleep(_RUNS_ON_SECONDS)
            _each(host_gone, [one for one in map(target.at, inside) if one.running])
            return
        answer = target.run("ping", "-c", "1", "-W", "0.3", str(lab.where.host(outside[0])), check=False)
        if " 0% packet loss" in answer:
            raise LabError(f"{target.host} still reaches {outside[0]}; heal, then check: iptables-save -t mangle")

    def heal(self, target: Target) -> None:
        lab = target.lab
        for purpose in router.purposes(lab.config) if lab.where.routed else ():
            name, *numbers = purpose.split("-")
            if name == self.name and str(lab.where.subnet(target.host).number) in numbers:
                router.replace(lab.config, lab.where, purpose, [])
                names = hosts.names(lab.client, lab.config) if self.lost else []
                _each(
                    heal_host_gone, [target.at(host) for host in names if str(lab.where.subnet(host).number) in numbers]
                )


def _each(work: Callable[[Target], None], targets: Sequence[Target]) -> None:
    with ThreadPoolExecutor(len(targets) or 1) as pool:
        list(pool.map(work, targets))


FAULTS = tuple(PlaceFault(level, lost) for lost in (False, True) for level in (geography.ZONE, geography.CITY))
