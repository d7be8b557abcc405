"""Out-of-band access to the lab hosts: run commands, inject faults and heal them."""

from __future__ import annotations

import io
import tarfile
from collections.abc import Mapping
from typing import Any

from docker.models.containers import Container

from harness.errors import HarnessError
from lab import config, faults, hosts
from lab.errors import LabError

KILLED = "mysqld_kill_no_restart"


class Hosts:
    def __init__(self) -> None:
        try:
            self.lab = faults.open_lab(config.load())
        except LabError as error:
            raise HarnessError(str(error)) from error

    @property
    def names(self) -> list[str]:
        return hosts.names(self.lab.client, self.lab.config)

    def container(self, name: str) -> Container:
        return hosts.container(self.lab.client, self.lab.config, name)

    def kill(self, name: str) -> None:
        """Send SIGKILL to mysqld and wait until it is gone. systemd does not restart it."""
        self.inject(name, KILLED)

    def inject(self, name: str, fault: str, options: Mapping[str, Any] | None = None) -> None:
        """Inject a fault.

        :raises LabError: the fault had no effect.
        """
        faults.inject(faults.Target(self.lab, name, **(options or {})), fault)

    def heal(self, name: str | None = None, fault: str | None = None) -> None:
        """Undo one fault or all, on one host or on all."""
        faults.heal(self.lab, name, fault)

    def revive(self) -> None:
        """Start every mysqld that was killed, on any database host."""
        for name in hosts.db_names(self.lab.client, self.lab.config):
            self.heal(name, KILLED)

    def run(self, name: str, *command: str, check: bool = True) -> str:
        """Run a command on a host and return its output.

        :raises LabError: the command failed and ``check`` is set.
        """
        return hosts.execute(self.container(name), list(command), check=check)

    def sql(self, name: str, statement: str) -> str:
        """Execute a statement as MySQL root, for operations that the collection's accounts may not perform."""
        return faults.Target(self.lab, name).sql(statement)

    def put(self, name: str, directory: str, file: str, text: str) -> None:
        """Write a file that only root can read. Does not work on a tmpfs."""
        content = text.encode()
        archive = io.BytesIO()
        with tarfile.open(fileobj=archive, mode="w") as tar:
            entry = tarfile.TarInfo(file)
            entry.size, entry.mode = len(content), 0o600
            tar.addfile(entry, io.BytesIO(content))
        self.container(name).put_archive(directory, archive.getvalue())

    def change_address(self, name: str, old: str, new: str) -> None:
        """Stop mysqld, and replace the host's IPv4 address by another in the same subnet."""
        length = self.lab.where.v4.prefixlen
        script = (
            "systemctl stop mysql; route=$(ip -4 route show default);"
            f" ip address del {old}/{length} dev eth0; ip address add {new}/{length} dev eth0; ip route replace $route"
        )
        self.run(name, "sh", "-ec", script)

    def runs(self, name: str) -> bool:
        """Return whether the host is running: neither stopped nor paused."""
        return bool(self.container(name).status == "running")

    def mysqld_runs(self, name: str) -> bool:
        """Return whether that host has a mysqld process, in any state."""
        return self.run(name, "systemctl", "show", "-P", "MainPID", faults.UNIT) != "0"

    def network_of(self, name: str) -> tuple[str, ...]:
        """Return a command prefix that runs a program of this machine in that host's network namespace.

        :raises HarnessError: the host is not running.
        """
        return ("nsenter", "--net", f"--target={self.pid(name)}", "--")

    def pid(self, name: str) -> int:
        """Return the PID of the host's init process, as seen from this machine.

        :raises HarnessError: the host is not running.
        """
        container = self.container(name)
        pid = int(container.attrs["State"]["Pid"])
        if not pid:
            raise HarnessError(f"{name} is not running")
        return pid
