"""An S3 store on the lab's control host, served by SeaweedFS."""

from __future__ import annotations

import secrets
import shutil

from harness import seaweedfs
from harness.hosts import Hosts
from harness.manager import CONTROL_HOST
from lab import conda_forge
from lab.process import wait_until

REMOTE = "offsite:bucket/lab"
_PLACE, _UNIT, _PORT, _KEY = "/var/lib/lab-object-store", "lab-object-store", 8333, "drill"


class ObjectStore:
    def __init__(self, hosts: Hosts) -> None:
        self._hosts, self._secret = hosts, secrets.token_hex(16)
        self._address = f"{hosts.lab.where.host(CONTROL_HOST)}:{_PORT}"

    def start(self) -> None:
        """Start with an empty bucket."""
        self.remove()
        self._run("mkdir", "-p", _PLACE)
        for program in (seaweedfs.program(), conda_forge.ensure("rclone", "rclone") / "bin" / "rclone"):
            shutil.copy(program, f"/proc/{self._hosts.pid(CONTROL_HOST)}/root{_PLACE}")
        self._hosts.put(CONTROL_HOST, _PLACE, "s3.json", seaweedfs.identities(_KEY, self._secret))
        self._hosts.put(CONTROL_HOST, _PLACE, "rclone.conf", self.configuration())
        server = seaweedfs.arguments(_PLACE, self._address.rpartition(":")[0], range(_PORT, _PORT + seaweedfs.PORTS))
        self._run("systemd-run", "--quiet", "--collect", f"--unit={_UNIT}", f"{_PLACE}/weed", *server)
        wait_until(
            lambda: self._address in self._run("ss", "-Hltn"),
            deadline=90,
            what="the start of the S3 store",
            hint=f"see on {CONTROL_HOST}: journalctl -u {_UNIT}",
        )
        self._rclone("mkdir", "offsite,no_check_bucket=false:bucket")

    def configuration(self) -> str:
        """Return rclone.conf for a client."""
        return seaweedfs.rclone_configuration(_KEY, self._secret, self._address)

    def objects(self) -> set[str]:
        return set(self._rclone("lsf", "--recursive", "--files-only", REMOTE).splitlines())

    def read(self, name: str) -> str:
        return self._rclone("cat", f"{REMOTE}/{name}")

    def add(self, name: str, text: str) -> None:
        self._hosts.put(CONTROL_HOST, _PLACE, "added", text)
        self._rclone("copyto", f"{_PLACE}/added", f"{REMOTE}/{name}")

    def _rclone(self, *arguments: str) -> str:
        return self._run(f"{_PLACE}/rclone", f"--config={_PLACE}/rclone.conf", "--quiet", *arguments)

    def remove(self) -> None:
        self._run("sh", "-c", f"systemctl stop {_UNIT}; rm -rf {_PLACE}")

    def _run(self, *command: str) -> str:
        return self._hosts.run(CONTROL_HOST, *command)
