"""The lab's backup host.

Backs up standalone servers (``side_server.py``) on the host where they run, by calling this checkout's library without
Ansible. These servers can be purged, upgraded and filled with gigabytes without affecting the cluster.
"""

from __future__ import annotations

import json
import shutil
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pymysql
import pymysql.cursors
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import GtidSet
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore.instance import RestoredCopy
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import accounts
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.dialect import Dialect, version_tuple
from ansible_collections.lossless.mysql_ha.plugins.module_utils.services.fault_points import VARIABLE

from harness import access, backup_job
from harness.errors import HarnessError
from harness.hosts import Hosts
from harness.side_server import Server
from harness.streaming import SERVICE
from lab import installation
from lab.config import CHECKOUT
from lab.process import wait_until

HOST = "app1"
"""The lab's backup host."""
METHODS = ("clone", "mysqldump", "mydumper")
"""The backup methods that can be installed on it."""
_WITHOUT_MYDUMPER = ("bullseye", "trixie")
"""Debian 11 has release 0.9, which is refused, and Debian 13 has no package."""
PLACE = "/var/lib/lab-backups"
REPOSITORY, COPY = f"{PLACE}/repository", f"{PLACE}/copy"
KILLED = "killed"
"""The error code of a job that was killed before it printed a result."""
_UNIT = "lab-backups-stream"
_LIBRARY = "ansible_collections/lossless/mysql_ha/plugins/module_utils"
_ARCHIVE_TIMEOUT = 120.0


def source(number: int, **more: str) -> Mapping[str, str]:
    """Return the mysqld settings of a server to be backed up."""
    own = {"server_id": str(number), "port": str(33310 + number), "plugin_load_add": "mysql_clone.so"}
    return {**own, "binlog_transaction_compression": "ON", **more}


def install_mydumper(hosts: Hosts) -> None:
    """Install mydumper. apt removes mysql-server (the service, which a backup host does not need) but keeps mysqld."""
    install = (
        "apt-get update && apt-mark manual 'mysql-*' && DEBIAN_FRONTEND=noninteractive apt-get install -y mydumper"
    )
    hosts.run(HOST, "sh", "-c", f"command -v mydumper || {{ {install}; }}")


def schedules(hosts: Hosts) -> list[dict[str, str]]:
    """Return a value of ``backup_fulls`` with every method that this lab has. The timers never fire."""
    config = hosts.lab.config
    methods = [each for each in METHODS if each != "mydumper" or config.suite not in _WITHOUT_MYDUMPER]
    found = [{"name": method, "method": method} for method in methods]
    if config.mydumper:
        found.append({"name": "own_mydumper", "method": "mydumper", "program": f"{installation.MYDUMPER}/bin/mydumper"})
    return [{**each, "on_calendar": "2099-01-01 00:00:00"} for each in found]


def deploy(hosts: Hosts) -> None:
    """Deploy the ``backup`` role with the lab's ``schedules``, unless they are active."""
    fulls = schedules(hosts)
    units = ["lossless-mysql-ha-stream", *(f"lossless-mysql-ha-full@{each['name']}.timer" for each in fulls)]
    if set(hosts.run(HOST, "systemctl", "is-active", *units, check=False).split()) != {"active"}:
        if any(each["name"] == "mydumper" for each in fulls):
            install_mydumper(hosts)
        access.play("lossless.mysql_ha.backup", backup_fulls=fulls)


