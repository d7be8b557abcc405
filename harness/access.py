"""Connection details of the cluster, read from the Ansible inventory and variables so that they are defined once."""

from __future__ import annotations

import json
import os
import subprocess
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, NamedTuple

from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.effects import ReplicationLogin
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.accounts import random_password
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import CloneLogin, Login
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import Member

from harness.errors import HarnessError
from harness.paths import WORK
from lab import ansible_core
from lab.config import CHECKOUT

_PLAYBOOK_SECONDS = 900
_DOCUMENT, _CA = WORK / "access.json", WORK / "ca.pem"


class Endpoint(NamedTuple):
    """An address and port that clients connect to."""

    address: str
    port: int


@dataclass(frozen=True)
class Access:
    """Addresses and credentials of the cluster.

    :param address: the VIP; empty if the cluster has none.
    :param ca: path of the CA certificate on this machine.
    :param write_ports: write port by member name, for the members that have one.
    :param haproxy_writer: writer endpoint of the first HAProxy host; None if the inventory has no such host.
    :param haproxy_reader: reader endpoint of the same host.
    """

    cluster: str
    members: tuple[Member, ...]
    address: str
    k: int
    acknowledgement: str
    ca: str
    admin: Login
    monitor: Login
    reconcile: Login
    writer: Login
    replication: ReplicationLogin
    clone: CloneLogin
    group: Login = Login("")
    write_ports: Mapping[str, int] = field(default_factory=dict)
    health_port: int = 0
    haproxy_writer: Endpoint | None = None
    haproxy_reader: Endpoint | None = None

    @property
    def write_endpoint(self) -> Endpoint:
        """The endpoint for application writes: the VIP, or else HAProxy's writer port.

        :raises HarnessError: the cluster has neither.
        """
        if self.address:
            return Endpoint(self.address, self.members[0].replication_port)
        if self.haproxy_writer is None:
            raise HarnessError("the inventory has neither a VIP (mysql_ha_vip_addresses) nor a host in mysql_haproxy")
        return self.haproxy_writer

    @property
    def read_endpoint(self) -> Endpoint:
        """The endpoint for application reads: HAProxy's reader port, or else the write endpoint."""
        return self.haproxy_reader or self.write_endpoint


def read() -> Access:
    """Read the connection details from Ansible and cache them.

    :raises HarnessError: the playbook failed, or the inventory is not a lab (benchmarks kill, wipe and change servers).
    """
    WORK.mkdir(mode=0o700, parents=True, exist_ok=True)
    play("access.yml", bench_access=str(_DOCUMENT), bench_ca=str(_CA))
    return read_cached()


def read_cached() -> Access:
    """Return the details cached by the last ``read``, for use by other processes of the same run.

    :raises HarnessError: nothing is cached, or the inventory is not a lab.
    """
    try:
        found = json.loads(_DOCUMENT.read_text())
    except FileNotFoundError as error:
        raise HarnessError(f"{_DOCUMENT} does not exist: call harness.access.read() first") from error
    if not found["lab"]:
        raise HarnessError("refusing an inventory that is not a lab (lab_name is not set): benchmarks kill servers")
    return _parse(found, _CA)


def _parse(found: dict[str, Any], ca: Path) -> Access:
    def login(account_name: str) -> Login:
        return Login(found[f"{account_name}_user"], found[f"{account_name}_password"], ca=str(ca))

    def haproxy(kind: str) -> Endpoint | None:
        return Endpoint(found["haproxy"][0], int(found[f"haproxy_{kind}_port"])) if found.get("haproxy") else None

    return Access(
        cluster=found["cluster"],
        members=tuple(Member(**member) for member in found["members"]),
        address=next(iter(found["addresses"]), ""),
        k=int(found["k"]),
        acknowledgement=found["acknowledgement"],
        ca=str(ca),
        admin=login("admin"),
        monitor=login("monitor"),
        reconcile=login("reconcile"),
        writer=login("writer"),
        replication=ReplicationLogin(
            found["replication_user_prefix"], found["replication_password"], found["replication_ca"]
        ),
        clone=CloneLogin(found["clone_user"], found["clone_password"], found["replication_ca"]),
        group=login("group"),
        write_ports={name: int(port) for name, port in found.get("write_ports", {}).items() if int(port)},
        health_port=int(found.get("health_port", 0)),
        haproxy_writer=haproxy("writer"),
        haproxy_reader=haproxy("reader"),
    )


def account(primary: str, user: str, duty: str, place: Path) -> str:
    """Create a MySQL account with the grants of ``duty``, for a drill or benchmark program.

    :param place: the directory for the password file.
    :returns: the password.
    """
    secret = place / "password"
    secret.touch(mode=0o600)
    secret.write_text(random_password())
    play("own_account.yml", bench_primary=primary, own_user=user, own_duty=duty, own_password=str(secret))
    return secret.read_text()


def playbook_command(playbook: str, **variables: Any) -> list[str]:
    program, local_path = ansible_core.program("ansible-playbook"), Path(__file__).with_name(playbook)
    return [program, str(local_path) if local_path.exists() else playbook, "-e", json.dumps(variables)]


def play(playbook: str, **variables: Any) -> str:
    """Run a playbook from this directory, or a collection playbook given by its fully qualified name.

    :returns: its standard output.
    :raises HarnessError: the playbook failed.
    """
    command = playbook_command(playbook, **variables)
    done = subprocess.run(
        command, check=False, capture_output=True, text=True, timeout=_PLAYBOOK_SECONDS, env=environment()
    )
    if done.returncode:
        raise HarnessError(f"{playbook} failed ({done.returncode}): {done.stdout[-2500:] or done.stderr[-800:]}")
    return done.stdout


def environment() -> dict[str, str]:
    """Return the environment for ansible-playbook; it defaults to this checkout's collection and the lab inventory."""
    found = {"ANSIBLE_CONFIG": str(CHECKOUT / "ansible.cfg"), **os.environ}
    found.setdefault("ANSIBLE_COLLECTIONS_PATH", str(CHECKOUT / "build" / "collections"))
    found.setdefault("ANSIBLE_INVENTORY", _inventory())
    return found


def _inventory() -> str:
    from lab.config import load

    return str(load().inventory)
