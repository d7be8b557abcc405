"""The one inventory that the demo, Molecule, the tests and the benchmarks use."""

from __future__ import annotations

import os
from pathlib import Path
from typing import Any

import yaml

from lab import hardening, keys
from lab.config import Config
from lab.names import in_inventory
from lab.network import Addresses
from lab.progress import log_progress
from lab.vendor import repository

_HEAVY = {
    "drill_large_transactions": [{"megabytes": 4, "every": 5}, {"megabytes": 200}],
    "drill_change_tables_every": 2,
}
"""Application workload in addition to small transactions."""
_ENCRYPTED = {
    "mysql_ha_keyring": "file",
    "server_settings": {"binlog_encryption": True},
    # The archiver refuses to store an encrypted binlog in plain text.
    "mysql_ha_backup_key": "{{ lookup('password', mysql_ha_lab_secrets ~ '/backup_key', length=32) | b64encode }}",
}


def _of_bare_hosts(config: Config, where: Addresses) -> dict[str, Any]:
    return {
        **repository.variables(config, where),
        "lab_ipv6": False,
        "ansible_become_password": hardening.sudo_password(config),
        "mysql_ha_port": hardening.MYSQL_PORT,
        "server_binlog_basename": f"{hardening.BINLOG_MOUNT}/mysql-bin",
    }


def build(config: Config, where: Addresses, hosts: list[str]) -> dict[str, Any]:
    """Return the inventory as a dictionary."""
    haproxy = where.routed or config.haproxy
    layout = config.named_layout
    unused = layout.unused if layout else ()
    standby_city = layout.standby_city if layout else ""
    safety = {"mysql_ha_wait_for_replica_count": layout.k, "mysql_ha_survive": [layout.survives]} if layout else {}

    def entry(host: str) -> dict[str, Any]:
        found: dict[str, Any] = {"ansible_host": str(where.host(host)), "lab_container": config.container(host)}
        if where.v6:
            found["lab_address6"] = str(where.host6(host))
        if host.startswith("db") or host in config.zones:
            place = config.place(host)
            found |= {"zone": where.zones.get(host, place.zone), "city": place.city}
        if host.startswith("app") and haproxy:
            # On an application host HAProxy listens on loopback only, but drills also connect from this machine.
            found["haproxy_listen_addresses"] = ["127.0.0.1", *(["::1"] if where.v6 else []), str(where.host(host))]
        if where.routed:
            subnet = where.subnet(host)
            found |= {"lab_gateway": str(subnet.gateway), "lab_zone_subnet": str(subnet.v4)}
        return found

    def group(prefix: str) -> dict[str, Any]:
        chosen = [host for host in hosts if host.startswith(prefix) and host not in unused]
        return {"hosts": {in_inventory(host, config.untidy): entry(host) for host in chosen}}

    jobs = {"control": "control", "app": "app", "backup": "app2" if standby_city else "app1"}
    jobs |= ({"haproxy": "app"} if haproxy else {}) | ({"manager": "control"} if where.routed else {})
    if config.dedicated:
        jobs = {
            "control": "control",
            "manager": "control",
            "witness": "witness",
            "haproxy": "proxy",
            "backup": "backup",
        }
    return {
        "all": {
            "vars": {
                **(_HEAVY if config.untidy else {}),
                "ansible_user": "deploy" if config.untidy or config.dedicated else "root",
                "ansible_ssh_private_key_file": str(config.ssh_key),
                "ansible_ssh_common_args": " ".join(keys.options(config)),
                "ansible_control_path_dir": str(keys.control_path_dir(config)),
                "ansible_python_interpreter": "/usr/bin/python3",
                "lab_name": config.name,
                "lab_gateway": str(where.gateway),
                "lab_subnet": str(where.v4),
                "lab_ipv6": where.v6 is not None,
                "lab_routed": where.routed,
                "mysql_ha_install_from": "distribution" if config.packages_mysql else "present",
                **({} if where.routed or config.dedicated else {"mysql_ha_vip_addresses": where.vips}),
                **safety,
                **({"mysql_ha_standby_city": standby_city} if standby_city else {}),
                **(_of_bare_hosts(config, where) if config.dedicated else {}),
                **(_ENCRYPTED if config.binlog_encryption else {}),
                **({"mysql_ha_acknowledgement": config.acknowledgement} if config.acknowledgement else {}),
            },
            "children": {"mysql": group("db"), **{f"mysql_{job}": group(prefix) for job, prefix in jobs.items()}},
        }
    }


def write(config: Config, where: Addresses, hosts: list[str]) -> None:
    """Write the inventory and link the lab's group variables next to it."""
    directory = config.inventory.parent
    directory.mkdir(parents=True, exist_ok=True)
    text = yaml.safe_dump(build(config, where, hosts), sort_keys=False)
    fresh = config.inventory.with_suffix(".new")
    fresh.write_text("---\n# Generated by: python -m lab up\n" + text)
    fresh.rename(config.inventory)
    link = directory / "group_vars"
    if not link.is_symlink():
        link.symlink_to(os.path.relpath(Path(__file__).resolve().parent / "group_vars", directory))
    log_progress(f"inventory: {os.path.relpath(config.inventory)}")
