"""mysqld faults: killed, stopped or hung."""

from __future__ import annotations

from lab.errors import LabError
from lab.faults import units
from lab.faults.target import Target

UNIT = "mysql.service"
DROP_INS = f"/run/systemd/system/{UNIT}.d"
NO_RESTART = f"{DROP_INS}/zz-lab-no-restart.conf"
STOPPED_MARK = "/run/lab-mysqld-stopped"


def mysqld_kill(target: Target) -> None:
    if units.show(target, UNIT, "Restart") == "no":
        raise LabError(f"{UNIT} on {target.host} has Restart=no: use mysqld_kill_no_restart, or heal first")
    _kill(target)


def mysqld_kill_no_restart(target: Target) -> None:
    running_pid(target)
    units.write(target, NO_RESTART, "[Service]\nRestart=no\n")
    restart = units.show(target, UNIT, "Restart")
    if restart != "no":
        raise LabError(f"{UNIT} on {target.host} still has Restart={restart}; check for a drop-in after {NO_RESTART}")
    _kill(target)


def _kill(target: Target) -> None:
    units.signal_and_wait(target, UNIT, running_pid(target), "KILL")


def heal_mysqld(target: Target) -> None:
    """Start mysqld if it is down after a kill. Leave any other server as it is."""
    if not target.running:
        return
    restart_was_disabled = units.remove(target, NO_RESTART)
    if restart_was_disabled or target.run("systemctl", "is-failed", UNIT, check=False) == "failed":
        target.run("systemctl", "reset-failed", UNIT, check=False)
        target.run("systemctl", "start", UNIT)


def mysqld_stop(target: Target) -> None:
    pid = running_pid(target)
    target.run("sh", "-c", f"touch {STOPPED_MARK} && systemctl stop {UNIT}")
    if units.process_state(target, pid) not in units.ENDED:
        raise LabError(f"mysqld on {target.host} still runs after systemctl stop; read: journalctl -u {UNIT}")


def heal_mysqld_stop(target: Target) -> None:
    if not target.running:
        return
    if target.run("sh", "-c", f"rm {STOPPED_MARK} 2>/dev/null && echo stopped", check=False) == "stopped":
        target.run("systemctl", "reset-failed", UNIT, check=False)
        target.run("systemctl", "start", UNIT)


def hang(target: Target) -> None:
    units.signal_and_wait(target, UNIT, running_pid(target), "STOP")


def heal_hang(target: Target) -> None:
    if target.running:
        units.resume(target, UNIT)


def running_pid(target: Target) -> int:
    pid = main_pid(target)
    if not pid:
        raise LabError(f"mysqld is not running on {target.host}; start it first (see: make lab-status)")
    return pid


def main_pid(target: Target) -> int:
    return units.main_pid(target, UNIT)
