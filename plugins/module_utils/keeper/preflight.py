# SPDX-License-Identifier: BSD-2-Clause
"""Check that this host can run the write port and the health checks."""

from __future__ import annotations

import contextlib
import dataclasses
import os
import re
from pathlib import Path
from typing import Sequence

from ..errors import HaError
from ..housekeeping import conntrack
from ..programs import commands
from . import connections, port_rules, write_port

_TIMEOUT = 30.0
"""Seconds for a command. The host may be busy, and no lease depends on these."""
_LISTENER = re.compile(r'\("([^"]*)",pid=')


@dataclasses.dataclass(frozen=True)
class Request:
    """The ports; see the options of ``mysql_keeper_check``."""

    write_port: int
    health_port: int
    mysql_port: int
    admin_port: int


def check(request: Request) -> list[str]:
    """Check the ports, and return warnings.

    :raises HaError: ``port_in_use``, ``write_port_unavailable``.
    """
    taken = {request.mysql_port: "mysql_ha_port", request.admin_port: "mysql_ha_admin_port"}
    wanted = {"mysql_ha_write_port": request.write_port, "mysql_ha_health_port": request.health_port}
    ports = {variable: number for variable, number in wanted.items() if number}
    for variable, number in ports.items():
        if number in taken:
            raise HaError(
                "port_in_use",
                f"cannot use port {number} ({variable}): it is also {taken[number]}",
                evidence={"port": number},
                next_step=f"Set {variable} to a port of its own.",
            )
        taken[number] = variable
        programs = _listeners(number)
        if programs and not _health_service_has(number):
            raise write_port.port_in_use(variable, number, f"{', '.join(programs)} listens on it")
    if request.write_port:
        port = port_rules.WritePort(request.write_port, request.mysql_port)
        write_port.run(["nft", "--check", "-f", "-"], port_rules.open_script(port, 0, 1.0), timeout=_TIMEOUT)
        with write_port.asking_the_kernel():
            connections.check_kernel()
        return [*_firewall_warnings(list(ports.values())), *conntrack.timeout_warnings()]
    return []


def _listeners(number: int) -> list[str]:
    """Return the programs that listen on a TCP port. Without CAP_SYS_PTRACE, ``ss`` cannot name all of them."""
    lines = write_port.run(["ss", "-Hltnp", "sport", "=", f":{number}"], timeout=_TIMEOUT).splitlines()
    return sorted({name for line in lines for name in _LISTENER.findall(line) or ["another program"]})


def _health_service_has(number: int) -> bool:
    """Return whether this collection's health check service runs on that port. It exits if it cannot listen."""
    wanted = f"keeper.health_service\0--port\0{number}\0".encode()
    for pid in filter(str.isdigit, os.listdir("/proc")):
        with contextlib.suppress(OSError):  # the process has ended
            if wanted in Path("/proc", pid, "cmdline").read_bytes():
                return True
    return False


def _firewall_warnings(ports: Sequence[int]) -> list[str]:
    """Name the ports that a running firewalld or ufw does not mention. The firewall is its owner's to change."""
    firewalls = (
        ("firewalld", ["firewall-cmd", "--list-all-zones"], "", "firewall-cmd --add-port={}/tcp, and with --permanent"),
        ("ufw", ["ufw", "status"], "Status: active", "ufw allow {}/tcp"),
    )
    warnings = []
    for name, command, active, remedy in firewalls:
        rules = _output(command)
        if rules and active in rules:
            warnings += [
                f"{name} is active and has no rule for port {number}. Open it for clients and load balancers:"
                f" {remedy.format(number)}"
                for number in ports
                if not mentions(rules, number)
            ]
    return warnings


def mentions(rules: str, number: int) -> bool:
    """Return whether a listing of firewall rules has the port, alone or in a range. Pure."""
    ranges = re.findall(r"(?<![\d.])(\d+)(?:[-:](\d+))?(?![\d.])", rules)
    return any(int(first) <= number <= int(last or first) for first, last in ranges)


def _output(command: Sequence[str]) -> str:
    """Return the output of a firewall's command; "" if that firewall is not installed or not running."""
    done = commands.run(command, timeout=10.0)
    return done.stdout if done.rc == 0 else ""
