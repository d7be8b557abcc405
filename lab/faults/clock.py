"""Clock step fault.

Containers share the kernel's wall clock, and time namespaces do not cover it, so libfaketime applies the offset inside
each service.
"""

from __future__ import annotations

from lab.errors import LabError
from lab.faults.mysqld import UNIT, running_pid
from lab.faults.target import Target

CLOCK_FILE = "/run/lab-clock/offset"
CLOCK_DROP_IN = "zz-lab-clock.conf"


def clock_step(target: Target) -> None:
    running_pid(target)
    offset = f"{target.seconds:+d}s"
    for unit in _clock_units(target):
        if _clock_loaded(target, unit):
            continue
        # The first step needs a restart: LD_PRELOAD takes effect only at process start.
        _set_clock(target, "+0s")
        library = target.run("sh", "-c", "ls /usr/lib/*/faketime/libfaketimeMT.so.1")
        directory = f"/run/systemd/system/{unit}.d"
        text = (
            f"[Service]\\nEnvironment=LD_PRELOAD={library} FAKETIME_TIMESTAMP_FILE={CLOCK_FILE} FAKETIME_NO_CACHE=1 "
            "FAKETIME_DONT_FAKE_MONOTONIC=1 NO_FAKE_STAT=1\\n"
        )
        target.run("sh", "-c", f"mkdir -p {directory} && printf '{text}' >{directory}/{CLOCK_DROP_IN}")
        target.run("systemctl", "daemon-reload")
        target.run("systemctl", "restart", unit)
        if not _clock_loaded(target, unit):
            raise LabError(f"{unit} on {target.host} did not load libfaketime; heal, then: systemctl cat {unit}")
    _set_clock(target, offset)
    ahead = float(target.sql("SELECT UNIX_TIMESTAMP(NOW(6))")) - float(target.run("date", "+%s.%N"))
    if abs(ahead - target.seconds) > 5:
        raise LabError(f"the clock of mysqld on {target.host} is {ahead:.1f} s off, not {target.seconds}; heal it")


def heal_clock_step(target: Target) -> None:
    """Reset the offset at once. The library stays loaded until the service next restarts."""
    if not target.running:
        return
    found = target.run("sh", "-c", f"ls /run/systemd/system/*/{CLOCK_DROP_IN} 2>/dev/null", check=False).split()
    if found:
        _set_clock(target, "+0s")
        target.run("rm", "-f", *found)
        target.run("systemctl", "daemon-reload")


def _clock_units(target: Target) -> list[str]:
    listed = target.run(
        "systemctl", "list-units", "--plain", "--no-legend", "--type=service", "lossless*", "mysql-ha*", "mysql_ha*"
    )
    return [UNIT, *[line.split()[0] for line in listed.splitlines() if line.split()]]


def _clock_loaded(target: Target, unit: str) -> bool:
    pid = target.run("systemctl", "show", "-P", "MainPID", unit)
    return pid != "0" and "libfaketime" in target.run("cat", f"/proc/{pid}/maps", check=False)


def _set_clock(target: Target, offset: str) -> None:
    # Written to a new file and renamed: the library may read at any moment.
    script = f"mkdir -p /run/lab-clock && echo '{offset}' >{CLOCK_FILE}.new && mv {CLOCK_FILE}.new {CLOCK_FILE}"
    target.run("sh", "-c", script)
