# SPDX-License-Identifier: BSD-2-Clause
"""The keeper as a process: ``python3 -m ansible_collections.lossless.mysql_ha.plugins.module_utils.keeper.service``.

``--check`` validates the configuration. ``--release`` removes the VIPs and closes the write port; systemd runs it after
the service has ended, however it ended. Without either it runs until SIGTERM.
"""

from __future__ import annotations

import argparse
import functools
import os
import selectors
import signal
import socket
import time
from typing import Any, Callable, Mapping, Optional, Sequence

from ..errors import HaError, together
from ..server.session import Session
from ..server.state import Member
from . import (
    acknowledgers,
    address,
    config,
    fencing,
    health_service,
    heartbeat,
    loop,
    neighbour,
    resets,
    self_check,
    status,
    write_port,
)
from .address import Vip
from .hook import HookRunner
from .port_lease import PortLease
from .replica import ReplicaMonitor
from .restart import Restart
from .status import clock

EXIT_CONFIG = 78
"""EX_CONFIG of sysexits.h: the unit does not start it again, for it would fail again."""


class Kernel:
    """This host's addresses. What is sent to one that is not here is refused, not left unanswered (``resets``)."""

    def __init__(self, selector: selectors.BaseSelector, say: Callable[[int, str], None]) -> None:
        self._selector = selector
        self._say = say
        self._doors: dict[Vip, resets.Door] = {}

    def present(self, vip: Vip, lifetime: int) -> None:
        self._close(vip)
        address.present(vip, lifetime)

    def absent(self, vip: Vip) -> bool:
        was_there = address.absent(vip)
        self._open(vip)
        return was_there

    def has(self, vip: Vip) -> bool:
        return address.find(vip) is not None

    def answer(self, door: resets.Door) -> None:
        """Something came for an address that is not here."""
        if not door.answer():
            self._close(next(vip for vip, own in self._doors.items() if own is door))

    def _open(self, vip: Vip) -> None:
        if vip.routed or vip in self._doors:
            return
        try:
            door = resets.Door(vip.interface, vip.address)
        except HaError as error:
            # A service to clients: without it they wait for their time-outs.
            self._say(status.WARNING, f"{vip}: nobody who still sends here is refused: {error.message}")
            return
        self._doors[vip] = door
        self._selector.register(door, selectors.EVENT_READ, door)

    def _close(self, vip: Vip) -> None:
        door = self._doors.pop(vip, None)
        if door is not None:
            self._selector.unregister(door)
            door.close()


class OpenWhenUsed:
    """A ``Wire`` that is opened by its first use and after each failure, and that wakes the loop."""

    def __init__(self, vip: Vip, selector: selectors.BaseSelector) -> None:
        self._vip = vip
        self._selector = selector
        self._wire: Optional[neighbour.Wire] = None

    def _open(self) -> neighbour.Wire:
        if self._wire is None:
            self._wire = neighbour.Wire(self._vip.interface, self._vip.address)
            self._selector.register(self._wire, selectors.EVENT_READ)
        return self._wire

    def probe(self) -> None:
        self._use(neighbour.Wire.probe)

    def announce(self) -> None:
        self._use(neighbour.Wire.announce)

    def claims(self) -> tuple[str, ...]:
        found: tuple[str, ...] = self._use(neighbour.Wire.claims)
        return found

    def _use(self, method: Any) -> Any:
        try:
            return method(self._open())
        except HaError:
            self.close()
            raise

    def close(self) -> None:
        wire, self._wire = self._wire, None
        if wire is not None:
            self._selector.unregister(wire)
            wire.close()


class NoLink:
    """The link of a routed VIP: there are no neighbours to ask or to tell."""

    def probe(self) -> None:
        """Do nothing."""

    def announce(self) -> None:
        """Do nothing: the routing daemon announces the address."""

    def claims(self) -> tuple[str, ...]:
        return ()

    def close(self) -> None:
        """Do nothing."""


