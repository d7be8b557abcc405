# SPDX-License-Identifier: BSD-2-Clause
"""The keeper as a process: ``python3 -m ansible_collections.lossless.mysql_ha.plugins.module_utils.keeper.service``.

``--check`` validates the configuration. ``--release`` removes the VIPs, closes the write port and ends flow control;
systemd runs it after the service has ended, however it ended. Without either it runs until SIGTERM. A restart keeps the
connections (``handover``).
"""

from __future__ import annotations

import functools
import os
import selectors
import signal
import socket
import sys
import time
from typing import Any, Callable, Mapping, Optional, Sequence

from ..errors import HaError, combine_errors
from ..files import relay_log_report
from ..flow_control.override import Override
from ..flow_control.poller import Poller
from ..server.keeper_report import Problem
from ..server.session import Session
from ..server.state import Member
from ..service_runner import CHECK_HELP, STOP_SIGNALS, Systemd, argument_parser, exit_code
from ..services.service_log import ERROR, INFO, WARNING, log, write_in_background
from . import (
    address,
    checkpoint,
    config,
    fencing,
    flow_control,
    handover,
    health_service,
    heartbeat,
    hold_rules,
    loop,
    replica_poller,
    resets,
    self_check,
    status,
    write_port,
)
from .address import Vip
from .client_path import ConnectTest
from .disk_writer import DiskWriter
from .endpoints import Endpoints
from .failed_applier import FailedApplier
from .foreign_ack import AcknowledgerGuard
from .freed_space import FreedSpace
from .hook import HookRunner
from .housekeeping import COMPRESSION, Housekeeping
from .lost_ack import LostAcknowledgement
from .missed_failover import MissedFailover
from .network import Kernel, LazyLink, NoLink
from .port_lease import PortLease
from .rebuild_trigger import RebuildTrigger
from .replica import ReplicaMonitor
from .resent_transaction import ResentTransaction
from .restart import Restart
from .status import clock
from .switchover_worker import SwitchoverWorker
from .term_watch import TermWatch
from .waiting_clients import WaitingClients


class Waker:
    """Wakes the loop from other threads and from signal handlers, by writing to a socket that the loop selects on."""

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
            return  # a wake-up is already pending

    def quiet(self) -> None:
        try:
            while self._reader.recv(4096):
                continue
        except BlockingIOError:
            return

    def catch_signals(self) -> None:
        for number in STOP_SIGNALS:
            signal.signal(number, self._on_signal)
        signal.set_wakeup_fd(self._writer.fileno(), warn_on_full_buffer=False)

    def _on_signal(self, number: int, _frame: Any) -> None:
        self.asked_to_stop = signal.Signals(number).name


