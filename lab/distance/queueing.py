"""Distance without netem: iptables drops packets at random, and hands the others to the lab's delay line."""

from __future__ import annotations

import fcntl
import os
import signal
import subprocess
import sys
from collections.abc import Mapping
from pathlib import Path

from lab import engine, router
from lab.config import Config
from lab.distance import delay_line
from lab.distance.links import Link
from lab.errors import LabError
from lab.network import Addresses, Subnet

PURPOSE = "distance"


def queue_number(where: Addresses) -> int:
    """Return the middle bytes of the lab's /24, because queue numbers are shared by the whole machine."""
    return int(where.v4.network_address) >> 8 & 0xFFFF


def rules(config: Config, where: Addresses, paths: Mapping[tuple[Subnet, Subnet], Link]) -> list[str]:
    found = []
    for (source, destination), link in paths.items():
        path = f"FORWARD -i {router.bridge(config, source)} -o {router.bridge(config, destination)}"
        if link.loss_percent:
            found.append(f"{path} -m statistic --mode random --probability {link.loss_percent / 100:f} -j DROP")
        if link.round_trip_ms:
            mark = delay_line.mark_of(link.round_trip_ms / 2000, link.jitter_ms / 2000)
            # Without --queue-bypass: if the delay line dies, the link fails instead of becoming fast unnoticed.
            found += [f"{path} -j MARK --set-mark {mark:#x}", f"{path} -j NFQUEUE --queue-num {queue_number(where)}"]
    return found


def apply(config: Config, where: Addresses, paths: Mapping[tuple[Subnet, Subnet], Link]) -> None:
    """Replace the rules atomically. The delay line stays, to release the packets that it holds."""
    pid_file = engine.RUN_DIR / f"{router.bridge_prefix(config)}-{queue_number(where)}.pid"
    if any(link.round_trip_ms for link in paths.values()) and _running(pid_file) is None:
        _start(queue_number(where), pid_file, config.state / "delay-line.log")
    router.replace(config, where, PURPOSE, rules(config, where, paths))


def stop(config: Config) -> None:
    for pid in delay_lines(config):
        os.kill(pid, signal.SIGTERM)
    for pid_file in _pid_files(config):
        pid_file.unlink()


def delay_lines(config: Config) -> list[int]:
    """Return the PIDs of this lab's running delay lines."""
    return [pid for pid in map(_running, _pid_files(config)) if pid is not None]


def _pid_files(config: Config) -> list[Path]:
    return list(engine.RUN_DIR.glob(f"{router.bridge_prefix(config)}-*.pid"))


def _running(pid_file: Path) -> int | None:
    """Return the PID of the delay line. It holds a lock on the file, so a stale PID is never returned."""
    if not pid_file.exists():
        return None
    with pid_file.open() as file:
        try:
            fcntl.flock(file, fcntl.LOCK_SH | fcntl.LOCK_NB)
        except BlockingIOError:
            return int(file.read())
    return None


def _start(queue: int, pid_file: Path, log: Path) -> None:
    pid_file.parent.mkdir(parents=True, exist_ok=True)
    command = [sys.executable, "-I", delay_line.__file__, str(queue), str(pid_file)]
    with log.open("w") as errors:
        started = subprocess.run(
            command, stdin=subprocess.DEVNULL, stdout=errors, stderr=errors, cwd="/", timeout=30, check=False
        )
    if started.returncode:
        raise LabError(f"the kernel has no netem, and the delay line did not start: {log.read_text().strip()}")