class Alarm:
    """Wakes the loop from other threads and from signals: a byte in a socket that the loop waits for."""

    def __init__(self, selector: selectors.BaseSelector) -> None:
        self._reader, self._writer = socket.socketpair()
        self._reader.setblocking(False)
        self._writer.setblocking(False)
        selector.register(self._reader, selectors.EVENT_READ)
        self.asked_to_stop = ""

    def ring(self) -> None:
        try:
            self._writer.send(b"\0")
        except BlockingIOError:
            return  # it rings already

    def quiet(self) -> None:
        try:
            while self._reader.recv(4096):
                continue
        except BlockingIOError:
            return

    def catch_signals(self) -> None:
        for number in (signal.SIGTERM, signal.SIGINT):
            signal.signal(number, self._on_signal)
        signal.set_wakeup_fd(self._writer.fileno(), warn_on_full_buffer=False)

    def _on_signal(self, number: int, _frame: Any) -> None:
        self.asked_to_stop = signal.Signals(number).name


def run(settings: config.Config) -> None:
    """Keep the lease, the VIPs and the write port until a signal says stop."""
    selector = selectors.DefaultSelector()
    alarm = Alarm(selector)
    journal = status.Journal()
    systemd = status.Systemd(os.environ)
    links: dict[Vip, loop.Link] = {
        vip: NoLink() if vip.routed else OpenWhenUsed(vip, selector) for vip in settings.addresses
    }
    notes = heartbeat.Notes(alarm.ring)
    kernel = Kernel(selector, journal.say)
    world = loop.World(
        clock=clock,
        wall=time.time,
        kernel=kernel,
        link=links.__getitem__,
        publish=lambda values: status.write(settings.status_file, values),
        say=journal.say,
    )
    orders = fencing.Orders(alarm.ring) if settings.self_fence else None
    circle = acknowledgers.Circle(alarm.ring)
    routing = _routing(settings, notes, journal)
    keeper = loop.Loop(settings.addresses, settings.timing, notes, world, orders, circle, routing)
    # Signals first: a stop during the start must still let go.
    alarm.catch_signals()
    for interface in {vip.interface for vip in settings.addresses if vip.routed}:
        address.ensure_dummy_interface(interface)
    keeper.begin()
    timing = settings.timing
    observer = heartbeat.Observer(
        notes,
        _opener(settings, settings.statement_deadline, heartbeat.SETTINGS),
        clock,
        tick=timing.tick,
        deadline=settings.statement_deadline,
    )
    beater = heartbeat.Beater(
        notes,
        _opener(settings, settings.statement_deadline, heartbeat.SETTINGS),
        clock,
        interval=timing.heartbeat_interval,
        deadline=settings.heartbeat_deadline,
    )
    observer.start()
    beater.start()
    _start_asking(settings, circle)
    if orders is not None:
        _start_fencing(settings, orders, journal)
    for worker in (routing.hook, routing.replica, routing.self_check):
        if worker is not None:
            worker.start()
    journal.say(status.INFO, _describe(settings))
    systemd.notify("READY=1")
    alive_at = clock()
    try:
        while not alarm.asked_to_stop:
            until = keeper.step()
            now = clock()
            if systemd.watchdog_every and not 0 <= now - alive_at < systemd.watchdog_every:
                alive_at = now
                systemd.notify("WATCHDOG=1")
            for key, _events in selector.select(max(until - now, 0.0)):
                if isinstance(key.data, resets.Door):
                    kernel.answer(key.data)
            alarm.quiet()
        journal.say(status.INFO, f"{alarm.asked_to_stop}: letting go")
        systemd.notify("STOPPING=1")
    finally:
        notes.stop()
        circle.stop()
        if orders is not None:
            orders.stop()
        keeper.end()
        if routing.hook is not None:
            routing.hook.stop()


def _describe(settings: config.Config) -> str:
    """Return the first line of the journal."""
    timing, parts = settings.timing, ["keeping the lease"]
    if settings.addresses:
        parts.append(
            f"VIP {', '.join(map(str, settings.addresses))} is removed {timing.bound:g} s after the last"
            f" acknowledgement, or {timing.kernel_bound:g} s if this process is killed or frozen"
        )
    if settings.write_port:
        parts.append(f"{settings.write_port} closes {timing.lease:g} s after the last acknowledgement")
    return "; ".join(parts)


