# SPDX-License-Identifier: BSD-2-Clause
"""``mysql-ha``, the manager's CLI. It queries the manager and prints the response; it decides no action."""

from __future__ import annotations

import argparse
import contextlib
import getpass
import json
import os
import re
import sys
import threading
import time
from typing import Any, Callable, Mapping, Optional, Sequence, TextIO

from ...coerce import mapping, real, sequence, utc
from ...errors import HaError
from ...units import parse_duration
from .. import readiness
from ..layout import plan_cluster
from . import backup_status, client, formatting, lag_status, request_table, severity, terminal

DONE, ATTENTION, USAGE, NO_ANSWER = 0, 1, 2, 3
SWITCHOVER_TIMEOUT_S = 600.0
PROGRESS_EVERY_S = 2.0
_SLOW_COMMANDS = ("switchover", "failover", "member")
_USAGE_CODES = ("url_invalid", "token_unreadable", "token_not_private", "ca_unreadable", "request_invalid")

_EPILOG = """\
exit codes:
  0  success; status: every cluster is OK (healthy, paused or in maintenance); backups: no action needed
  1  status, backups: a cluster needs attention (WARNING or CRITICAL); other commands: refused or failed
  2  usage error
  3  the manager is unreachable
"""


_MEMBER_HELP = """\
operations:
  take-out    take out of service: no longer a semi-sync replica or failover candidate; may be unreachable
  bring-back  return to service: replicate, catch up, register, then enable semi-sync, in this order
  repoint     replicate from the primary again, keeping all transactions already received
  start       start the receiver and applier of a replica whose source is the primary
  stop        stop both; a semi-sync replica that commits depend on must be taken out first

No operation skips a transaction.
"""


def _duration(text: str) -> float:
    """Convert ``90``, ``90s``, ``15m``, ``2h`` or ``1d`` to seconds."""
    seconds = parse_duration(text)
    if not seconds or seconds >= 10**6 * 86400:
        raise argparse.ArgumentTypeError(f"{text!r}: expected a duration such as 30s, 15m, 2h or 1d")
    return seconds


def _positive(text: str) -> int:
    if not re.fullmatch("[0-9]{1,4}", text) or not 0 < int(text) <= 1000:
        raise argparse.ArgumentTypeError(f"{text!r}: expected a number from 1 to 1000")
    return int(text)


def _seconds(text: str) -> float:
    seconds = parse_duration(text)
    if not seconds or seconds >= 100_000:
        raise argparse.ArgumentTypeError(f"{text!r}: expected a number of seconds greater than 0")
    return seconds


