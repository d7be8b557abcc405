# SPDX-License-Identifier: BSD-2-Clause
"""The keeper's configuration file: one JSON object, validated for unknown keys and value types."""

from __future__ import annotations

import dataclasses
import os
from typing import Any, Mapping, Optional

from ..errors import HaError
from ..flow_control.backlog import DEFAULT_LIMIT
from ..server.session import Login
from ..services.config_file import NUMBER, Document, Kind, read_private
from . import address, lease, status
from .fencing import SparedAccounts
from .hook import Hook
from .port_rules import WritePort

PATH = status.CONFIG_PATH
STATUS_PATH = status.PATH


@dataclasses.dataclass(frozen=True)
class Config:
    """The keeper's settings. ``statement_deadline``: timeout of each poll; ``heartbeat_deadline``: of its commit.

    ``self_fence``: end application sessions when there is no lease, and take a demoted primary offline. ``spared``:
    accounts whose sessions are not application sessions. ``restart_unit``: mysqld's unit, which is restarted once the
    server is demoted; empty to leave that to an operator.
    """

    addresses: tuple[address.Vip, ...]
    account: Login
    password_file: str
    host: str
    port: int
    timing: lease.Timing
    statement_deadline: float
    heartbeat_deadline: float
    status_file: str
    self_fence: bool
    restart_unit: str
    spared: SparedAccounts
    write_port: Optional[WritePort] = None
    health_address: str = ""
    health_port: int = 0
    hook: Optional[Hook] = None
    max_failover_lag: float = DEFAULT_LIMIT
    mysql_port: int = 3306

    @property
    def run_directory(self) -> str:
        return os.path.dirname(self.status_file)

    @property
    def login(self) -> Login:
        """Return the login for the local server.

        The password file is read for each connection, so the password can be changed without moving the VIP.

        :raises HaError: ``config_unreadable``, ``config_not_private``.
        """
        if not self.password_file:
            return self.account
        return dataclasses.replace(self.account, password=read_private(self.password_file, _WRITTEN_BY).rstrip("\n"))

    @property
    def peer_login(self) -> Login:
        """Return the login for other servers: the same account, over TCP."""
        return dataclasses.replace(self.login, unix_socket="")


_TIMING = {field.name: float(field.default) for field in dataclasses.fields(lease.Timing)}  # type: ignore[arg-type]
_WRITTEN_BY = "Run the vip role, which writes this file."
_REQUIRED: Mapping[str, Kind] = {"addresses": list, "user": str}
_OPTIONAL: Mapping[str, tuple[Kind, Any]] = {
    "host": (str, ""),
    "port": (int, 33062),
    "unix_socket": (str, ""),
    "ca": (str, ""),
    "status_file": (str, status.PATH),
    "statement_deadline": (NUMBER, 0.5),
    "heartbeat_deadline": (NUMBER, 30.0),
    "self_fence": (bool, True),
    "restart_unit": (str, ""),
    "spared_users": (
        list,
        ["lossless_admin", "lossless_manager", "lossless_monitor", "lossless_reconcile", "lossless_clone"],
    ),
    "replication_user_prefix": (str, "lossless_repl_"),
    "write_port": (int, 0),
    "mysql_port": (int, 3306),
    "health_address": (str, ""),
    "health_port": (int, 0),
    "cluster": (str, ""),
    "member": (str, ""),
    "hook": (list, []),
    "hook_timeout": (NUMBER, Hook.timeout),
    "hook_interval": (NUMBER, Hook.interval),
    "max_failover_lag": (NUMBER, DEFAULT_LIMIT),
    **{name: (NUMBER, default) for name, default in _TIMING.items()},
}
_ADDRESS_KEYS: Mapping[str, Kind] = {"address": str, "interface": str}


def load(path: str) -> Config:
    """Read and validate the configuration file.

    :raises HaError: ``config_unreadable``, ``config_not_private``, ``config_invalid`` (with the line number).
    """
    found = parse(read_private(path, _WRITTEN_BY), path)
    if not found.login.password:
        raise HaError("config_invalid", f"{found.password_file} is empty", next_step=_WRITTEN_BY)
    return found


