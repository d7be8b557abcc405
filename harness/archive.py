"""A backup host as the role ``backup`` deploys it, observed through its units and files."""

from __future__ import annotations

import json
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from harness.errors import HarnessError
from harness.hosts import Hosts
from harness.servers import Servers
from lab.process import wait_until

REPOSITORY = "/var/lib/lossless-mysql-ha-backup"
COPIES = "/var/lib/lossless-mysql-ha-restored"
CONFIGURATION = "/etc/lossless-mysql-ha"
USER = "lossless-mysql-backup"
_STREAM, FULL_UNIT = "lossless-mysql-ha-stream", "lossless-mysql-ha-full@clone"
_BACKUP_SECONDS, _ARCHIVE_SECONDS = 900.0, 120.0
_WIPE = f"""
runuser -u {USER} -- sh -c 'kill -KILL $(pidof mysqld)'
for name in stream custody catalogue removal offsite full verification; do
  systemctl stop "lossless-mysql-ha-$name*.timer"
  systemctl stop "lossless-mysql-ha-$name*"
  find /etc/systemd/system -name "lossless-mysql-ha-$name*" -prune -exec rm -rf {{}} +
done
systemctl daemon-reload
systemctl reset-failed
for name in -offsite -remove -read ''; do userdel -f {USER}$name; done
for name in -offsite -remove -read ''; do groupdel {USER}$name; done
rm -rf {REPOSITORY} {COPIES} {CONFIGURATION}/backup* /usr/lib/lossless-mysql-ha
"""
_EMPTY_REPOSITORY = f"""
for name in full removal verification offsite stream catalogue custody; do
  systemctl stop "lossless-mysql-ha-$name*.timer"
  systemctl stop "lossless-mysql-ha-$name*.service"
done
rm -rf {REPOSITORY}
"""


def empty_repository(hosts: Hosts, name: str) -> None:
    """Stop the backup services of a host, and delete its repository."""
    hosts.run(name, "sh", "-c", _EMPTY_REPOSITORY)


@dataclass(frozen=True)
class Archive:
    """Commands raise LabError if they fail or time out."""

    hosts: Hosts
    name: str

    def deployed(self) -> bool:
        states = self.hosts.run(self.name, "systemctl", "is-active", _STREAM, f"{FULL_UNIT}.timer", check=False)
        return states.split() == ["active", "active"]

    def stop(self) -> None:
        """Stop the binlog archiver."""
        self.hosts.run(self.name, "systemctl", "stop", _STREAM)

    def status(self) -> dict[str, Any]:
        """Return the archiver's status file; empty if there is none."""
        return dict(json.loads(self._shell(f"cat {REPOSITORY}/stream/status.json 2>/dev/null || echo {{}}")))

    def gaps(self) -> list[str]:
        """Return the epochs that begin after transactions that were never archived."""
        lines = map(json.loads, self._shell(f"cat {REPOSITORY}/stream/index.jsonl").splitlines())
        return [line["name"] for line in lines if line.get("reason") == "gap" or line.get("missing")]

    def catch_up(self, servers: Servers) -> None:
        """Wait until the archiver streams from these servers and has all that their primary has executed so far."""
        primary, uuids = servers.primary(), servers.uuids().values()
        gtids = servers.executed(primary)

        def archived() -> bool:
            status = self.status()
            if status.get("state") != "streaming" or status.get("server_uuid") not in uuids:
                return False
            return self.hosts.sql(primary, f"SELECT GTID_SUBSET('{gtids}', '{status['durable']}')") == "1"

        wait_until(
            archived,
            deadline=_ARCHIVE_SECONDS,
            what=f"archiving of {gtids}",
            hint=lambda: f"the archiver's status is {self.status()}",
            every=1.0,
        )

    def wait_for_full_backup(self) -> None:
        """Wait until no clone backup is queued or running."""

        def idle() -> bool:
            return not self._unit("Job") and self._unit("ActiveState") in ("inactive", "failed")

        wait_until(idle, deadline=_BACKUP_SECONDS, what="the full backup", hint=f"journalctl -u {FULL_UNIT}", every=1.0)

    def take_full_backup(self) -> str:
        """Take a clone backup and return its name.

        :raises HarnessError: it failed.
        """
        self.wait_for_full_backup()
        self.hosts.run(self.name, "systemctl", "start", "--no-block", FULL_UNIT)
        self.wait_for_full_backup()
        if self._unit("Result") != "success":
            raise HarnessError(f"the full backup failed: {self._shell(f'journalctl -n 5 -o cat -u {FULL_UNIT}')}")
        return max(name for name in self.full_backups() if name.endswith("-clone"))

    def run_schedule(self, meanwhile: Callable[[], object], within: float) -> dict[str, Any]:
        """Start what the timer of the clone backup starts, and return the report of the verification that follows."""
        report = f"{COPIES}/reports/*-restore.json"
        self._shell(f"rm -f {report}; systemctl start --no-block $(systemctl show -P Unit {FULL_UNIT}.timer)")

        def has_ended() -> bool:
            meanwhile()
            return not self._shell("systemctl list-jobs --no-legend 'lossless-mysql-ha-[fv]*'")

        hint = "journalctl -u 'lossless-mysql-ha-[fv]*'"
        wait_until(has_ended, deadline=within, what="the backup and its verification", hint=hint, every=5.0)
        return dict(json.loads(self._shell(f"cat {report} 2>/dev/null || echo {{}}")))

    def full_backups(self) -> list[str]:
        names = self._shell(f"ls {REPOSITORY}/full").split()
        return [name for name in names if name[0].isdigit() and not name.endswith(".jsonl")]

    def files(self) -> dict[str, str]:
        """Return the size and modification time of every file in the repository, by relative path."""
        found = self._shell(f"find {REPOSITORY} -ignore_readdir_race -type f -printf '%P\\t%s %T@\\n'")
        return dict(line.split("\t") for line in found.splitlines())

    def query_copy(self, copy: str, statement: str) -> str:
        """Query a restored copy as the manual says."""
        client = ("runuser", "-u", USER, "--", "mysql", f"--defaults-file={copy}/login.cnf")
        return self.hosts.run(self.name, *client, "-BNe", statement)

    def wipe(self) -> None:
        """Remove the services, users, library, configuration, key, repository and restored copies."""
        self._shell(_WIPE)

    def _unit(self, field: str) -> str:
        return self.hosts.run(self.name, "systemctl", "show", "-P", field, FULL_UNIT)

    def _shell(self, script: str) -> str:
        return self.hosts.run(self.name, "sh", "-c", script)
