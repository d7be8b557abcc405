# SPDX-License-Identifier: GPL-3.0-or-later
"""Injects a fault on this host, or heals it.

Usage: ``fault.py --config FILE``, as root on the database host. Input, a JSON object:

    fault                   mysqld_kill, mysqld_kill_no_restart, mysqld_hang, semi_sync_off, mysqld_stop
    action                  inject or heal
    unit                    the systemd unit of mysqld
    socket                  mysqld's socket, for semi_sync_off; root logs in through it

Output: one JSON object, {"fault", "action", "at", "pid"}; ``at`` in wall-clock seconds, taken just before the fault.

    mysqld_kill             SIGKILL; systemd restarts mysqld according to its restart policy
    mysqld_kill_no_restart  SIGKILL, with systemd's automatic restart disabled until the fault is healed
    mysqld_hang             SIGSTOP: connections stay open but get no response. Healed by SIGKILL and a start, because
                            a demoted primary that resumed with commits still waiting could not be fenced by SQL
    semi_sync_off           the primary stops waiting for acknowledgements, so zero loss can no longer be proven
    mysqld_stop             a clean stop through systemd, with the guarded stop path

Each fault is verified after injection. Exit status: 0 done; 1 it had no effect or failed; 2 invalid input.
"""

from __future__ import annotations

import argparse
import json
import os
import signal
import subprocess
import sys
import time
from pathlib import Path
from typing import Any, Callable

DROP_IN = "/run/systemd/system/{unit}.service.d/zz-lossless-drill-no-restart.conf"
"""systemd applies drop-ins in the order of their names, and this one must override the server role's lossless.conf."""
DEADLINE = 120.0


class FaultFailed(Exception):
    """Injecting or healing the fault had no effect."""


def systemctl(*arguments: str) -> str:
    """Run systemctl and return its stripped output."""
    result = subprocess.run(["systemctl", *arguments], capture_output=True, text=True, check=False, timeout=DEADLINE)
    if result.returncode:
        raise FaultFailed(f"systemctl {' '.join(arguments)}: {result.stderr.strip() or result.returncode}")
    return result.stdout.strip()


def main_pid(unit: str) -> int:
    """Return mysqld's process id, or 0 if it is not running."""
    return int(systemctl("show", "--property=MainPID", "--value", unit) or 0)


def alive(pid: int) -> bool:
    """Return whether the process exists and is not a zombie."""
    try:
        stat = Path(f"/proc/{pid}/stat").read_text(encoding="ascii", errors="replace")
    except (FileNotFoundError, ProcessLookupError):
        return False
    return stat.rpartition(")")[2].split()[0] not in ("Z", "X")


def stopped(pid: int) -> bool:
    stat = Path(f"/proc/{pid}/stat").read_text(encoding="ascii", errors="replace")
    return stat.rpartition(")")[2].split()[0] == "T"


def until(condition: Callable[[], bool], what: str) -> None:
    """Wait for a condition.

    :raises FaultFailed: if it is not met within the deadline.
    """
    ends = time.monotonic() + DEADLINE
    while not condition():
        if time.monotonic() > ends:
            raise FaultFailed(f"timed out after {DEADLINE:g} s waiting for {what}")
        time.sleep(0.02)


def running_pid(unit: str) -> int:
    pid = main_pid(unit)
    if not pid:
        raise FaultFailed(f"{unit} is not running")
    return pid


def kill(unit: str, restart: bool) -> dict[str, float]:
    pid = running_pid(unit)
    if not restart:
        path = Path(DROP_IN.format(unit=unit))
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text("[Service]\nRestart=no\n", encoding="ascii")
        systemctl("daemon-reload")
        if systemctl("show", "--property=Restart", "--value", unit) != "no":
            raise FaultFailed(f"another drop-in of {unit} overrides Restart=no, so mysqld would not stay down")
    at = time.time()
    os.kill(pid, signal.SIGKILL)
    until(lambda: not alive(pid), f"process {pid} to end")
    return {"at": at, "pid": pid}