def run(settings: config.Config, config_path: str) -> None:
    """Maintain the lease, the VIPs and the write port until a stop signal arrives."""
    # Nothing that the lease depends on may wait for a disk: not the log, the status file or a late import.
    write_in_background()
    status_file = DiskWriter("status-file", clock)
    sys.dont_write_bytecode = True
    selector = selectors.DefaultSelector()
    alarm = Waker(selector)
    systemd = Systemd(os.environ)
    links: dict[Vip, loop.Link] = {
        vip: NoLink() if vip.routed else LazyLink(vip, selector) for vip in settings.addresses
    }
    local_state = heartbeat.LocalState(alarm.ring)
    waiting = {vip: WaitingClients(vip) for vip in settings.addresses}
    kernel = Kernel(selector, waiting)
    env = loop.Environment(
        clock=clock,
        wall=time.time,
        kernel=kernel,
        link=links.__getitem__,
        publish=lambda values: status_file.submit(lambda: status.write(settings.status_file, values)),
        log=log,
    )
    fencing_state = fencing.FencingState(alarm.ring) if settings.self_fence else None
    quorum = replica_poller.QuorumState(alarm.ring, settings.timing.heartbeat_interval)
    checkpoints = _checkpoint_writer(settings, local_state)
    housekeeping = _housekeeping(settings, local_state)
    guard = AcknowledgerGuard(clock, functools.partial(log, ERROR))
    routing = _routing(
        settings,
        local_state,
        lambda: [
            *guard.problems,
            *checkpoints.problems,
            *housekeeping.problems,
            *_status_problems(settings, status_file),
        ],
        housekeeping,
    )
    keeper = loop.Loop(settings.addresses, settings.timing, local_state, env, fencing_state, quorum, routing)
    # Install the signal handlers first, so that a stop during startup still releases the VIPs.
    alarm.catch_signals()
    for interface in {vip.interface for vip in settings.addresses if vip.routed}:
        address.ensure_dummy_interface(interface)
    inherited = handover.accept(settings.run_directory)
    keeper.begin(inherited)
    if inherited is None:
        hold_rules.remove()
        hold_rules.stop_forwarding(settings.addresses)
    timing = settings.timing
    observer = heartbeat.Observer(
        local_state,
        _opener(settings, settings.statement_deadline, heartbeat.OBSERVER_SETTINGS),
        clock,
        tick=timing.tick,
        interval=min(timing.heartbeat_interval, loop.LONGEST_REST),
        late_after=timing.ask_after,
        candidates=lambda: [each.server_uuid for each in quorum.members()],
        on_role=housekeeping.set_compression,
        deadline=settings.statement_deadline,
    )
    beater = heartbeat.HeartbeatWriter(
        local_state,
        _opener(settings, settings.statement_deadline, heartbeat.SETTINGS),
        clock,
        guard,
        interval=timing.heartbeat_interval,
        deadline=settings.heartbeat_deadline,
    )
    observer.start()
    beater.start()
    checkpoints.start()
    housekeeping.start()
    local = _opener(settings, self_check.TIMEOUT, heartbeat.OBSERVER_SETTINGS)
    SwitchoverWorker(local_state, local, clock, Endpoints(waiting, settings.write_port), settings.run_directory).start()
    _start_polling_peers(settings, quorum, local_state, guard, housekeeping.awaits_rebuild)
    if fencing_state is not None:
        _start_fencing(settings, fencing_state)
    for worker in (routing.hook, routing.replica, routing.self_check):
        if worker is not None:
            worker.start()
    log(INFO, _describe(settings))
    systemd.notify("READY=1")
    alive_at, restarting = clock(), False
    try:
        while not alarm.asked_to_stop:
            until = max(keeper.step(), keeper.idle_until)
            now = clock()
            if systemd.watchdog_every and not 0 <= now - alive_at < systemd.watchdog_every:
                alive_at = now
                systemd.notify("WATCHDOG=1")
            for key, _events in selector.select(max(until - now, 0.0)):
                if isinstance(key.data, resets.ResetSocket):
                    kernel.answer(key.data)
            alarm.quiet()
        log(INFO, f"{alarm.asked_to_stop}: stopping and releasing the lease")
        systemd.notify("STOPPING=1")
        restarting = _keeps_endpoints(settings, config_path) and handover.is_restarting()
    finally:
        local_state.stop()
        quorum.stop()
        if fencing_state is not None:
            fencing_state.stop()
        if suspension := keeper.end(restarting=restarting):
            handover.offer(settings.run_directory, suspension)
        if routing.hook is not None:
            routing.hook.stop()
        status_file.wait(1.0)


def _keeps_endpoints(settings: config.Config, config_path: str) -> bool:
    """Return whether a keeper that started now would have the same VIPs and write port."""
    try:
        successor = config.load(config_path)
    except HaError:
        return False
    return (successor.addresses, successor.write_port) == (settings.addresses, settings.write_port)


def _status_problems(settings: config.Config, writer: DiskWriter) -> list[Problem]:
    cause = writer.error()
    text = f"the health checks fail, because the keeper cannot write {settings.status_file}: {cause}"
    # Like ``self_check.problems``: without a write port no balancer depends on them.
    return [Problem("health_check_down", text, bool(settings.write_port and settings.health_port))] if cause else []


