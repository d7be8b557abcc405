# SPDX-License-Identifier: BSD-2-Clause
"""Add, remove or probe one VIP manually: the implementation of the ``mysql_vip`` module."""

from __future__ import annotations

import dataclasses
import json
from pathlib import Path
from typing import Any, Optional, Sequence

from ..errors import HaError
from . import address, neighbour, status
from .address import Assigned, Vip

PRESENT, ABSENT, PROBED = "present", "absent", "probed"

ANNOUNCE_AT = (0.0, 0.1, 0.3, 1.0)
"""Seconds after adding the VIP at which it is announced."""

_ALIVE_WITHIN = 5.0


@dataclasses.dataclass(frozen=True)
class Request:
    """The options of the module ``mysql_vip``, which documents them."""

    state: str
    address: str
    interface: str = ""
    lifetime: Optional[int] = None
    probe_wait: float = 0.5
    force: bool = False
    keeper_config: str = status.CONFIG_PATH
    dry: bool = False


@dataclasses.dataclass(frozen=True)
class Result:
    """The module's result. ``before`` and ``after`` are one line each, describing the VIP on this host."""

    changed: bool
    before: str
    after: str
    values: dict[str, Any]


@dataclasses.dataclass(frozen=True)
class Managed:
    """The state of a local keeper that manages the VIP. ``holding``: according to its status file."""

    running: bool
    holding: bool


def converge(request: Request) -> Result:
    """Bring the VIP to the requested state, or only probe the network for it.

    :raises HaError: ``address_in_use``, ``address_managed_by_keeper``, ``would_cut_off_host``; see also ``address`` and
        ``neighbour``.
    """
    plain, prefix = address.parse(request.address)
    links = address.links()
    interface = request.interface or address.choose_interface(links, plain)
    vip = Vip(plain, plain.max_prefixlen if prefix is None else prefix, interface)
    current = next((link.find(plain) for link in links if link.name == interface), None)
    if request.state != ABSENT and current is None:
        address.require_network(links, vip)
    found: tuple[str, ...] = ()
    if request.state == PROBED or (request.state == PRESENT and current is None):
        with neighbour.NeighbourSocket(vip.interface, plain) as link_socket:
            found = link_socket.ask(request.probe_wait)
    if request.state == PROBED:
        return _result(vip, current, current, found, changed=False)
    desired = _desired(request, vip, current, prefix)
    if desired == current:
        return _result(vip, current, current, found, changed=False)
    if not request.force:
        _refuse_managed(request, vip, managed_by(request.keeper_config, vip))
    if request.state == ABSENT:
        link = next(link for link in links if link.name == interface)
        if not address.stays_reachable(link, vip) and not request.force:
            raise HaError(
                "would_cut_off_host",
                f"cannot remove {vip}: it is the only address of its family on {interface}, so the host may become"
                " unreachable",
                evidence={"interface": interface, "addresses": [str(own.address) for own in link.addresses]},
                next_step="Check the address. If it is correct, set force=true.",
            )
        if not request.dry:
            address.absent(vip)
        return _result(vip, current, None, found, changed=True)
    if found:
        raise HaError(
            "address_in_use",
            f"cannot add {vip} to {interface}: {', '.join(found)} answers for it",
            evidence={"address": str(vip), "interface": interface, "answered_by": list(found)},
            next_step="Find the host with that MAC address (run `ip -br link` on each) and remove the VIP there first.",
        )
    if not request.dry:
        _add(vip, request.lifetime, current)
    return _result(vip, current, desired, found, changed=True)


def _desired(request: Request, vip: Vip, current: Optional[Assigned], prefix: Optional[int]) -> Optional[Assigned]:
    """Return the desired assignment, which is the current one if that is acceptable. Pure."""
    if request.state == ABSENT:
        return None
    desired = Assigned(vip.address, vip.prefix, request.lifetime)
    if current is None or (prefix is not None and current.prefix != prefix):
        return desired
    if request.lifetime is None:
        return current if current.lifetime is None else desired
    # Renew only after half of the lifetime, so that a second run within that time changes nothing.
    fresh = current.lifetime is not None and request.lifetime / 2 <= current.lifetime <= request.lifetime
    return current if fresh else desired


def _add(vip: Vip, lifetime: Optional[int], current: Optional[Assigned]) -> None:
    if current is not None and current.prefix != vip.prefix:
        address.absent(vip)
    address.present(vip, lifetime)
    if current is None:
        with neighbour.NeighbourSocket(vip.interface, vip.address) as link_socket:
            link_socket.announce_for(ANNOUNCE_AT)


def managed_by(path: str, vip: Vip) -> Optional[Managed]:
    """Return the local keeper's state if it manages the VIP. An unreadable configuration is an error for any VIP."""
    try:
        data = json.loads(Path(path).read_text(encoding="utf-8"))
        entries: Sequence[dict[str, str]] = data["addresses"]
        managed_addresses = [address.parse(entry["address"])[0] for entry in entries]
    except FileNotFoundError:
        return None
    except (OSError, ValueError, KeyError, TypeError) as error:
        raise HaError(
            "keeper_config_unreadable",
            f"cannot read {path}, so the VIPs that the keeper manages are unknown: {error}",
            evidence={"path": path},
            next_step="Run as root. If the file is damaged, run the vip role. To skip this check, set force=true.",
        ) from error
    if vip.address not in managed_addresses:
        return None
    keeper_status = status.read(str(data.get("status_file", status.PATH)))
    age = status.age(keeper_status)
    entry = keeper_status.get("addresses", {}).get(str(vip), {})
    return Managed(running=age is not None and age < _ALIVE_WITHIN, holding=bool(entry.get("holding")))


def _refuse_managed(request: Request, vip: Vip, managed: Optional[Managed]) -> None:
    if managed is None:
        return
    unit = "lossless-mysql-ha-keeper"
    if managed.running:
        next_step = (
            "The VIP follows the primary: to move it, run the switchover playbook. To remove it from this host"
            f" immediately, run `systemctl stop {unit}`. The keeper would undo a change made with force=true."
        )
    else:
        next_step = (
            f"The keeper is not running: check `systemctl status {unit}` and start it."
            " force=true changes the VIP manually, but the keeper removes it when it starts."
        )
    raise HaError(
        "address_managed_by_keeper",
        f"{vip} is managed by the keeper on this host, which is {'running' if managed.running else 'not running'}",
        evidence={
            "config": request.keeper_config,
            "keeper_running": managed.running,
            "keeper_holding": managed.holding,
        },
        next_step=next_step,
    )


def _result(
    vip: Vip, before: Optional[Assigned], after: Optional[Assigned], answered: tuple[str, ...], *, changed: bool
) -> Result:
    return Result(
        changed=changed,
        before=_line(vip, before),
        after=_line(vip, after),
        values={
            "address": str(vip),
            "interface": vip.interface,
            "mac": neighbour.interface_mac(vip.interface),
            "held": after is not None,
            "lifetime": after.lifetime if after else None,
            "answered_by": list(answered),
        },
    )


def _line(vip: Vip, assigned: Optional[Assigned]) -> str:
    if assigned is None:
        return f"{vip} not on {vip.interface}\n"
    ends = "" if assigned.lifetime is None else f" for {assigned.lifetime} s"
    return f"{assigned.address}/{assigned.prefix} on {vip.interface}{ends}\n"