class Backups:
    """A backup repository with its binlog archiver, and at most one restored copy.

    ``program`` is the script in ``root`` that runs the jobs, followed by its leading arguments.
    """

    def __init__(self, hosts: Hosts, servers: Sequence[Server]) -> None:
        self._first = servers[0]
        self._members = [{"name": each.name, "host": "127.0.0.1", "port": each.port} for each in servers]
        self.password = accounts.random_password()
        self.program = "backup_job.py"
        self.root = Path(f"/proc/{hosts.pid(self._first.host)}/root{PLACE}")
        """The working directory, as a path on this machine."""

    def create(self) -> None:
        self.remove()
        self.root.mkdir(mode=0o700)
        self.install(CHECKOUT)
        dialect = Dialect(version_tuple(self._first.sql("SELECT VERSION() AS version")[0]["version"]))
        for user, duty in ((backup_job.BACKUP_USER, accounts.BACKUP), (backup_job.STREAM_USER, accounts.STREAM)):
            self._first.sql(
                f"CREATE USER {user} IDENTIFIED BY '{self.password}' REQUIRE SSL",
                *(f"GRANT {what} ON {where} TO {user}" for what, where in accounts.grants_of(duty, dialect)),
            )
        config = {"cluster": backup_job.CLUSTER, "directory": REPOSITORY, "members": self._members, "server_id": 4242}
        self._write("stream.json", {**config, "user": backup_job.STREAM_USER, "compress": True})

    def install(self, collection: Path, directory: str = ".") -> str:
        """Copy the library of a release into a directory of ``root``, and return its ``program``."""
        target, ignored = self.root / directory, shutil.ignore_patterns("__pycache__")
        shutil.copytree(collection / "plugins" / "module_utils", target / _LIBRARY, ignore=ignored)
        shutil.copy(backup_job.__file__, target)
        return f"{directory}/backup_job.py"

    def remove(self) -> None:
        self.stop_stream()
        if (self.root / "copy").exists():
            self.do("remove")
        shutil.rmtree(self.root, ignore_errors=True)

    def _write(self, name: str, values: Mapping[str, Any]) -> None:
        (self.root / name).touch(mode=0o600)
        (self.root / name).write_text(json.dumps({**values, "password": self.password}))

    # --- binlog archiver ---------------------------------------------------------------------------------------------
    def start_stream(self) -> None:
        self._first.shell(
            f"systemd-run --quiet --collect --unit={_UNIT} --setenv=PYTHONPATH={PLACE}"
            f" python3 -m {SERVICE} --config {PLACE}/stream.json"
        )

    def stop_stream(self) -> None:
        self._first.shell(f"systemctl stop {_UNIT} 2>/dev/null || true")

    def catch_up(self, server: Server) -> None:
        """Wait until the archiver has flushed every transaction that ``server`` has executed.

        :raises LabError: on timeout.
        """
        executed_gtids, status = server.executed(), self.root / "repository" / "stream" / "status.json"
        wait_until(
            lambda: status.exists() and executed_gtids <= GtidSet.parse(json.loads(status.read_text())["durable"]),
            deadline=_ARCHIVE_TIMEOUT,
            what=f"archiving of {executed_gtids}",
            hint=f"see: journalctl -u {_UNIT} on {server.host}",
            every=0.1,
        )

    # --- jobs --------------------------------------------------------------------------------------------------------
    def attempt(self, job: str, *, fault: str = "", **options: Any) -> dict[str, Any]:
        """Run a job of ``backup_job.py`` and return its result or error. ``fault`` is a fault point that kills it."""
        self._write("job.json", {"do": job, "directory": REPOSITORY, "into": COPY, "members": self._members, **options})
        killed = f"""{{ [ $? = 137 ] && echo '{{"code": "{KILLED}"}}'; }}"""
        answer = self._first.shell(f"{VARIABLE}={fault} python3 {PLACE}/{self.program} {PLACE}/job.json || {killed}")
        return dict(json.loads(next(line for line in answer.splitlines() if line.startswith("{"))))

    def do(self, job: str, **options: Any) -> dict[str, Any]:
        """Run a job and return its result.

        :raises HarnessError: the job failed.
        """
        found = self.attempt(job, **options)
        if "code" in found:
            raise HarnessError(f"{job}: {found.get('msg')} [{found['code']}]")
        return found

    def take(self, method: str = "clone", *, compress: bool = True) -> dict[str, Any]:
        """Take a full backup of the first server."""
        return self.do("take", method=method, source=self._first.name, compress=compress)

    @contextmanager
    def restored(self, **options: Any) -> Iterator[tuple[dict[str, Any], Any]]:
        """Restore a copy, yield the restore result and a dictionary cursor on the copy, then remove the copy."""
        try:
            result = self.do("restore", **options)
            login = RestoredCopy(str(self.root / "copy")).login()
            with pymysql.connect(
                unix_socket=login.unix_socket,
                user=login.user,
                password=login.password,
                cursorclass=pymysql.cursors.DictCursor,
            ) as connection:
                yield result, connection.cursor()
        finally:
            self.do("remove")


@contextmanager
def backed_up(hosts: Hosts, *servers: Server) -> Iterator[Backups]:
    """Yield a repository with its archiver running, then remove it. The first server is writable; all share a host."""
    backups = Backups(hosts, servers)
    try:
        backups.create()
        backups.start_stream()
        backups.catch_up(servers[0])
        yield backups
    finally:
        backups.remove()