def parser() -> argparse.ArgumentParser:
    common = _common_options()
    root = argparse.ArgumentParser(
        prog="mysql-ha",
        description="Show the status and failover history of MySQL clusters, and control the failover manager.",
        epilog=_EPILOG,
        formatter_class=argparse.RawDescriptionHelpFormatter,
        parents=[common],
    )
    commands = root.add_subparsers(dest="command", required=True, metavar="COMMAND")

    def add(name: str, about: str) -> argparse.ArgumentParser:
        return commands.add_parser(
            name,
            help=about,
            description=about,
            epilog=_EPILOG,
            formatter_class=argparse.RawDescriptionHelpFormatter,
            parents=[common],
        )

    command = add("status", "show the status of all clusters, or of one")
    command.add_argument("cluster", nargs="?", metavar="CLUSTER")
    add("clusters", "list the clusters, one per line, most severe first")
    command = add("history", "list failovers, switchovers and member operations, newest first")
    command.add_argument("cluster", nargs="?", metavar="CLUSTER")
    command.add_argument("--limit", type=_positive, default=20, metavar="N", help="show at most N entries (default 20)")
    command = add("pause", "pause automatic failover")
    _add_cluster_selector(command)
    command.add_argument("--reason", required=True, metavar="TEXT", help="the reason, shown in the status")
    command.add_argument(
        "--for",
        dest="for_s",
        type=_duration,
        metavar="2h",
        help="resume automatically after this time (30s, 15m, 2h, 1d)",
    )
    _by(command)
    command = add("resume", "resume automatic failover")
    _add_cluster_selector(command)
    _by(command)
    command = add("ack", "acknowledge a recovery (an automatic failover), which ends its cooldown")
    command.add_argument("id", metavar="ID")
    _by(command)
    switchover = add("switchover", "switch a healthy cluster to a new primary and wait for completion")
    switchover.add_argument(
        "--long-writers",
        choices=severity.LONG_WRITERS,
        help="what to do about long write transactions (default: refuse)",
    )
    failover = add("failover", "replace the primary, even if it is running, with the zero-loss proof")
    failover.add_argument("--force", action="store_true", help="do not ask before replacing a primary that commits")
    for command in (switchover, failover):
        command.add_argument("cluster", metavar="CLUSTER")
        command.add_argument(
            "--to", default="auto", metavar="MEMBER", help="the new primary (default: the best candidate)"
        )
        _by(command)
    command = add("member", "take a member out of service, bring it back, or repoint, start or stop its replication")
    command.epilog = f"{_MEMBER_HELP}\n{_EPILOG}"
    command.add_argument(
        "operation", choices=severity.OPERATIONS, metavar="OPERATION", help=", ".join(severity.OPERATIONS)
    )
    command.add_argument("cluster", metavar="CLUSTER")
    command.add_argument("member", metavar="MEMBER")
    command.add_argument(
        "--reason", default="", metavar="TEXT", help="the reason, shown until the member is brought back"
    )
    _by(command)
    command = add("backups", "show the point-in-time recovery (PITR) window, full backups and restore verifications")
    command.add_argument("cluster", nargs="?", metavar="CLUSTER")
    command = add("explain", "show what the manager would do if the primary failed now (failover dry run)")
    command.add_argument("cluster", metavar="CLUSTER")
    command = add("layout", "show which losses of a host, zone or city the cluster survives, and what a commit costs")
    command.add_argument("cluster", metavar="CLUSTER")
    command.add_argument("--k", type=_positive, metavar="N", help="plan for this k (default: the cluster's)")
    command = add("check-config", "validate a configuration file")
    command.add_argument("file", nargs="?", metavar="FILE")
    return root


def _common_options() -> argparse.ArgumentParser:
    """Build the options that are valid before and after the command. They have no defaults, so neither position resets
    the other.
    """
    to = argparse.ArgumentParser(add_help=False, argument_default=argparse.SUPPRESS)
    to.add_argument("--json", action="store_true", help="print the manager's response as JSON")
    to.add_argument("--socket", metavar="PATH", help=f"the manager's socket (default {client.SOCKET})")
    to.add_argument("--url", metavar="URL", help="connect over HTTP(S) instead of the socket")
    to.add_argument("--token-file", metavar="FILE", help="file with the token that authorizes changes over --url")
    to.add_argument("--ca-file", metavar="FILE", help="the CA that verifies an https URL (default: the system's)")
    to.add_argument("--timeout", type=_seconds, metavar="S", help="seconds to wait for the response")
    return to


def _add_cluster_selector(to: argparse.ArgumentParser) -> None:
    which = to.add_mutually_exclusive_group(required=True)
    which.add_argument("cluster", nargs="?", metavar="CLUSTER")
    which.add_argument("--all", action="store_true", help="every cluster of this manager")


def _by(to: argparse.ArgumentParser) -> None:
    to.add_argument("--by", metavar="NAME", help="the operator's name, for the history (default: the login user)")


class Environment:
    """A command's streams, environment and clock, injectable so that tests need no terminal."""

    def __init__(
        self,
        out: Optional[TextIO] = None,
        err: Optional[TextIO] = None,
        environ: Optional[Mapping[str, str]] = None,
        clock: Callable[[], float] = time.time,
        answers: Optional[TextIO] = None,
    ) -> None:
        self.answers = answers or sys.stdin
        self.out = out or sys.stdout
        self.err = err or sys.stderr
        self.environ = os.environ if environ is None else environ
        self.clock = clock

    def pen(self, stream: TextIO) -> terminal.Styler:
        return terminal.Styler(colour=stream.isatty() and not self.environ.get("NO_COLOR"))

    def user(self) -> str:
        """Return the operator's login name: under sudo, the invoking user instead of root."""
        return self.environ.get("SUDO_USER") or self.environ.get("LOGNAME") or self.environ.get("USER") or _account()