def parse(text: str, path: str = PATH) -> Config:
    """Parse the configuration text. Pure. Raises the same errors as ``load``; they never quote a value."""
    document = Document(text, path, "Correct the variables of the vip role and run it again.")
    secret = "password_file" if "password_file" in document.data else "password"
    values = document.fields(document.data, (), {**_REQUIRED, secret: str}, _OPTIONAL)
    if bool(values["host"]) == bool(values["unix_socket"]):
        raise document.invalid((), "give exactly one of host and unix_socket, for the connection to the local server")
    timing = lease.Timing(**{name: float(values[name]) for name in _TIMING})
    for problem in lease.problems(timing):
        raise document.invalid((problem.split(" ", 1)[0],), problem)
    for name in ("statement_deadline", "heartbeat_deadline", "hook_timeout"):
        if values[name] <= 0:
            raise document.invalid((name,), f"{name} must be greater than 0")
    if values["max_failover_lag"] < 0:
        raise document.invalid(("max_failover_lag",), "max_failover_lag must not be negative")
    for user in values["spared_users"]:
        if not isinstance(user, str) or not user:
            raise document.invalid(("spared_users",), "spared_users must be a list of account names")
    for name in ("write_port", "mysql_port", "health_port"):
        if not 0 <= values[name] <= 65535:
            raise document.invalid((name,), f"{name} must be a port number")
    if values["write_port"] in {values["mysql_port"], values["port"], values["health_port"]} - {0}:
        raise document.invalid(("write_port",), "write_port must differ from mysql_port, port and health_port")
    addresses = _addresses(document, values["addresses"])
    return Config(
        addresses=addresses,
        account=Login(
            user=values["user"],
            password=values.get("password", ""),
            ca=values["ca"],
            unix_socket=values["unix_socket"],
        ),
        password_file=values.get("password_file", ""),
        host=values["host"],
        port=values["port"],
        timing=timing,
        statement_deadline=float(values["statement_deadline"]),
        heartbeat_deadline=float(values["heartbeat_deadline"]),
        status_file=values["status_file"],
        self_fence=values["self_fence"],
        restart_unit=values["restart_unit"],
        spared=SparedAccounts(frozenset({values["user"], *values["spared_users"]}), values["replication_user_prefix"]),
        write_port=WritePort(values["write_port"], values["mysql_port"]) if values["write_port"] else None,
        mysql_port=values["mysql_port"],
        health_address=values["health_address"],
        health_port=values["health_port"],
        hook=_hook(document, values, addresses),
        max_failover_lag=float(values["max_failover_lag"]),
    )


def _hook(document: Document, values: Mapping[str, Any], addresses: tuple[address.Vip, ...]) -> Optional[Hook]:
    command = values["hook"]
    if not command:
        return None
    if not all(isinstance(argument, str) and "\0" not in argument for argument in command) or not command[0].startswith(
        "/"
    ):
        raise document.invalid(("hook",), "hook must be a list: the absolute path of a program, then its arguments")
    if values["hook_interval"] < 0:
        raise document.invalid(("hook_interval",), "hook_interval must not be negative")
    variables = {
        "cluster": values["cluster"],
        "member": values["member"],
        "address": values["host"],
        "write_port": str(values["write_port"]),
        "vips": "\n".join(map(str, addresses)),
    }
    return Hook(tuple(command), float(values["hook_timeout"]), float(values["hook_interval"]), variables)


def _addresses(document: Document, entries: list[Any]) -> tuple[address.Vip, ...]:
    found: list[address.Vip] = []
    for number, entry in enumerate(entries):
        place = ("addresses", number)
        if not isinstance(entry, dict):
            raise document.invalid(place, 'each entry of addresses must be {"address": ..., "interface": ...}')
        routed = document.fields(entry, place, _ADDRESS_KEYS, {"routed": (bool, False)})["routed"]
        try:
            plain, prefix = address.parse(entry["address"])
        except HaError as error:
            raise document.invalid((*place, "address"), error.message) from error
        if plain in [vip.address for vip in found]:
            raise document.invalid((*place, "address"), f"{plain} is listed twice")
        if routed and prefix not in (None, plain.max_prefixlen):
            raise document.invalid(
                (*place, "address"), f"a routed VIP is a host route: write {plain} without /{prefix}"
            )
        found.append(address.Vip(plain, plain.max_prefixlen if prefix is None else prefix, entry["interface"], routed))
    return tuple(found)
