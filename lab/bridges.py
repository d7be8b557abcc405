"""The Docker networks of a lab: one for all hosts, or one for each zone of a routed lab.

The first network has the lab's name. Its labels hold the layout of a routed lab, so that later commands need neither
LAB_ROUTED nor LAB_ZONES to find a host.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterable
from ipaddress import IPv4Network, IPv6Network
from pathlib import Path

import docker.errors
import docker.types
from docker import DockerClient
from docker.models.networks import Network

from lab import labels, network, router
from lab.config import Config
from lab.errors import LabError
from lab.network import Addresses, Subnet
from lab.process import run
from lab.progress import log_progress


def name_of(config: Config, subnet: Subnet) -> str:
    return f"{config.name}.{subnet.number}" if subnet.number else config.name


def find(client: DockerClient, config: Config) -> Addresses | None:
    """Return the lab's addresses according to the Docker engine; None if the lab is not up."""
    first = _existing(client, config).get(config.name)
    if first is None:
        return None
    pools = [pool["Subnet"] for pool in first.attrs["IPAM"]["Config"]]
    v4 = next(IPv4Network(pool) for pool in pools if ":" not in pool)
    v6 = next((IPv6Network(pool) for pool in pools if ":" in pool), None)
    layout = json.loads(first.attrs["Labels"].get(labels.LAYOUT, "{}"))
    return Addresses(IPv4Network(layout.get("network", v4)), v6, layout.get("zones", {}))


def ensure(client: DockerClient, config: Config, hosts: Iterable[str]) -> Addresses:
    """Create the networks of these hosts and the routes between them, if missing."""
    if config.routed:
        router.expect_possible()
    where = find(client, config) or _create_first(client, config)
    network.expect_layout(config, where)
    if where.routed:
        existing = _existing(client, config)
        for subnet in dict.fromkeys(where.subnet(host) for host in hosts):
            if name_of(config, subnet) not in existing:
                _create(client, config, where, subnet)
        router.ensure(config, where)
    return where


def remove(client: DockerClient, config: Config) -> None:
    where = find(client, config)
    # The rules outlive networks that were removed by hand. A layer-2 lab must not need iptables.
    had_routes = where.routed if where else config.routed and config.inventory.exists()
    if had_routes:
        router.remove(config)
    for found in _existing(client, config).values():
        found.remove()


def _existing(client: DockerClient, config: Config) -> dict[str, Network]:
    return {str(found.name): found for found in client.networks.list(filters=labels.selector(config))}


def _create_first(client: DockerClient, config: Config) -> Addresses:
    """Create the first network in the first free /24, with IPv6 if the engine supports it."""
    requested = [network.parse_subnet(config.subnet)] if config.subnet else []
    candidates = requested or network.free_subnets(_taken(client))
    ipv6 = network.ula(config.name) if Path("/proc/net/if_inet6").exists() else None
    last = "no subnet is free"
    for candidate in candidates[:16]:
        where = Addresses(candidate, ipv6, config.layout if config.routed else {})
        try:
            _create(client, config, where, where.subnet("control1"))
        except docker.errors.APIError as error:
            last = str(error.explanation)
            if ipv6 is not None and re.search("ipv6|ip6tables", last, re.IGNORECASE):
                log_progress(f"no IPv6 in this lab: {last}")
                ipv6 = None
        else:
            return where
    raise LabError(f"cannot create a network ({last}); choose a subnet: LAB_SUBNET=10.x.y.0/24")


def _taken(client: DockerClient) -> list[IPv4Network]:
    taken = network.routed(run(["ip", "-j", "-4", "route"], timeout=10, hint="install iproute2"))
    for net in client.networks.list():
        for pool in (net.attrs["IPAM"] or {}).get("Config") or []:
            if ":" not in pool["Subnet"]:
                taken.append(IPv4Network(pool["Subnet"]))
    return taken


def _create(client: DockerClient, config: Config, where: Addresses, subnet: Subnet) -> None:
    families = [net for net in (subnet.v4, subnet.v6) if net]
    pools = [docker.types.IPAMPool(subnet=str(net), gateway=str(net[1])) for net in families]
    network_labels = labels.labels(config)
    options = {"com.docker.network.driver.mtu": str(_mtu())}
    if where.routed:
        network_labels[labels.LAYOUT] = json.dumps({"network": str(where.v4), "zones": where.zones})
        options["com.docker.network.bridge.name"] = router.bridge(config, subnet)
        options["com.docker.network.bridge.enable_ip_masquerade"] = "false"
    what = f"zone {subnet.zone}" if where.routed else f"network {config.name}"
    log_progress(f"{what}: {' and '.join(map(str, families))}")
    client.networks.create(
        name_of(config, subnet),
        driver="bridge",
        check_duplicate=True,
        enable_ipv6=subnet.v6 is not None,
        ipam=docker.types.IPAMConfig(pool_configs=pools),
        labels=network_labels,
        options=options,
    )


def _mtu() -> int:
    """Return an MTU no larger than that of the default route; otherwise the package mirror would be unreachable."""
    sizes = [1500]
    for line in Path("/proc/net/route").read_text().splitlines()[1:]:
        interface, destination = line.split()[:2]
        if destination == "00000000":
            sizes.append(int(Path(f"/sys/class/net/{interface}/mtu").read_text()))
    return min(sizes)