def _routing(settings: config.Config, notes: heartbeat.Notes, journal: status.Journal) -> loop.Routing:
    port, timeout = settings.write_port, self_check.TIMEOUT
    tests: dict[str, Callable[[], str]] = {}
    if port is not None:
        host = settings.host or "127.0.0.1"
        through_port = heartbeat.opener(str(port), host, port.number, lambda: settings.peer_login, timeout, {})
        tests["write_port"] = self_check.connect_test(through_port)
    if settings.health_port:
        tests["health"] = functools.partial(
            health_service.probe, settings.health_address, settings.health_port, timeout
        )
    local = _opener(settings, timeout, heartbeat.SETTINGS)
    return loop.Routing(
        write_port=PortLease(write_port.Nftables(port), settings.timing, time.time, journal.say) if port else None,
        hook=HookRunner(settings.hook, clock, journal.say) if settings.hook else None,
        replica=ReplicaMonitor(notes, local, clock) if settings.health_port else None,
        self_check=self_check.SelfCheck(notes, local, clock, tests),
    )


def release(settings: config.Config, journal: status.Journal) -> None:
    """Close the write port and remove the VIPs, for a keeper that was killed. Try every step."""
    errors = []
    steps: list[Callable[[], None]] = [functools.partial(_remove_vip, vip, journal) for vip in settings.addresses]
    if settings.write_port is not None:
        port = write_port.Nftables(settings.write_port)
        steps = [port.close, *steps, port.reset_connections]
    for step in (*steps, write_port.remove_rules):
        try:
            step()
        except HaError as error:
            errors.append(error)
    if errors:
        raise together(errors)


def _remove_vip(vip: Vip, journal: status.Journal) -> None:
    # The interface of a routed VIP does not exist before the keeper's first start.
    if any(link.name == vip.interface for link in address.links()) and address.absent(vip):
        journal.say(status.WARNING, f"{vip} removed from {vip.interface}: no keeper holds it")


def _start_asking(settings: config.Config, circle: acknowledgers.Circle) -> None:
    # An answer that takes longer than that would be too old to keep the lease.
    within = settings.timing.lease - settings.timing.heartbeat_interval

    def connect(member: Member) -> Session:
        return Session.connect(
            member.name, member.host, member.port, settings.peer_login, within=within, settings=acknowledgers.SETTINGS
        )

    opener = _opener(settings, settings.statement_deadline, heartbeat.SETTINGS)
    acknowledgers.Reader(circle, opener, connect, clock).start()


def _start_fencing(settings: config.Config, orders: fencing.Orders, journal: status.Journal) -> None:
    deadline = settings.statement_deadline
    opener = _opener(settings, deadline, fencing.SETTINGS)
    restart = Restart(settings.restart_unit, functools.partial(journal.say, status.WARNING))
    fencing.Fencer(orders, opener, clock, settings.spared, deadline=deadline, restart=restart).start()
    fencing.Asker(orders, lambda: settings.peer_login, clock, deadline=deadline).start()


def _opener(settings: config.Config, within: float, variables: Mapping[str, Any]) -> heartbeat.Open:
    name = settings.host or settings.account.unix_socket
    return heartbeat.opener(name, settings.host, settings.port, lambda: settings.login, within, variables)


def main(arguments: Optional[Sequence[str]] = None) -> int:
    parser = argparse.ArgumentParser(
        prog="keeper", description="Keep the lease, the VIPs and the write port with the MySQL primary."
    )
    parser.add_argument("--config", default=config.PATH, help=f"the configuration file (default {config.PATH})")
    action = parser.add_mutually_exclusive_group()
    action.add_argument("--check", action="store_true", help="only check the configuration")
    action.add_argument("--release", action="store_true", help="remove the VIPs, close the write port, and end")
    options = parser.parse_args(arguments)
    journal = status.Journal()
    try:
        settings = config.load(options.config)
        if options.release:
            release(settings, journal)
        elif not options.check:
            run(settings)
    except HaError as error:
        journal.say(status.ERROR, str(error))
        return EXIT_CONFIG if error.code.startswith("config_") else 1
    return 0


if __name__ == "__main__":
    raise SystemExit(main())
