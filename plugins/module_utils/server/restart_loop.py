# SPDX-License-Identifier: BSD-2-Clause
"""Tell whoever waits for mysqld that it fails at every start, and why.

Its unit runs this program whenever mysqld has ended. After several failures in a row, the program answers on mysqld's
admin port and socket for a few seconds, with an error in place of the greeting, before systemd tries again. So a
module on another host can tell a restart loop from a long crash recovery.
"""

from __future__ import annotations

import argparse
import contextlib
import os
import re
import select
import socket
import struct
import sys
import time
from typing import Mapping, Optional, Sequence

from ..errors import HaError
from ..mysql_errors import ER
from ..programs import commands
from . import option_files
from .state import IN_RESTART_LOOP

MARK = IN_RESTART_LOOP
_FAILURES, _WINDOW, _ANSWER_FOR = 3, 600.0, 3.0
_SERVER_LOST = ER.SERVER_LOST
"""Clients take this error for a server that is down, as a failover must."""
_TAIL, _LONGEST, _FRESH = 1 << 16, 240, 30.0
_USUAL = ("Aborting", "' already exists.")
_FATAL = re.compile(r"(?:\[ERROR\]|mysqld got signal|mysqld: File) .*")
_VALUE = re.compile(r"(?<=[\w-]=)[^']*(?=')")


def check(error: HaError) -> None:
    """End a wait for a server, given the error of a connection attempt.

    :raises HaError: ``mysqld_restart_loop``.
    """
    if MARK in error.message:
        next_step = "Fix that error on its host, and run again. systemd keeps trying to start mysqld."
        raise HaError("mysqld_restart_loop", error.message, evidence=error.evidence, next_step=next_step) from error


def fatal_lines(log: str) -> str:
    """Return the first and last error of the last start in an error log, without the values of options. Pure."""
    found = _FATAL.findall(log.rpartition(" starting as process ")[2])
    lines = [each[:_LONGEST] for each in (_VALUE.sub("...", line) for line in found) if not each.endswith(_USUAL)]
    return " ".join(dict.fromkeys(lines[:1] + lines[-1:]))


def _read_cause(options: Mapping[str, str], ended: Mapping[str, str]) -> str:
    # Without a log file, or before it is opened, mysqld writes to the journal.
    with contextlib.suppress(OSError), open(option_files.error_log_path(options), "rb") as file:
        found = os.fstat(file.fileno())
        file.seek(max(found.st_size - _TAIL, 0))
        if time.time() - found.st_mtime < _FRESH and (lines := fatal_lines(file.read().decode(errors="replace"))):
            return lines
    command = ["journalctl", "--output=cat", "--lines=200", f"_SYSTEMD_INVOCATION_ID={ended.get('INVOCATION_ID')}"]
    journal = commands.run(command, timeout=10).stdout
    last = journal.strip().rpartition("\n")[2]
    return fatal_lines(journal) or f"{ended['SERVICE_RESULT']} {ended.get('EXIT_STATUS', '')}: {last}"


def has_failed(ended: Mapping[str, str]) -> bool:
    """Judge by systemd's variables. Status 16 is mysqld's own request for a restart, and SIGKILL someone else's."""
    result = ended.get("SERVICE_RESULT", "success")
    return result == "oom-kill" or (result != "success" and ended.get("EXIT_STATUS") not in ("16", "KILL"))


def _recorded(path: str) -> list[str]:
    return option_files.read(path).splitlines() if os.path.exists(path) else []


def record(path: str, cause: str, now: float) -> int:
    """Add a failure to the file, and return the number of recent ones."""
    recent = [line for line in _recorded(path) if now - float(line.split()[0]) < _WINDOW]
    lines = [*recent[-_FAILURES:], f"{now:.0f} {' '.join(cause.split())}"]
    with open(path, "w", encoding="utf-8") as file:
        file.write("\n".join(lines) + "\n")
    return len(lines)


def answer(options: Mapping[str, str], cause: str, seconds: float) -> None:
    answer_with(options, f"{MARK}: {cause[: 2 * _LONGEST]}", seconds)


def answer_with(options: Mapping[str, str], message: str, seconds: float) -> None:
    """Send an error to each client. An address that is missing or in use is left out, and may be the cause."""
    payload = struct.pack("<BH", 0xFF, _SERVER_LOST) + f"#HY000{message}".encode()
    with contextlib.ExitStack() as stack:
        listeners = []
        with contextlib.suppress(OSError, KeyError):
            family, *_rest, address = min(socket.getaddrinfo(options["admin_address"], int(options["admin_port"])))
            listeners.append(stack.enter_context(socket.create_server(address, family=family)))
        with contextlib.suppress(OSError, KeyError), socket.socket(socket.AF_UNIX) as probe:
            if probe.connect_ex(options["socket"]) and os.path.exists(options["socket"]):
                os.unlink(options["socket"])
            listeners.append(stack.enter_context(socket.create_server(options["socket"], family=socket.AF_UNIX)))
            stack.callback(os.unlink, options["socket"])
        ends = time.monotonic() + seconds
        while (left := ends - time.monotonic()) > 0:
            for listener in select.select(listeners, [], [], left)[0]:
                listener.setblocking(False)
                with contextlib.suppress(OSError), listener.accept()[0] as client:
                    client.sendall(struct.pack("<I", len(payload)) + payload)


def main(arguments: Optional[Sequence[str]] = None) -> int:
    parser = argparse.ArgumentParser(description="Record why mysqld has ended, or with --show print that.")
    parser.add_argument("--option-file", default="/etc/mysql/my.cnf")
    parser.add_argument("--state", default="/run/lossless-mysql-ha-failed-starts")
    parser.add_argument("--show", action="store_true")
    args = parser.parse_args(arguments)
    if args.show:
        sys.stdout.write("".join(_recorded(args.state)[-1:]).partition(" ")[2])
    elif has_failed(os.environ):
        options = option_files.read_server_options(args.option_file)
        cause = _read_cause(options, os.environ)
        if record(args.state, cause, time.monotonic()) >= _FAILURES:
            answer(options, cause, _ANSWER_FOR)
    else:
        with contextlib.suppress(FileNotFoundError):
            os.unlink(args.state)
    return 0


if __name__ == "__main__":
    raise SystemExit(main())
