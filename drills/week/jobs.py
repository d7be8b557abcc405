"""Backups, retention, certificate renewal and log rotation on short schedules, and the evidence that they ran.

The collection's own timers start the first three. The schedules do not depend on the length of the run.
"""

from __future__ import annotations

import json
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any

from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup import index, repository_reader, schedule

from drills.week.record import Record
from harness import configuration
from harness.archive import CONFIGURATION, FULL_UNIT, Archive, empty_repository
from harness.backup_host import HOST
from harness.hosts import Hosts
from harness.playbooks import Playbooks
from lab.errors import LabError
from lab.faults import Target, units
from lab.names import short_name

_DAY = 86400
_KEEP_SECONDS, _RENEW_SECONDS = 60, 120
BACKUP_VARIABLES = {
    # A second try would come after ten minutes, and hold up the schedule.
    "backup_fulls": [{"name": "clone", "on_calendar": "*-*-* *:0/2:00", "tries": 1}],
    "backup_retention_on_calendar": "*-*-* *:*:45",
    "backup_promise_days": _KEEP_SECONDS / _DAY,
    "backup_keep_days": _KEEP_SECONDS / _DAY,
    "backup_keep_fulls": 1,
    "backup_verification_on_calendar": "2099-01-01 00:00:00",
}
_END_BACKUPS = f"""
systemctl disable --now {FULL_UNIT}.timer lossless-mysql-ha-removal.timer
systemctl stop {FULL_UNIT}.service
systemctl reset-failed {FULL_UNIT}.service lossless-mysql-ha-removal.service
"""
_RENEWAL, _RENEWAL_SETTINGS = "lossless-mysql-ha-renewal", f"{CONFIGURATION}/tls/renewal.json"
_RENEWAL_DROP_IN = f"/run/systemd/system/{_RENEWAL}.timer.d/week.conf"
_LOADED = (
    "SELECT VALUE FROM performance_schema.tls_channel_status"
    " WHERE CHANNEL = 'mysql_main' AND PROPERTY = 'Ssl_server_not_after'"
)
_ROTATE = """set -e
if [ -f "$0" ]; then
  [ ! -f "$0.1" ] || cat "$0.1" >>"$0.2"
  mv "$0" "$0.1"
  install -m 0640 -o mysql /dev/null "$0"
fi
timeout 30 mysqladmin flush-logs
journalctl --quiet --rotate --vacuum-size=128M
"""
"""What logrotate does with the MySQL package's rule, and journald at its limit. The old error logs are kept."""


@contextmanager
def short_backup_schedules(hosts: Hosts, playbooks: Playbooks) -> Iterator[Archive]:
    """Deploy backups and take the first. The repository is emptied: a verified old backup would never expire."""
    empty_repository(hosts, HOST)
    try:
        playbooks.run("backup", **BACKUP_VARIABLES)
        archive = Archive(hosts, HOST)
        archive.take_full_backup()
        yield archive
    finally:
        hosts.run(HOST, "sh", "-c", _END_BACKUPS, check=False)


@contextmanager
def short_renewal_schedule(hosts: Hosts, servers: Sequence[str]) -> Iterator[None]:
    """Make the certificates due soon after they are issued. They keep their lifetime, so a killed run does no harm."""
    days = json.loads(hosts.run(servers[0], "cat", _RENEWAL_SETTINGS))["days"]
    due = {"renew_before_days": days - _RENEW_SECONDS / _DAY}
    with configuration.changed(hosts, servers, _RENEWAL_SETTINGS, due), ExitStack() as undo:
        for target in (Target(hosts.lab, name) for name in servers):
            undo.callback(target.run, "systemctl", "reset-failed", f"{_RENEWAL}.service", check=False)
            undo.callback(units.remove, target, _RENEWAL_DROP_IN)
            units.write(target, _RENEWAL_DROP_IN, "[Timer]\nOnActiveSec=20\nOnUnitInactiveSec=30\n")
            target.run("systemctl", "restart", f"{_RENEWAL}.timer")
        yield


class ServerJobs:
    """Rotates the servers' logs, and notices the certificates that they have loaded."""

    def __init__(self, hosts: Hosts, servers: Sequence[str], record: Record) -> None:
        self._hosts, self._record = hosts, record
        self._loaded = {short_name(name): hosts.sql(name, _LOADED) for name in servers}
        record.jobs.update({f"{job} on {name}": [] for job in ("renewal", "log rotation") for name in self._loaded})

    def run(self, at: float) -> None:
        """Call this between two faults."""
        for name in self._loaded:
            try:
                self._notice_renewal(name, at)
                self._rotate_logs(name, at)
            except LabError as error:
                self._record.job_failures.append(f"at {at:.0f} s: {error}")

    def _notice_renewal(self, name: str, at: float) -> None:
        before, self._loaded[name] = self._loaded[name], self._hosts.sql(name, _LOADED)
        if self._loaded[name] != before:
            self._record.jobs[f"renewal on {name}"].append(round(at))

    def _rotate_logs(self, name: str, at: float) -> None:
        def last_binlog() -> str:
            return self._hosts.sql(name, "SHOW BINARY LOGS").splitlines()[-1].split()[0]

        before = last_binlog()
        self._hosts.run(name, "sh", "-c", _ROTATE, self._hosts.sql(name, "SELECT @@log_error"))
        if last_binlog() != before:
            self._record.jobs[f"log rotation on {name}"].append(round(at))


def read_backup_jobs(repository: Path, began: float) -> tuple[dict[str, list[float]], list[str]]:
    """Return when each job did its work after the Unix time ``began``, and why backups failed."""

    def read_lines(name: str) -> list[dict[str, Any]]:
        return [json.loads(line) for line in (repository / "full" / name).read_text().split("\n")[:-1]]

    ended = [each for each in read_lines(schedule.file_of("clone")) if each.get("ended", 0) > began]
    entries = repository_reader.entries(str(repository / "stream" / repository_reader.INDEX))
    times = {
        "full backup": {each["ended"] for each in ended if each.get("backup")},
        "retention of full backups": {each["at"] for each in read_lines(repository_reader.REMOVED_LOG)},
        "retention of binlog files": {each.at for each in entries if isinstance(each, index.Removed)},
    }
    jobs = {name: sorted(round(at - began, 1) for at in found if at > began) for name, found in times.items()}
    return jobs, [f"backup at {each['ended'] - began:.0f} s: {each['why']}" for each in ended if "why" in each]