def _account() -> str:
    try:
        return getpass.getuser()
    except (KeyError, OSError):
        return f"uid {os.getuid()}"


Answer = tuple[Any, str, int]
"""The manager's response, its text for the terminal, and the exit code."""


class Commands:
    """One method for each command: it calls the manager and formats the response."""

    def __init__(self, options: argparse.Namespace, manager: client.Client, world: Environment) -> None:
        self._options = options
        self._manager = manager
        self._pen = world.pen(world.out)
        self._world = world

    def status(self) -> Answer:
        name = self._options.cluster
        if name:
            found = self._manager.get("api", "clusters", name)
            return found, terminal.cluster(found, self._pen), ATTENTION if found["needs_attention"] else DONE
        response = self._manager.get("api", "status")
        now = real(mapping(response.get("manager")).get("now")) or self._world.clock()
        attention = any(row.assessment.needs_attention for row in severity.rows(response, now)) or bool(
            severity.manager_problem(response, now)
        )
        return response, terminal.status(response, self._pen), ATTENTION if attention else DONE

    def clusters(self) -> Answer:
        response = self._manager.get("api", "clusters")
        return response, terminal.clusters(response["clusters"], self._world.clock(), self._pen), DONE

    def history(self) -> Answer:
        query = {"cluster": self._options.cluster or "", "limit": str(self._options.limit)}
        response = self._manager.get("api", "recoveries", query=query)
        requests = request_table.format_requests(response.get("requests", ()))
        return response, terminal.history(response["recoveries"], self._pen) + requests, DONE

    def pause(self) -> Answer:
        for_s = self._options.for_s
        until = None if for_s is None else self._world.clock() + for_s
        response = self._change("pause", {"reason": self._options.reason, "until": until})
        end = "until it is resumed" if until is None else f"until {utc(until)}"
        return response, f"{self._target_name()}: automatic failover is paused {end}.\n", DONE

    def resume(self) -> Answer:
        response = self._change("resume", {})
        return response, f"{self._target_name()}: automatic failover is resumed.\n", DONE

    def ack(self) -> Answer:
        identity = self._options.id
        response = self._manager.post("api", "recoveries", identity, "ack", body={"by": self._by()})
        return response, f"{terminal.clean(identity)}: acknowledged by {terminal.clean(self._by())}.\n", DONE

    def switchover(self) -> Answer:
        choice = self._options.long_writers
        return self._move_primary("switchover", **({"long_writers": choice} if choice else {}))

    def failover(self) -> Answer:
        if not self._options.force and self._world.answers and self._world.answers.isatty():
            self._confirm_failover()
        return self._move_primary("failover")

    def _confirm_failover(self) -> None:
        """Ask before a primary that commits is replaced.

        :raises HaError: ``not_confirmed``.
        """
        found, world = self._manager.get("api", "clusters", self._options.cluster), self._world
        if severity.writes(found) not in (readiness.OPEN, readiness.UNSAFE):
            return
        primary = terminal.clean(found.get("primary"))
        world.err.write(f"{primary} is committing. A failover disconnects its clients, and restarts it. Go on? [y/N] ")
        world.err.flush()
        if world.answers.readline().strip().lower() not in ("y", "yes"):
            next_step = "To move a healthy primary, run mysql-ha switchover."
            raise HaError("not_confirmed", f"{primary} stays the primary", next_step=next_step)

    def _move_primary(self, how: str, **more: str) -> Answer:
        ended = threading.Event()
        if not getattr(self._options, "json", False):
            threading.Thread(target=self._print_progress, args=(ended,), daemon=True).start()
        try:
            response = self._change(how, {"to": self._options.to, **more})
        finally:
            ended.set()
        done = response.get("outcome") == "promoted"
        return response, terminal.recovery(response, self._pen), DONE if done else ATTENTION

    def _print_progress(self, ended: threading.Event) -> None:
        while not ended.wait(PROGRESS_EVERY_S):
            with contextlib.suppress(HaError):
                line = lag_status.catch_up_progress(self._manager.get("api", "clusters", self._options.cluster))
                if line and not ended.is_set():
                    self._world.err.write(f"{terminal.clean(line)}\n")

    def member(self) -> Answer:
        chosen = self._options
        response = self._manager.post(
            *("api", "clusters", chosen.cluster, "members", chosen.member, chosen.operation),
            body={"by": self._by(), "reason": chosen.reason},
        )
        return response, terminal.member_operation(response, self._pen), DONE

    def backups(self) -> Answer:
        name = self._options.cluster
        response = self._manager.get("api", "backups", *([name] if name else []))
        clusters = {str(key): {"backups": value} for key, value in mapping(response.get("clusters")).items()}
        now = real(response.get("now")) or self._world.clock()
        assessments = [backup_status.assess_backups(cluster, now) for cluster in clusters.values()]
        attention = any(backup is not None and backup.attention for backup in assessments)
        text = terminal.backups(clusters, now, self._pen, in_full=bool(name) or len(clusters) == 1)
        return response, text, ATTENTION if attention else DONE

    def explain(self) -> Answer:
        response = self._manager.get("api", "explain", self._options.cluster)
        return response, terminal.explained(response, self._pen), DONE

    def layout(self) -> Answer:
        name = self._options.cluster
        plan = plan_cluster(name, self._manager.get("api", "clusters", name), self._options.k)
        return plan, "".join(f"{terminal.clean(line) if line else ''}\n" for line in plan["summary"]), DONE

    def _change(self, what: str, fields: Mapping[str, Any]) -> Any:
        where = ("clusters", self._options.cluster) if self._options.cluster else ()
        body = {"by": self._by(), **{key: value for key, value in fields.items() if value is not None}}
        return self._manager.post("api", *where, what, body=body)

    def _by(self) -> str:
        return str(self._options.by or self._world.user())

    def _target_name(self) -> str:
        return terminal.clean(self._options.cluster or "all clusters")


