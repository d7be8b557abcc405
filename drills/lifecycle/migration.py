"""A migration from a standalone server on a spare host into the lab's cluster, whose data it replaces."""

from __future__ import annotations

import json
from typing import Any

from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.accounts import random_password

from drills.disaster.stage import Stage
from drills.lifecycle import source_server
from drills.lifecycle.source_server import EVENTS, Application
from harness.playbooks import Run
from lab import existing_server, spare_hosts

_CHECKPOINT = "/var/lib/lossless-mysql-ha-restored/migration*.json"
_OPTIONS = ("gtid_mode=ON", "enforce_gtid_consistency=ON", "binlog_format=ROW", "plugin_load_add=mysql_clone.so")


class Migration:
    """``source``: the name of its host."""

    def __init__(self, stage: Stage) -> None:
        self._stage, hosts, first, password = stage, stage.hosts, stage.servers.names[0], random_password()
        settings = hosts.run(first, "cat", existing_server.OWN_FILE, check=False) if hosts.lab.config.untidy else ""
        self.source = source_server.create(hosts, password, _OPTIONS, settings)
        source_server.allow_rollback(hosts, self.source)
        stage.cleanups.append(lambda: spare_hosts.remove(hosts.lab.client, hosts.lab.config, hosts.lab.where))
        self.address = str(hosts.lab.where.host(self.source))
        stage.playbooks.variables |= {"mysql_ha_source_host": self.address, "mysql_ha_source_password": password}
        if hosts.sql(self.source, "SELECT VERSION()") != hosts.sql(first, "SELECT VERSION()"):
            # After the drill major_upgrade, a new host has the older series.
            stage.playbooks.variables["mysql_ha_source_method"] = "mysqldump"
        # Router listens only on its own host, and the first member becomes a group's primary.
        endpoint = str(hosts.lab.where.host(first)) if stage.servers.group else stage.cluster.access.address
        self.application = Application((self.address, 3306), (endpoint, 3306), password)

    def seed(self) -> None:
        stage = self._stage
        earlier = stage.hosts.run(stage.archive.name, "sh", "-c", f"cat {_CHECKPOINT} 2>/dev/null || echo {{}}")
        again = json.loads(earlier).get("run_id", "")
        stage.playbooks.run("migrate_in", mysql_ha_restore_confirm=stage.name, mysql_ha_restore_again=again)

    def cut_over(self, *, may_fail: bool = False, **more: Any) -> Run:
        run = self._stage.playbooks.attempt if may_fail else self._stage.playbooks.run
        return run("migrate_in", "--tags=mysql_ha_cut_over", mysql_ha_cut_over=True, **more)

    def is_fenced(self) -> bool:
        return self._stage.hosts.sql(self.source, "SELECT @@read_only") != "0"

    def drop_accounts_and_events(self) -> None:
        """Leave the cluster as other drills expect it."""
        events = "".join(f"DROP EVENT shop.{name};" for name in EVENTS)
        self._stage.hosts.sql(self._stage.servers.primary(), f"{events} DROP USER shop, migration")
