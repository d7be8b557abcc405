"""The Docker engine: use a running one, or install and start one and stop it again afterwards."""

from __future__ import annotations

import contextlib
import fcntl
import os
import shutil
import signal
import subprocess
from collections.abc import Iterator
from pathlib import Path

import docker
import docker.errors
import requests.exceptions
from docker import DockerClient

from lab import apt, labels
from lab.errors import LabError
from lab.process import run, wait_until
from lab.progress import log_progress

RUN_DIR = Path("/run/mysql-ha-lab")
"""Shared by all clones on the machine: the last lab to go down stops an engine that any lab started."""
LOG = Path("/var/log/mysql-ha-lab-dockerd.log")
HINT = f"read {LOG}"


def connect() -> DockerClient | None:
    """Return a client of the running engine, or None."""
    try:
        client = docker.from_env(version="auto", timeout=120)
        client.ping()
    except (docker.errors.DockerException, requests.exceptions.RequestException, OSError):
        return None
    return client


def require() -> DockerClient:
    client = connect()
    if client is None:
        raise LabError("cannot connect to a Docker engine; run: make lab-up")
    return client


@contextlib.contextmanager
def machine_lock(name: str, mode: int = fcntl.LOCK_EX) -> Iterator[None]:
    """Hold the named lock, which all labs on this machine share."""
    directory = RUN_DIR if os.geteuid() == 0 else Path(f"/tmp/mysql-ha-lab-{os.getuid()}")
    directory.mkdir(parents=True, exist_ok=True)
    with (directory / f"{name}.lock").open("w") as handle:
        fcntl.flock(handle, mode)
        yield


def in_use() -> contextlib.AbstractContextManager[None]:
    """Keep other labs from stopping the engine while this one has no container."""
    return machine_lock("use", fcntl.LOCK_SH)


def ensure() -> DockerClient:
    """Connect to the running engine, or install and start one."""
    client = connect()
    if client is not None:
        return client
    if os.environ.get("DOCKER_HOST"):
        raise LabError("cannot connect to the Docker engine at DOCKER_HOST; start that engine or unset DOCKER_HOST")
    if os.geteuid() != 0:
        raise LabError("cannot connect to a Docker engine; start one, or run this as root so that the lab can start it")
    with machine_lock("engine"):
        client = connect()
        if client is not None:
            return client
        _install()
        client = connect()  # the package may have started it
        if client is not None:
            return client
        _start()
        client = connect()
    if client is None:
        raise LabError(f"the Docker engine was started but does not respond; {HINT}")
    return client


def _install() -> None:
    # dockerd requires iptables, but its package does not always install it.
    missing = [
        package
        for package, program in (("docker.io", "dockerd"), ("iptables", "iptables"))
        if not shutil.which(program)
    ]
    if missing:
        log_progress(f"no Docker engine is running: installing {' and '.join(missing)}")
        apt.install(missing)


def _start() -> None:
    if Path("/run/systemd/system").is_dir():
        log_progress("starting the Docker engine (systemctl start docker)")
        run(["systemctl", "start", "docker"], timeout=120, hint="read: journalctl -u docker")
        return
    log_progress(f"starting a Docker engine (log: {LOG})")
    with LOG.open("ab") as log:
        # pylint: disable=consider-using-with  # it has to outlive this process
        process = subprocess.Popen(
            ["dockerd"], stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True, cwd="/"
        )
    _pid_file().write_text(f"{identity(process.pid)}\n")

    def responds() -> bool:
        if process.poll() is not None:
            raise LabError(f"dockerd exited at startup with status {process.returncode}; {HINT}")
        return connect() is not None

    wait_until(responds, deadline=60, what="Docker engine startup", hint=HINT)


def _pid_file() -> Path:
    return RUN_DIR / "dockerd.pid"


def _stat(pid: int) -> list[str]:
    """Return the fields of /proc/PID/stat that follow the command name, starting with the state."""
    return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()


def identity(pid: int) -> str:
    """Return the PID with the process's start time in clock ticks since boot, which detects PID reuse."""
    return f"{pid} {_stat(pid)[19]}"


def running(process: str) -> int | None:
    """Return the PID of the process with this ``identity`` if it is still running."""
    try:
        pid = int(process.partition(" ")[0])
        return pid if _alive(pid) and identity(pid) == process else None
    except (OSError, ValueError):
        return None


def started_by_lab() -> int | None:
    """Return the PID of the engine if a lab started it and it is still running."""
    try:
        return running(_pid_file().read_text().strip())
    except OSError:
        return None


def stop_ours() -> None:
    """Stop the engine if a lab started it and it is no longer in use."""
    if os.geteuid() != 0:
        return
    with contextlib.ExitStack() as locks:
        try:
            locks.enter_context(machine_lock("use", fcntl.LOCK_EX | fcntl.LOCK_NB))
        except BlockingIOError:
            log_progress("leaving the Docker engine running: another lab is being created or removed")
            return
        locks.enter_context(machine_lock("engine"))
        pid = started_by_lab()
        if pid is None:
            return
        client = connect()
        if client is not None:
            # Stopped hosts of other labs count too: they could not be restarted without the engine.
            others = {c.id for c in client.containers.list()}
            others |= {c.id for c in client.containers.list(all=True, filters={"label": labels.HOST})}
            client.close()
            if others:
                log_progress(f"leaving the Docker engine running: it has {len(others)} other container(s)")
                return
        log_progress("stopping the Docker engine that the lab had started")
        os.kill(pid, signal.SIGTERM)
        wait_until(
            lambda: not _alive(pid), deadline=60, what="Docker engine shutdown", hint=f"check process {pid}; {HINT}"
        )
        _pid_file().unlink(missing_ok=True)


def _alive(pid: int) -> bool:
    with contextlib.suppress(ChildProcessError):
        os.waitpid(pid, os.WNOHANG)
    try:
        return _stat(pid)[0] != "Z"  # Z: exited but not yet reaped
    except (FileNotFoundError, ProcessLookupError):
        return False