def _check_config(path: Optional[str]) -> Answer:
    """Validate a configuration file without a manager. Only this command imports ``config`` and its dependencies."""
    from .. import config

    found = config.load(path or config.PATH)
    response = {"path": path or config.PATH, "valid": True, "clusters": [entry.name for entry in found.clusters]}
    return response, f"{response['path']}: valid, {formatting.counted(len(found.clusters), 'cluster')}.\n", DONE


def _manager(options: argparse.Namespace) -> client.Client:
    slow = options.command in _SLOW_COMMANDS
    token_file = getattr(options, "token_file", "")
    return client.Client(
        socket_path=getattr(options, "socket", client.SOCKET),
        url=getattr(options, "url", ""),
        token=client.read_token(token_file) if token_file else "",
        timeout=getattr(options, "timeout", SWITCHOVER_TIMEOUT_S if slow else 10.0),
        ca_file=getattr(options, "ca_file", ""),
    )


def run(options: argparse.Namespace, world: Environment) -> tuple[TextIO, str, int]:
    """Run the command and return the output stream, the text and the exit code."""
    as_json = getattr(options, "json", False)
    try:
        if options.command == "check-config":
            response, text, code = _check_config(options.file)
        else:
            response, text, code = getattr(Commands(options, _manager(options), world), options.command)()
    except HaError as error:
        code = NO_ANSWER if error.code == "manager_unreachable" else USAGE if error.code in _USAGE_CODES else ATTENTION
        if as_json:
            return world.out, _as_json(error.as_result()), code
        reasons = sequence(error.evidence.get("reasons"))
        pen = world.pen(world.err)
        return world.err, terminal.error(error.code, error.message, reasons, error.next_step, pen), code
    return world.out, _as_json(response) if as_json else text, code


def _as_json(value: Any) -> str:
    return json.dumps(value, indent=2) + "\n"


def main(arguments: Optional[Sequence[str]] = None, world: Optional[Environment] = None) -> int:
    options = parser().parse_args(arguments)
    stream, text, code = run(options, world or Environment())
    try:
        stream.write(text)
        stream.flush()
    except BrokenPipeError:
        # The reader (head, a pager) closed the pipe. Without this, Python's flush at exit reports the error again.
        os.dup2(os.open(os.devnull, os.O_WRONLY), stream.fileno())
    return code


if __name__ == "__main__":
    raise SystemExit(main())
