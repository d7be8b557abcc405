"""The journey's checks of packages and hardened hosts."""

from __future__ import annotations

import time
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor

from drills.core.checks import Check, check
from drills.disaster.stage import settled
from drills.lifecycle import checks
from drills.lifecycle.source_server import CLUSTER, Application
from harness.hosts import Hosts
from harness.playbooks import Playbooks
from lab import hardening
from lab.hosts import execute
from lab.vendor import debs, repository

_APT_UPGRADE = "apt-get update && DEBIAN_FRONTEND=noninteractive apt-get -y dist-upgrade"
_ONLY_SERVER = ("--tags", "mysql_ha_server")


class HostCases:
    """``servers``: the database hosts. ``manager``: the manager's host."""

    def __init__(self, hosts: Hosts, playbooks: Playbooks, servers: Sequence[str], manager: str) -> None:
        self._hosts, self._playbooks, self._servers, self._manager = hosts, playbooks, servers, manager

    def _on_each(self, *command: str) -> list[str]:
        with ThreadPoolExecutor() as pool:
            return list(pool.map(lambda name: self._hosts.run(name, *command), self._servers))

    def _expect(self, name: str, expected: str, *command: str) -> Check:
        found = (" ".join(each.split()) for each in self._on_each(*command))
        return check(name, [each or "nothing" for each in found if expected not in each], expected)

    def named_time_zone(self) -> Check:
        """Check that a setting that a new server cannot have is refused before any package is installed."""
        before = self._on_each("dpkg-query", "-W")
        done = self._playbooks.attempt("site", *_ONLY_SERVER, server_settings={"default_time_zone": "UTC"})
        changes = [] if before == self._on_each("dpkg-query", "-W") else ["packages were installed"]
        return checks.refusal(done, ("default_time_zone: UTC", "Use an offset"), changes)

    def deployed(self) -> Iterator[Check]:
        query = "SELECT @@lower_case_table_names, @@port, @@log_bin_basename"
        yield self._expect("hosts", f"1 {hardening.MYSQL_PORT} {hardening.BINLOG_MOUNT}/", "mysql", "-Ne", query)
        group = self._hosts.run(self._manager, "id", "--name", "--group", "lossless-mysql-ha")
        yield check("hosts", [] if group == "lossless-mysql-ha" else [group], "the manager has its own group")
        yield self.are_held()

    def are_held(self) -> Check:
        return self._expect("packages", f"{debs.SERVER} {debs.CORE}", "apt-mark", "showhold")

    def unattended_upgrade(self) -> Iterator[Check]:
        """Publish a new build, and let apt upgrade all servers at once."""
        repository.publish(self._hosts.lab.config, self._hosts.container(repository.HOST), 2)
        started = ("systemctl", "show", "--property=InvocationID", "mysql")
        before = self._on_each(*started)
        self._on_each("sh", "-c", _APT_UPGRADE)
        restarts = [] if before == self._on_each(*started) else ["mysqld was restarted"]
        yield check("packages", restarts, "apt has restarted no server")
        yield self._reports_update(expected=True)

    def _reports_update(self, *, expected: bool) -> Check:
        def problems() -> list[str]:
            status = self._hosts.run(self._manager, "mysql-ha", "status", check=False)
            return [] if ("update_pending" in status) == expected else [status]

        return settled("packages", problems, f"mysql-ha status reports {'the' if expected else 'no'} pending update")

    def vendor_unreachable(self) -> Iterator[Check]:
        """Run ``site`` while the vendor's server is down and an update is pending."""
        self._hosts.run(repository.HOST, "systemctl", "stop", repository.UNIT)
        try:
            done = self._playbooks.run("site", "--limit", self._servers[-1], *_ONLY_SERVER)
        finally:
            repository.serve(self._hosts.lab.config, self._hosts.container(repository.HOST), execute)
        yield checks.says(done, "packages", "It keeps /etc/apt/keyrings/")
        yield checks.says(done, "packages", f"{debs.SERVER} is held at")

    def rolling_update(self, application: Application) -> Iterator[Check]:
        """Install the pending update with ``rolling_restart``."""
        began = time.time()
        self._playbooks.run("rolling_restart", mysql_ha_system_updates=True, mysql_ha_reboot=False)
        application.wait(CLUSTER)
        pause = application.longest_pause(began)
        said = f"the longest pause was {pause} s"
        yield check("pause", [said] if pause > checks.LONGEST_PAUSE else [], said)
        yield self._expect("packages", "-2imitation", "dpkg-query", "-W", debs.SERVER)
        yield self.are_held()
        yield self._reports_update(expected=False)
