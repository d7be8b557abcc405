"""Clock step fault.

Containers share the kernel's wall clock, and time namespaces do not cover it, so libfaketime applies the offset inside
each service. As in a real step, the monotonic clocks do not move.
"""

from __future__ import annotations

from collections.abc import Callable

from lab.errors import LabError
from lab.faults import units
from lab.faults.mysqld import UNIT
from lab.faults.target import Target

DIRECTORY = "/run/lab-clock"
OFFSET_FILE, LIBRARY = f"{DIRECTORY}/offset", f"{DIRECTORY}/libfaketime.so"
DROP_INS = tuple(f"/run/systemd/system/{unit}.d/zz-lab-clock.conf" for unit in (UNIT, "lossless-.service"))
"""systemd applies the second to every service with that prefix, including those that a timer starts later."""

_ENVIRONMENT = (
    f"LD_PRELOAD={LIBRARY}",
    f"FAKETIME_TIMESTAMP_FILE={OFFSET_FILE}",
    "FAKETIME_NO_CACHE=1",
    "FAKETIME_DONT_FAKE_MONOTONIC=1",
    # Otherwise a wait for a condition variable on the monotonic clock, as for Python's GIL, times out at once.
    "FAKETIME_FORCE_MONOTONIC_FIX=0",
    "NO_FAKE_STAT=1",
)
# libfaketime 0.9.10 shifts the deadline of clock_nanosleep even on a monotonic clock that it does not fake. The result
# is negative, so time.sleep fails with EINVAL in Python 3.11 and later. In the copy that function has another name, so
# programs get the C library's. See https://github.com/wolfcw/libfaketime/issues/426.
_INSTALL = f"""\
[ ! -e {LIBRARY} ] || exit 0
mkdir -p {DIRECTORY}
echo +0 >{OFFSET_FILE}
LC_ALL=C sed s/clock_nanosleep/Clock_nanosleep/g /usr/lib/*/faketime/libfaketimeMT.so.1 >{LIBRARY}.new
mv {LIBRARY}.new {LIBRARY}
"""
_PYTHON_CLOCK = ("env", *_ENVIRONMENT, "python3", "-c", "import time; time.sleep(0.001); print(time.time())")
# The library leaves its shared memory behind when a process is killed or executes another program.
_UNINSTALL = f"grep -qs {LIBRARY} /proc/[0-9]*/maps || rm -rf {DIRECTORY} /dev/shm/*faketime_*"


def clock_step(target: Target) -> None:
    """Set the offset from the true time. Restart the services that have not loaded the library yet."""
    target.expect_running()
    services = _running_services(target)
    if not services:
        raise LabError(f"{target.host} runs neither mysqld nor a service of the collection; run: make deployed")
    target.run("sh", "-ec", _INSTALL)
    for path in DROP_INS:
        units.write(target, path, f"[Service]\nEnvironment={' '.join(_ENVIRONMENT)}\n")
    _restart(target, [unit for unit in services if not _has_library(target, unit)])
    for unit in services:
        if not _has_library(target, unit):
            raise LabError(f"{unit} on {target.host} did not load libfaketime; heal, then: systemctl cat {unit}")
    _set_offset(target, target.seconds)
    _verify(target, "Python", lambda: target.run(*_PYTHON_CLOCK))
    if UNIT in services:
        _verify(target, "mysqld", lambda: target.sql("SELECT UNIX_TIMESTAMP(NOW(6))"))


def heal_clock_step(target: Target) -> None:
    """Correct the time, and restart the services without the library, which slows every reading of the clock."""
    if not target.running or not target.run("sh", "-c", f"test -d {DIRECTORY} && echo there", check=False):
        return
    _set_offset(target, 0)
    for path in DROP_INS:
        units.remove(target, path)
    _restart(target, [unit for unit in _running_services(target) if _has_library(target, unit)])
    target.run("sh", "-c", _UNINSTALL)


def _running_services(target: Target) -> list[str]:
    """Return mysqld's unit and the collection's services, if they run. One-shot jobs are never in that state."""
    listed = target.run(
        "systemctl", "list-units", "--plain", "--no-legend", "--state=running", UNIT, "lossless-*.service"
    )
    return [line.split()[0] for line in listed.splitlines()]


def _restart(target: Target, services: list[str]) -> None:
    if services:
        target.run("systemctl", "restart", *services)


def _has_library(target: Target, unit: str) -> bool:
    return LIBRARY in target.run("cat", f"/proc/{units.main_pid(target, unit)}/maps", check=False)


def _set_offset(target: Target, seconds: int) -> None:
    # Written to a new file and renamed: the library may read at any moment.
    target.run("sh", "-c", f"echo {seconds:+d} >{OFFSET_FILE}.new && mv {OFFSET_FILE}.new {OFFSET_FILE}")


def _verify(target: Target, program: str, read_clock: Callable[[], str]) -> None:
    before, seen, after = _true_time(target), float(read_clock()), _true_time(target)
    if not before <= seen - target.seconds <= after:
        raise LabError(
            f"the clock of {program} on {target.host} is {seen - after:.1f} s off, not {target.seconds}; heal it"
        )


def _true_time(target: Target) -> float:
    return float(target.run("date", "+%s.%N"))