def _describe(settings: config.Config) -> str:
    """Return the startup line for the systemd journal."""
    timing, parts = settings.timing, ["keeping the lease"]
    if settings.addresses:
        parts.append(
            f"VIP {', '.join(map(str, settings.addresses))} stops serving {timing.bound:g} s after the last"
            f" acknowledgement, or {timing.kernel_bound:g} s if this process is killed or frozen"
        )
    if settings.write_port:
        parts.append(f"{settings.write_port} closes {timing.lease:g} s after the last acknowledgement")
    return "; ".join(parts)


def _checkpoint_writer(settings: config.Config, local_state: heartbeat.LocalState) -> checkpoint.CheckpointWriter:
    return checkpoint.CheckpointWriter(
        local_state,
        _opener(settings, self_check.TIMEOUT, heartbeat.SETTINGS),
        functools.partial(_connect_to_peer, settings),
        clock,
        functools.partial(log, WARNING),
        boot=checkpoint.identify_boot(settings.run_directory),
    )


def _housekeeping(settings: config.Config, local_state: heartbeat.LocalState) -> Housekeeping:
    return Housekeeping(
        local_state,
        _opener(settings, self_check.TIMEOUT, heartbeat.SETTINGS),
        functools.partial(_connect_to_peer, settings),
        clock,
        functools.partial(log, INFO),
        settings.run_directory,
    )


def _routing(
    settings: config.Config,
    local_state: heartbeat.LocalState,
    other_problems: Callable[[], Sequence[Problem]],
    housekeeping: Housekeeping,
) -> loop.Routing:
    port, timeout = settings.write_port, self_check.TIMEOUT
    tests: dict[str, Callable[[], str]] = {}
    host = settings.host or "127.0.0.1"
    paths = {"write_port": (host, port.number)} if port else {}
    paths.update({str(vip): (str(vip), settings.mysql_port) for vip in settings.addresses})
    for name, target in paths.items():
        # One path is enough to notice soon that mysqld accepts no connections.
        login_every = self_check.TEST_EVERY if tests else self_check.LOGIN_EVERY
        tests[name] = ConnectTest(host, lambda: settings.peer_login, clock, target, login_every)
    if settings.health_port:
        tests["health"] = functools.partial(
            health_service.probe, settings.health_address, settings.health_port, timeout
        )
    local = _opener(settings, timeout, heartbeat.SETTINGS)
    return loop.Routing(
        write_port=PortLease(write_port.Nftables(port, settings.timing.suspension), settings.timing, time.time, log)
        if port
        else None,
        hook=HookRunner(settings.hook, clock, log) if settings.hook else None,
        replica=ReplicaMonitor(local_state, local, clock, housekeeping.fitness, settings.run_directory)
        if settings.health_port
        else None,
        self_check=self_check.SelfCheck(
            local_state,
            local,
            clock,
            tests,
            settings.timing.commit_margin,
            other_problems,
            housekeeping.warns,
        ),
    )


def release(settings: config.Config) -> None:
    """Close the write port, remove the VIPs and end flow control, for a keeper that was killed. Try every step."""
    errors = []
    steps: list[Callable[[], None]] = [functools.partial(_remove_vip, vip) for vip in settings.addresses]
    if settings.write_port is not None:
        port = write_port.Nftables(settings.write_port)
        steps = [port.close, *steps, port.reset_connections]
    steps += [write_port.remove_rules, hold_rules.remove]
    if handover.pass_on(settings.run_directory):
        steps = []
    # systemd sets this after a keeper has ended. The clean-up at boot must keep the contact from before the boot.
    if "SERVICE_RESULT" in os.environ:
        steps.append(functools.partial(checkpoint.end_watch, relay_log_report.DIRECTORY))
    for step in steps:
        try:
            step()
        except HaError as error:
            errors.append(error)
    try:
        directory, local = settings.run_directory, _opener(settings, 2.0, heartbeat.SETTINGS)
        flow_control.release(directory, local)
        Override(COMPRESSION, directory).restore(local)
    except HaError as error:
        log(WARNING, f"cannot end flow control; the next start of mysqld or the keeper does: {error.message}")
    if errors:
        raise combine_errors(errors)


