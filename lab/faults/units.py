"""systemd units on a host: their files, their properties, and signals to their main process."""

from __future__ import annotations

from lab.faults.target import EFFECT_SECONDS, Target
from lab.process import wait_until

ENDED = ("", "Z")
_STATES_AFTER = {"KILL": ENDED, "STOP": ("T",)}


def write(target: Target, path: str, text: str) -> None:
    """Write a unit or a drop-in, and let systemd read it."""
    script = 'mkdir -p "${1%/*}" && printf %s "$2" >"$1" && systemctl daemon-reload'
    target.run("sh", "-c", script, "sh", path, text)


def remove(target: Target, path: str) -> bool:
    """Undo ``write``; return whether the file existed."""
    script = 'if [ -e "$1" ]; then rm "$1" && systemctl daemon-reload && echo removed; fi'
    return target.run("sh", "-c", script, "sh", path).endswith("removed")


def signal_and_wait(target: Target, unit: str, pid: int, name: str) -> None:
    """Send KILL or STOP to the main process, and wait until it has taken effect."""
    _signal(target, unit, name)
    wait_until(
        lambda: process_state(target, pid) in _STATES_AFTER[name],
        deadline=EFFECT_SECONDS,
        what=f"SIG{name} to {unit} on {target.host} taking effect",
        hint=f"python -m lab exec {target.host} -- systemctl status {unit}",
        every=0.05,
    )


def resume(target: Target, unit: str) -> None:
    """Continue the main process, if it is stopped."""
    pid = main_pid(target, unit)
    if pid and process_state(target, pid) == "T":
        _signal(target, unit, "CONT")


def _signal(target: Target, unit: str, name: str) -> None:
    target.run("systemctl", "kill", "--kill-who=main", f"--signal={name}", unit)


def main_pid(target: Target, unit: str) -> int:
    return int(show(target, unit, "MainPID"))


def show(target: Target, unit: str, name: str) -> str:
    """Return one unit property. Retry on empty output, which can occur while systemd reloads."""
    value = [""]

    def has_value() -> bool:
        value[0] = target.run("systemctl", "show", "-P", name, unit, check=False)
        return bool(value[0])

    wait_until(
        has_value,
        deadline=EFFECT_SECONDS,
        what=f"{name} of {unit} on {target.host}",
        hint=f"python -m lab exec {target.host} -- systemctl status {unit}",
        every=0.1,
    )
    return value[0]


def process_state(target: Target, pid: int) -> str:
    """Return the state letter from /proc/PID/stat; empty if there is no such process."""
    stat = target.run("cat", f"/proc/{pid}/stat", check=False)
    return stat.rpartition(")")[2].split()[0] if ")" in stat else ""
