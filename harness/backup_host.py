"""The lab's backup host.

Backups of servers beside the cluster (``side_server.py``), on their own host: by this checkout's library, without
Ansible. Such servers can be purged, upgraded and filled with gigabytes while the cluster stays as it is."""

from __future__ import annotations

import json
import shutil
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pymysql
import pymysql.cursors
from ansible_collections.lossless.mysql_ha.plugins.module_utils.fault_points import VARIABLE
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import GtidSet
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore.instance import RestoredCopy
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import accounts
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.dialect import Dialect, version_tuple

from harness import access, backup_job
from harness.errors import HarnessError
from harness.hosts import Hosts
from harness.side_server import Server
from harness.streaming import SERVICE
from lab.config import CHECKOUT
from lab.process import wait_until

HOST = "app1"
"""The lab's backup host."""
METHODS = ("clone", "mysqldump", "mydumper")
"""Those that it can install."""
PLACE = "/var/lib/lab-backups"
REPOSITORY, COPY = f"{PLACE}/repository", f"{PLACE}/copy"
KILLED = "killed"
"""The code of a job that ended without a word."""
_UNIT = "lab-backups-stream"
_LIBRARY = "ansible_collections/lossless/mysql_ha/plugins/module_utils"
_WITHIN = 120.0


def source(number: int, **more: str) -> Mapping[str, str]:
    """Settings of a server that is backed up."""
    own = {"server_id": str(number), "port": str(33310 + number), "plugin_load_add": "mysql_clone.so"}
    return {**own, "binlog_transaction_compression": "ON", **more}


def install_mydumper(hosts: Hosts) -> None:
    """apt removes the package mysql-server for it: the service, which a backup host does not need. mysqld stays."""
    install = (
        "apt-get update && apt-mark manual 'mysql-*' && DEBIAN_FRONTEND=noninteractive apt-get install -y mydumper"
    )
    hosts.run(HOST, "sh", "-c", f"command -v mydumper || {{ {install}; }}")


def deploy(hosts: Hosts) -> None:
    """The role ``backup`` for the cluster, with a unit for each method that no timer starts; unless it is there."""
    units = ["lossless-mysql-ha-stream", *(f"lossless-mysql-ha-full@{method}.timer" for method in METHODS)]
    if set(hosts.run(HOST, "systemctl", "is-active", *units, check=False).split()) != {"active"}:
        install_mydumper(hosts)
        fulls = [{"name": method, "method": method, "on_calendar": "2099-01-01 00:00:00"} for method in METHODS]
        access.play("lossless.mysql_ha.backup", backup_fulls=fulls)


class Backups:
    """A repository with its stream, and one restored copy at a time.

    ``program``: what does the jobs, with its first arguments; it lies in ``root``.
    """

    def __init__(self, hosts: Hosts, servers: Sequence[Server]) -> None:
        self._first = servers[0]
        self._members = [{"name": each.name, "host": "127.0.0.1", "port": each.port} for each in servers]
        self.password = accounts.random_password()
        self.program = "backup_job.py"
        self.root = Path(f"/proc/{hosts.pid(self._first.host)}/root{PLACE}")
        """Its directory as this machine sees it."""

    def create(self) -> None:
        self.remove()
        self.root.mkdir(mode=0o700)
        shutil.copytree(
            CHECKOUT / "plugins" / "module_utils", self.root / _LIBRARY, ignore=shutil.ignore_patterns("__pycache__")
        )
        shutil.copy(backup_job.__file__, self.root)
        dialect = Dialect(version_tuple(self._first.sql("SELECT VERSION() AS version")[0]["version"]))
        for user, duty in ((backup_job.BACKUP_USER, accounts.BACKUP), (backup_job.STREAM_USER, accounts.STREAM)):
            self._first.sql(
                f"CREATE USER {user} IDENTIFIED BY '{self.password}' REQUIRE SSL",
                *(f"GRANT {what} ON {where} TO {user}" for what, where in accounts.grants_of(duty, dialect)),
            )
        config = {"cluster": backup_job.CLUSTER, "directory": REPOSITORY, "members": self._members, "server_id": 4242}
        self._write("stream.json", {**config, "user": backup_job.STREAM_USER, "compress": True})

    def remove(self) -> None:
        self.stop_stream()
        if (self.root / "copy").exists():
            self.do("remove")
        shutil.rmtree(self.root, ignore_errors=True)

    def _write(self, name: str, values: Mapping[str, Any]) -> None:
        (self.root / name).touch(mode=0o600)
        (self.root / name).write_text(json.dumps({**values, "password": self.password}))

    # --- the stream --------------------------------------------------------------------------------------------------
    def start_stream(self) -> None:
        self._first.shell(
            f"systemd-run --quiet --collect --unit={_UNIT} --setenv=PYTHONPATH={PLACE}"
            f" python3 -m {SERVICE} --config {PLACE}/stream.json"
        )

    def stop_stream(self) -> None:
        self._first.shell(f"systemctl stop {_UNIT} 2>/dev/null || true")

    def catch_up(self, server: Server) -> None:
        """Wait until the stream has on its disk what that server has executed. :raises LabError: it does not."""
        wanted, status = server.executed(), self.root / "repository" / "stream" / "status.json"
        wait_until(
            lambda: status.exists() and wanted <= GtidSet.parse(json.loads(status.read_text())["durable"]),
            deadline=_WITHIN,
            what=f"the stream has {wanted}",
            hint=f"see: journalctl -u {_UNIT} on {server.host}",
            every=0.1,
        )

    # --- jobs --------------------------------------------------------------------------------------------------------
    def attempt(self, job: str, *, fault: str = "", **said: Any) -> dict[str, Any]:
        """A job of ``backup_job.py``; its result, or its error. ``fault``: the point at which it is killed."""
        self._write("job.json", {"do": job, "directory": REPOSITORY, "into": COPY, "members": self._members, **said})
        killed = f"""{{ [ $? = 137 ] && echo '{{"code": "{KILLED}"}}'; }}"""
        answer = self._first.shell(f"{VARIABLE}={fault} python3 {PLACE}/{self.program} {PLACE}/job.json || {killed}")
        return dict(json.loads(next(line for line in answer.splitlines() if line.startswith("{"))))

    def do(self, job: str, **said: Any) -> dict[str, Any]:
        """:raises HarnessError: it failed."""
        found = self.attempt(job, **said)
        if "code" in found:
            raise HarnessError(f"{job}: {found.get('msg')} [{found['code']}]")
        return found

    def take(self, method: str = "clone", *, compress: bool = True) -> dict[str, Any]:
        """A full backup of the first server."""
        return self.do("take", method=method, source=self._first.name, compress=compress)

    @contextmanager
    def restored(self, **said: Any) -> Iterator[tuple[dict[str, Any], Any]]:
        """What a copy says of itself, and a cursor there whose rows are dictionaries. It is removed afterwards."""
        try:
            about = self.do("restore", **said)
            login = RestoredCopy(str(self.root / "copy")).login()
            with pymysql.connect(
                unix_socket=login.unix_socket,
                user=login.user,
                password=login.password,
                cursorclass=pymysql.cursors.DictCursor,
            ) as connection:
                yield about, connection.cursor()
        finally:
            self.do("remove")


@contextmanager
def backed_up(hosts: Hosts, *servers: Server) -> Iterator[Backups]:
    """With the stream at work. The first server takes writes; all are on one host. Nothing is left."""
    backups = Backups(hosts, servers)
    try:
        backups.create()
        backups.start_stream()
        backups.catch_up(servers[0])
        yield backups
    finally:
        backups.remove()