def _remove_vip(vip: Vip) -> None:
    # The interface of a routed VIP does not exist before the keeper's first start.
    if any(link.name == vip.interface for link in address.links()) and address.absent(vip):
        log(WARNING, f"{vip} removed from {vip.interface}: no keeper holds it")
    else:
        address.end_connections(vip)


def _connect_to_peer(settings: config.Config, member: Member, least: float = 1.0) -> Session:
    # A slower answer would be too old to renew the lease. A login takes several, and must be retried before long.
    within = min(max(settings.timing.lease - settings.timing.heartbeat_interval, least), 5.0)
    return Session.connect(
        member.name, member.host, member.port, settings.peer_login, within=within, settings=replica_poller.SETTINGS
    )


def _start_polling_peers(
    settings: config.Config,
    quorum: replica_poller.QuorumState,
    local_state: heartbeat.LocalState,
    guard: AcknowledgerGuard,
    awaits_rebuild: Callable[[], bool],
) -> None:
    connect = functools.partial(_connect_to_peer, settings)
    distant = functools.partial(connect, least=fencing.LOGIN_WITHIN)
    opener = _opener(settings, settings.statement_deadline, heartbeat.SETTINGS)
    replica_poller.LocalReader(quorum, opener, connect, clock, guard).start()
    MissedFailover(local_state, opener, distant, clock, functools.partial(log, WARNING)).start()
    RebuildTrigger(local_state, opener, distant, awaits_rebuild, clock, functools.partial(log, WARNING)).start()
    TermWatch(local_state, opener, distant, clock, relay_log_report.DIRECTORY).start()
    FailedApplier(local_state, opener, clock, functools.partial(log, WARNING)).start()
    limits = flow_control.Settings(settings.max_failover_lag, settings.timing, settings.run_directory)
    inform = functools.partial(log, INFO)
    ResentTransaction(local_state, opener, distant, clock, settings.run_directory, inform).start()
    FreedSpace(local_state, opener, clock, inform).start()
    LostAcknowledgement(local_state, quorum, opener, clock, settings.timing, inform).start()
    flow_control.FlowControl(limits, local_state, opener, quorum, Poller(connect), clock, inform).start()


def _start_fencing(settings: config.Config, fencing_state: fencing.FencingState) -> None:
    deadline = settings.statement_deadline
    opener = _opener(settings, deadline, fencing.SETTINGS)
    restart = Restart(settings.restart_unit, functools.partial(log, WARNING))
    fencing.Fencer(fencing_state, opener, clock, settings.spared, deadline=deadline, restart=restart).start()
    fencing.PeerPoller(fencing_state, lambda: settings.peer_login, clock, deadline=deadline).start()


def _opener(settings: config.Config, within: float, variables: Mapping[str, Any]) -> heartbeat.Open:
    name = settings.host or settings.account.unix_socket
    return heartbeat.opener(name, settings.host, settings.port, lambda: settings.login, within, variables)


def main(arguments: Optional[Sequence[str]] = None) -> int:
    parser = argument_parser(
        "keeper", "Keep the lease, the VIPs and the write port with the MySQL primary.", config_path=config.PATH
    )
    action = parser.add_mutually_exclusive_group()
    action.add_argument("--check", action="store_true", help=CHECK_HELP)
    action.add_argument("--release", action="store_true", help="remove the VIPs, close the write port, and exit")
    options = parser.parse_args(arguments)
    try:
        settings = config.load(options.config)
        if options.release:
            release(settings)
        elif not options.check:
            run(settings, options.config)
    except HaError as error:
        log(ERROR, str(error))
        return exit_code(error)
    return 0


if __name__ == "__main__":
    raise SystemExit(main())
