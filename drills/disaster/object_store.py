"""An S3 store on the lab's control host, served by rclone."""

from __future__ import annotations

import secrets
import shutil
from pathlib import Path

from harness.hosts import Hosts
from harness.manager import CONTROL_HOST
from lab import conda_forge
from lab.process import wait_until

REMOTE = "offsite:bucket/lab"
_PLACE, _UNIT, _PORT, _KEY = "/var/lib/lab-object-store", "lab-object-store", 8333, "drill"


def _program() -> Path:
    """Return an rclone that can serve S3. Debian's packages cannot."""
    return conda_forge.ensure("rclone", "rclone") / "bin" / "rclone"


class ObjectStore:
    def __init__(self, hosts: Hosts) -> None:
        self._hosts, self._secret = hosts, secrets.token_hex(16)
        self._address = f"{hosts.lab.where.host(CONTROL_HOST)}:{_PORT}"

    def start(self) -> None:
        """Start with an empty bucket."""
        self.remove()
        self._run("mkdir", "-p", f"{_PLACE}/data/bucket")
        shutil.copy(_program(), f"/proc/{self._hosts.pid(CONTROL_HOST)}/root{_PLACE}/rclone")
        self._hosts.put(CONTROL_HOST, _PLACE, "environment", f"RCLONE_AUTH_KEY='\"{_KEY},{self._secret}\"'\n")
        unit = ("systemd-run", "--quiet", "--collect", f"--unit={_UNIT}", f"-pEnvironmentFile={_PLACE}/environment")
        self._run(*unit, f"{_PLACE}/rclone", "serve", "s3", f"{_PLACE}/data", f"--addr={self._address}", "--config=")
        wait_until(
            lambda: self._address in self._run("ss", "-Hltn"),
            deadline=30,
            what="the start of the S3 store",
            hint=f"see on {CONTROL_HOST}: journalctl -u {_UNIT}",
        )

    def configuration(self) -> str:
        """Return rclone.conf for a client."""
        return (
            f"[offsite]\ntype = s3\nprovider = Other\naccess_key_id = {_KEY}\nsecret_access_key = {self._secret}\n"
            f"endpoint = http://{self._address}\nregion = us-east-1\nforce_path_style = true\nno_check_bucket = true\n"
        )

    def objects(self) -> set[str]:
        find = ("find", f"{_PLACE}/data/bucket", "-ignore_readdir_race", "-type", "f", "-printf", "%P\\n")
        return {name.removeprefix("lab/") for name in self._run(*find).splitlines()}

    def remove(self) -> None:
        self._run("sh", "-c", f"systemctl stop {_UNIT}; rm -rf {_PLACE}")

    def _run(self, *command: str) -> str:
        return self._hosts.run(CONTROL_HOST, *command)
