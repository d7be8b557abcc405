"""Temporary hosts on the lab's network that are not in its inventory. Their data is removed with them."""

from __future__ import annotations

from docker import DockerClient

from lab import hosts, image, installation, keys, labels
from lab.config import ALL_HOSTS, Config
from lab.errors import LabError
from lab.network import Addresses
from lab.process import run


def create(client: DockerClient, config: Config, where: Addresses, count: int) -> list[str]:
    """Replace the spare hosts with ``count`` new ones, and return their names.

    :raises LabError: the lab is routed or has too few unused names.
    """
    if where.routed:
        raise LabError("a routed lab has no subnets for spare hosts; run this without LAB_ROUTED")
    remove(client, config, where)
    used = hosts.names(client, config)
    names = [name for name in ALL_HOSTS if name not in used][-count:]
    if len(names) < count:
        raise LabError(f"{count} spare hosts are needed, but only {len(names)} names are unused; run: make lab-down")
    recipe = hosts.Recipe(client, image.ensure(client, config), where, keys.ensure(config), spare=True)
    for name in names:
        hosts.start_host(config, name, recipe)
    for name in names:
        hosts.wait_ready(client, config, name, where)
        if config.mysqld:
            installation.use(hosts.container(client, config, name), hosts.execute)
    return names


def remove(client: DockerClient, config: Config, where: Addresses) -> None:
    """Remove all spare hosts and forget their SSH host keys."""
    known_hosts = config.ssh_key.with_name("known_hosts")
    for target in hosts.containers(client, config):
        if labels.SPARE not in target.labels:
            continue
        target.remove(force=True, v=True)
        if known_hosts.exists():
            address = str(where.host(target.labels[labels.HOST]))
            run(["ssh-keygen", "-q", "-R", address, "-f", str(known_hosts)], timeout=30, hint=f"remove {known_hosts}")