def start_again(unit: str) -> dict[str, float]:
    path = Path(DROP_IN.format(unit=unit))
    if path.exists():
        path.unlink()
        systemctl("daemon-reload")
    at = time.time()
    systemctl("reset-failed", unit)
    systemctl("start", unit)
    return {"at": at, "pid": running_pid(unit)}


def hang(unit: str) -> dict[str, float]:
    pid = running_pid(unit)
    at = time.time()
    os.kill(pid, signal.SIGSTOP)
    until(lambda: stopped(pid), "mysqld to be stopped")
    return {"at": at, "pid": pid}


def end_hang(unit: str) -> dict[str, float]:
    kill(unit, restart=False)
    return start_again(unit)


def semi_sync(socket: str, on: bool) -> dict[str, float]:
    """Disable source-side semi-sync. Healing changes nothing: the replication role re-enables and verifies it."""
    import pymysql

    try:
        connection = pymysql.connect(unix_socket=socket, user="root", connect_timeout=5, read_timeout=5)
    except pymysql.err.OperationalError as error:
        if error.args[0] not in (1045, 1698):
            raise
        # The root account has a password on this server.
        connection = pymysql.connect(unix_socket=socket, user="lossless_local", connect_timeout=5, read_timeout=5)
    try:
        with connection.cursor() as cursor:
            at = time.time()
            if not on:
                # The legacy plugins use the old variable names.
                cursor.execute(
                    "SHOW GLOBAL VARIABLES WHERE Variable_name RLIKE '^rpl_semi_sync_(source|master)_enabled$'"
                )
                name, _value = cursor.fetchone() or ("rpl_semi_sync_source_enabled", "")
                cursor.execute(f"SET GLOBAL {name} = OFF")
                cursor.execute(f"SELECT @@GLOBAL.{name}")
                row = cursor.fetchone()
                if row is None or row[0]:
                    raise FaultFailed("semi-sync is still on")
    finally:
        connection.close()
    return {"at": at, "pid": 0}


def stop(unit: str) -> dict[str, float]:
    pid = running_pid(unit)
    at = time.time()
    systemctl("stop", unit)
    until(lambda: not alive(pid), f"process {pid} to end")
    return {"at": at, "pid": pid}


Action = Callable[[dict[str, Any]], dict[str, float]]

# Fault name -> (inject, heal).
FAULTS: dict[str, tuple[Action, Action]] = {
    "mysqld_kill": (lambda c: kill(c["unit"], True), lambda c: start_again(c["unit"])),
    "mysqld_kill_no_restart": (lambda c: kill(c["unit"], False), lambda c: start_again(c["unit"])),
    "mysqld_hang": (lambda c: hang(c["unit"]), lambda c: end_hang(c["unit"])),
    "semi_sync_off": (lambda c: semi_sync(c["socket"], False), lambda c: semi_sync(c["socket"], True)),
    "mysqld_stop": (lambda c: stop(c["unit"]), lambda c: start_again(c["unit"])),
}


def main() -> int:
    parser = argparse.ArgumentParser(description="Inject a fault on this host, or heal it.")
    parser.add_argument("--config", required=True)
    try:
        config = json.loads(Path(parser.parse_args().config).read_text(encoding="utf-8"))
        inject, heal = FAULTS[config["fault"]]
        action = {"inject": inject, "heal": heal}[config["action"]]
    except (OSError, ValueError, KeyError) as error:
        print(f"invalid configuration: {error!r}", file=sys.stderr)
        return 2
    try:
        result = action(config)
    except (FaultFailed, OSError) as error:
        print(str(error), file=sys.stderr)
        return 1
    print(json.dumps({"fault": config["fault"], "action": config["action"], **result}))
    return 0


if __name__ == "__main__":
    sys.exit(main())
